/** Programs bundle the library, so the product loads modules only in ways that bundlers understand. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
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
