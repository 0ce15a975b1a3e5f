/** Tests that a test plays each execution that the specification lists as a counterexample. */
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { read } from './pages.ts';

test('a test plays each execution that a rule must prevent', () => {
  const [, table = ''] =
    /^### Executions (.*?)^## /msu.exec(read('docs/specification/protocol.md')) ?? [];
  const listed = table.match(/(?<=^\| )\d+/gmu)?.map(Number);
  const played = readdirSync(path.join(REPO_ROOT, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.ts'))
    .flatMap((file) => [...read(`test/${file}`).matchAll(/'[^'\n]*execution (\d+): /gu)])
    .map(([, number]) => Number(number));
  expect([...new Set(played)].sort((a, b) => a - b)).toEqual(listed);
});
