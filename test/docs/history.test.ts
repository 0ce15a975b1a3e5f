/**
 * Types every command of docs/history.md, and that of the README, beside a cluster like that of `npm start`.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import { mkdirSync, renameSync } from 'node:fs';
import process from 'node:process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { BackupFixture } from '../backup/backup-fixture.ts';
import { BLOCKS, recipeOf } from './blocks.ts';

const PROFILE = `npx() { shift; '${process.execPath}' '${CLI_MAIN_PATH}' "$@"; }; exec 2>&1`;

/** Times and the node differ between runs. */
const general = (text: string): string =>
  text.replaceAll(/\d{4}-\S+Z/gu, 'TIME').replaceAll(/node\d/gu, 'NODE');

test('the commands of the page print what it shows', { timeout: 300_000 }, async () => {
  await using stage = await BackupFixture.make(4, [
    '--election-timeout=20s',
    '--request-timeout=20s',
  ]);
  mkdirSync(stage.path('data'));
  renameSync(stage.path('old'), stage.path('data/dev'));
  await stage.start('data/dev');
  const type = async (script: string): Promise<string> =>
    (await promisify(execFile)('bash', ['-c', `${PROFILE}\n${script}`], { cwd: stage.cwd })).stdout;
  const blocks = BLOCKS.filter(({ place }) => place.startsWith('docs/history.md'));
  expect(blocks.map(({ language }) => language)).toEqual(['console', 'console', 'sh', 'sh', 'sh']);
  for (const { text } of blocks.slice(0, 2))
    for (const step of text.split(/^\$ /mu).slice(1)) {
      const [command = '', ...lines] = step.split('\n');
      // A reader types more slowly than a certificate is stored. Only `history` may be repeated.
      const typed = async () => general(await type(command));
      const shown = general(lines.join('\n'));
      if (command.includes(' history ')) await expect.poll(typed, { timeout: 60_000 }).toBe(shown);
      else expect(await typed()).toBe(shown);
    }
  const [undo, undoImport, audit] = blocks.slice(2).map(({ text }) => text) as [
    string,
    string,
    string,
  ];
  await type(undo);
  await type('npx tangaroa put fruit/wrong 1');
  await type(undoImport);
  expect(await type('npx tangaroa export --prefix fruit/ 2> /dev/null')).toBe(
    '{"key":"fruit/apple","value":"ripe"}\n',
  );
  await type('npx tangaroa put greeting hello');
  expect(await type(recipeOf('README.md', 'history greeting'))).toContain(
    'writer  greeting  none -> "hello"',
  );
  await stage.stop('data/dev');
  const audited = await type(audit);
  expect(audited).toContain('admin  price  "10" -> "99"\n');
  expect(audited).not.toContain('warning');
});
