/** B7: hard links keep the tables that a running node deletes, also while a command waits for the reader of its output. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ScratchDirectory } from '../../../src/backup/history/scratch.ts';
import { buildCliParser } from '../../../src/cli/program.ts';
import { fakeEnvironment } from '../../cli/fake-world.ts';
import { put, writtenLog } from './written-log.ts';

async function setUp() {
  const log = await writtenLog();
  await log.write('alpha', put('a', '1'));
  await log.write('alpha', put('a', '2'));
  const { world, out } = fakeEnvironment({
    env: { TANGAROA_CLUSTER: log.cluster, TMPDIR: log.root },
  });
  const run = async (...args: string[]) =>
    (await buildCliParser(world, '1.2.3', args[0])).parseAsync(args, { from: 'user' });
  const temporaryFolders = () =>
    readdirSync(log.root)
      .filter((name) => name.startsWith('history.'))
      .flatMap((name) => readdirSync(join(log.root, name)));
  onTestFinished(() => void vi.restoreAllMocks());
  return { run, write: vi.spyOn(out, 'write'), temporaryFolders };
}

test('B7: history frees its files if the disk fills while nobody reads its rows', async () => {
  const { run, write, temporaryFolders } = await setUp();
  write.mockImplementation(() => {
    vi.spyOn(ScratchDirectory.prototype, 'fits').mockResolvedValue(false);
    return new Promise(() => undefined);
  });
  await expect(run('history', 'a')).rejects.toMatchObject({ code: 'disk-full' });
  expect(temporaryFolders()).toEqual([]);
});

test('B7: an export frees its copy of the log before it prints', async () => {
  const { run, write, temporaryFolders } = await setUp();
  const seen: string[] = [];
  write.mockImplementation(() => Promise.resolve(void seen.push(...temporaryFolders())));
  await run('export', '--before', '4');
  expect([...new Set(seen)]).toEqual(['state']);
});
