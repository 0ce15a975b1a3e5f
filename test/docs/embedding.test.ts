/**
 * Tests the programs of `docs/embedding.md`, each with its name in its first line: they must compile, pass their own
 * test, and run as nodes and client of a real cluster.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import path from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { CLI_MAIN_PATH, REPO_ROOT } from '../../scripts/lib/repository.ts';
import { Folder } from '../examples/folder.ts';
import { BLOCKS, recipeOf } from './blocks.ts';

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
  const recipe = recipeOf('docs/embedding.md', 'tangaroa propose');
  const follow = (cluster: string) =>
    promisify(execFile)(
      'bash',
      [
        '-ec',
        `npx() { "$NODE" "$MAIN" "\${@:2}"; }\n${recipe.replaceAll('--cluster cluster', `--cluster ${cluster}`)}`,
      ],
      {
        cwd: folder.path,
        env: { NODE: process.execPath, MAIN: CLI_MAIN_PATH, TANGAROA_TIMEOUT: '1m' },
      },
    );
  const taken = { code: 5, stderr: expect.stringContaining('taken: Ada') as string };
  expect((await follow('cluster')).stdout).toBe('{"12A":"Ada"}');
  await expect(follow('cluster')).rejects.toMatchObject(taken);
  await folder.stop();
  expect(await folder.run('restore.js')).toBe('');
  await Promise.all(ids.map((id) => folder.start(/listens on/u, ['node.js', `new/${id}`])));
  await expect(follow('new')).rejects.toMatchObject(taken);
});
