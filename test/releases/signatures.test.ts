/** Tests that a program written against the released types compiles against the declaration files of this build. */
import { cpSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { Folder } from '../examples/folder.ts';

const FILES = ['names.ts', 'program.ts'];
const FLAGS =
  '--noEmit --strict --skipLibCheck --pretty false --target es2022 --module nodenext --types node';

/** Returns the compiler's errors. */
async function compile(folder: Folder): Promise<string> {
  for (const file of FILES)
    cpSync(path.join(REPO_ROOT, 'test/fixtures/releases', file), folder.of(file));
  const tsc = path.join(REPO_ROOT, 'node_modules/typescript/bin/tsc');
  return folder
    .run(tsc, ...FLAGS.split(' '), ...FILES)
    .catch((error: Error & { readonly stdout: string }) => error.stdout || error.message);
}

test('the released names and signatures compile', async () => {
  using folder = new Folder();
  expect(await compile(folder)).toBe('');
});

test(
  'a changed signature, a lost option or a lost name is an error',
  { tags: 'long' },
  async () => {
    using folder = new Folder();
    const installed = 'node_modules/tangaroa';
    // Replaces the link to the repository with a copy, which the test may change.
    rmSync(folder.of(installed));
    const filter = (file: string): boolean => !file.endsWith('.js') && !file.endsWith('.map');
    for (const name of ['package.json', 'dist'])
      cpSync(path.join(REPO_ROOT, name), folder.of(`${installed}/${name}`), {
        recursive: true,
        filter,
      });
    expect(await compile(folder)).toBe('');

    const change = (file: string, from: string, to: string): void => {
      const name = `${installed}/dist/client/${file}.d.ts`;
      folder.write(name, readFileSync(folder.of(name), 'utf8').replace(from, to));
    };
    change('client', 'delete(key: Bytes', 'delete(key: string');
    change('client', 'get pending(): number', 'get pending(): bigint');
    change('api', 'pageSize?', 'itemsPerPage?');
    change('index', 'ChangeTexts, ', '');
    const errors = await compile(folder);
    expect(errors).toContain("'Bytes' is not assignable to parameter of type 'string'");
    for (const name of ['pending', 'pageSize', 'ChangeTexts'])
      expect(errors).toContain(`'${name}'`);
  },
);
