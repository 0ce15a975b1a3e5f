/**
 * Tests that a page defines each rule that the source cites, and that a test plays each execution in section 8 of the
 * protocol.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { RULES } from './rules.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const page = readFileSync(`${root}/docs/protocol.md`, 'utf8');
const rows = [...page.matchAll(/^\| +(\d+) \| .* \| [A-Z]\d.*? *\|$/gmu)].map(([, row]) =>
  Number(row),
);
const files = readdirSync(`${root}/test`, { recursive: true, encoding: 'utf8' });
const played = files
  .filter((file) => file.endsWith('.test.ts'))
  .flatMap((file) => [
    ...readFileSync(`${root}/test/${file}`, 'utf8').matchAll(/'[^'\n]*execution (\d+): /gu),
  ])
  .map(([, number]) => Number(number));

test('a test plays each execution that docs/protocol.md lists', () => {
  expect(rows).toHaveLength(26);
  expect([...new Set(played)].sort((a, b) => a - b)).toEqual(rows);
});

test('no rule is defined twice', () => {
  expect(RULES.filter((rule, at) => RULES.indexOf(rule) !== at)).toEqual([]);
});

test('a page defines every rule that the source cites', () => {
  const sources = readdirSync(`${root}/src`, { recursive: true, encoding: 'utf8' })
    // The drawings of the playground have coordinates such as M12.
    .filter((file) => file.endsWith('.ts') && !file.startsWith('tools/playground'))
    .map((file) => readFileSync(`${root}/src/${file}`, 'utf8'));
  // V8 may also mean the engine of Node.
  const cited = new Set(sources.join('\n').match(/\b(?!V8\b)[ACDEFGKLMNRSVW]\d{1,2}\b/gu));
  expect(cited.size).toBeGreaterThan(50);
  expect([...cited].filter((rule) => !RULES.includes(rule))).toEqual([]);
});
