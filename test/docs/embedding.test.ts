/**
 * Tests the programs of `docs/embedding.md`, each with its name in its first line: they must compile, pass their own
 * test, and run as nodes and client of a real cluster.
 *
 * @module-tag long
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { Folder } from '../examples/folder.ts';
import { BLOCKS } from './blocks.ts';

const NAME = /^\/\/ (\S+\.js)\n/u;
const programs = BLOCKS.filter(({ place }) => place.startsWith('docs/embedding.md')).flatMap(
  ({ text }) => {
    const name = NAME.exec(text)?.[1];
    return name === undefined ? [] : [{ name, text }];
  },
);

let folder: Folder;
beforeAll(() => {
  folder = new Folder();
  for (const { name, text } of programs) folder.write(name, text);
});
afterAll(() => folder[Symbol.dispose]());

test('they compile under strict', async () => {
  const names = programs.map(({ name }) => name);
  expect(names).toContain('bookings.js');
  const flags =
    '--noEmit --strict --allowJs --checkJs --target es2022 --module nodenext --types node';
  const tsc = path.join(REPO_ROOT, 'node_modules/typescript/bin/tsc');
  expect(await folder.run(tsc, ...flags.split(' '), ...names)).toBe('');
});

test('both versions of the machine pass their tests', async () => {
  expect(await folder.run('--test', '--test-reporter=tap')).toContain('# pass 2\n# fail 0');
});

test('nodes and client run', async () => {
  const [port] = await findFreePorts('127.0.0.1', 1);
  await folder.tangaroa('init', 'cluster', '--port', `${port}`);
  const ids = ['node1', 'node2', 'node3', 'node4'];
  await Promise.all(ids.map((id) => folder.start(/listens on/u, ['node.js', `cluster/${id}`])));
  expect(await folder.run('book.js')).toBe('');
  await expect(folder.run('book.js')).rejects.toThrow('taken: Ada');
  await folder.stop();
  expect(await folder.run('restore.js')).toBe('');
  await Promise.all(ids.map((id) => folder.start(/listens on/u, ['node.js', `new/${id}`])));
  folder.write(
    'again.js',
    readFileSync(folder.of('book.js'), 'utf8').replace("'cluster'", "'new'"),
  );
  await expect(folder.run('again.js')).rejects.toThrow('taken: Ada');
});
