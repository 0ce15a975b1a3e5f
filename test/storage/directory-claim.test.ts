/**
 * A second user of a data directory is refused, and must leave the directory and its lock as they are.
 *
 * @module-tag long
 */
import { execFileSync } from 'node:child_process';
import { rmSync, symlinkSync } from 'node:fs';
import { join, relative } from 'node:path';
import process from 'node:process';
import { Worker } from 'node:worker_threads';
import { beforeEach, expect, test } from 'vitest';
import { createDataDirectory, openDataDirectory } from '../../src/storage/data-directory.ts';
import { checkDirectoryUnlocked } from '../../src/storage/leveldb/lock.ts';
import { lockDirectoryInProcess } from '../../src/storage/directory-claim.ts';
import { once } from '../support/wait.ts';
import { DIRECTORY_CONTENT, useTempDirectory } from './fixtures.ts';
import { databaseFiles } from '../../scripts/lib/fixtures/records.ts';

const BUILT = new URL('../../dist/storage/', import.meta.url).href;
const REFUSED = { code: 'data-locked', message: expect.stringContaining('this process') as string };

let path: string;
useTempDirectory((parent) => (path = join(parent, 'node')));
beforeEach(() => createDataDirectory(path, DIRECTORY_CONTENT));

function codeInAnotherProcess(file = 'leveldb/lock', name = 'checkDirectoryUnlocked'): string {
  const program = `import('${BUILT}${file}.js').then(({ ${name} }) => ${name}(process.argv[1]))
    .then(() => 'free', ({ code }) => code).then((code) => process.stdout.write(code))`;
  return execFileSync(process.execPath, ['-e', program, path], { encoding: 'utf8' });
}

/** Opens the directory in a thread, which reports `open` or the code of the error, and stays alive. */
function openInThread(): { readonly thread: Worker; readonly outcome: Promise<unknown> } {
  const program = `const { parentPort, workerData } = require('node:worker_threads');
    parentPort.on('message', () => undefined);
    import('${BUILT}data-directory.js').then(({ openDataDirectory }) => openDataDirectory(workerData))
      .then((data) => ((globalThis.data = data), 'open'), ({ code }) => code).then((code) => parentPort.postMessage(code))`;
  const thread = new Worker(program, { eval: true, workerData: path });
  return { thread, outcome: once(thread, 'message').then(([code]: unknown[]) => code) };
}

test('every spelling of the path is refused, and so is another thread, and the lock stays', async () => {
  await using _ = await openDataDirectory(path);
  symlinkSync(path, `${path}-link`);
  for (const spelling of [path, `${path}/../node/`, relative('', path), `${path}-link`]) {
    await expect(openDataDirectory(spelling)).rejects.toMatchObject(REFUSED);
    await expect(checkDirectoryUnlocked(spelling)).rejects.toMatchObject(REFUSED);
  }
  const { thread, outcome } = openInThread();
  expect(await outcome).toBe('data-locked');
  await thread.terminate();
  expect(codeInAnotherProcess()).toBe('data-locked');
});

test('one of two threads gets the directory, and releases it when it is terminated', async () => {
  const both = [openInThread(), openInThread()];
  const outcomes = await Promise.all(both.map(({ outcome }) => outcome));
  expect(new Set(outcomes)).toEqual(new Set(['data-locked', 'open']));
  expect(codeInAnotherProcess()).toBe('data-locked');
  await Promise.all(both.map(({ thread }) => thread.terminate()));
  await (await openDataDirectory(path)).close();
});

test.each(['first', 'second'])(
  'another process changes nothing, although the lock files were deleted in the %s run',
  async (run) => {
    if (run === 'second') await (await openDataDirectory(path)).close();
    const files = () => ['log', 'state'].map((part) => databaseFiles(join(path, part)));
    {
      await using _ = await openDataDirectory(path);
      for (const name of ['log/LOCK', 'state/LOCK', 'claim']) rmSync(join(path, name));
      // `restore`, `audit` and `doctor` make this check.
      expect(codeInAnotherProcess()).toBe('data-locked');
      const before = files();
      expect(codeInAnotherProcess('data-directory', 'openDataDirectory')).toBe('data-locked');
      expect(files()).toEqual(before);
    }
    await checkDirectoryUnlocked(path);
  },
);

test('closing a claim again does not release the next one', async () => {
  const first = await lockDirectoryInProcess(path, true);
  first.close();
  const second = await lockDirectoryInProcess(path, true);
  first.close();
  await expect(lockDirectoryInProcess(path, true)).rejects.toMatchObject(REFUSED);
  second.close();
});
