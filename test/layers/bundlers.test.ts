/** Programs bundle the library, so the product loads modules only in ways that bundlers understand. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';
import { expect, test } from 'vitest';

test('`createRequire` gets only `import.meta.url`, because webpack replaces other calls with undefined', () => {
  const source = fileURLToPath(new URL('../../src', import.meta.url));
  const offenders = readdirSync(source, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .filter((file) =>
      /createRequire\((?!import\.meta\.url\))/u.test(readFileSync(join(source, file), 'utf8')),
    );
  expect(offenders).toEqual([]);
});

test("the playground's page imports no module of Node", async () => {
  const warnings: string[] = [];
  await using bundle = await rolldown({
    input: fileURLToPath(new URL('../../scripts/playground/page/main.ts', import.meta.url)),
    platform: 'browser',
    onLog: (_, { message }) => void warnings.push(message),
  });
  await bundle.generate();
  expect(warnings).toEqual([]);
});
