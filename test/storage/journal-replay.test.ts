/** D9: LevelDB deletes a journal that it has failed to read, so it reads journals only in a replacement. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { databaseFiles, put } from '../../scripts/lib/fixtures/records.ts';
import { utf8 } from '../../src/base/bytes.ts';
import { openNodeDatabase } from '../../src/storage/databases.ts';

const KEYS = ['in a table', 'in the journal', 'deleted'].map(utf8);
let directory: string;

const open = async () => (await openNodeDatabase(directory, 'log')).database;

async function stored(): Promise<readonly boolean[]> {
  await using log = await open();
  return KEYS.map((key) => log.getSync(key) !== undefined);
}

/** Opens the log, writes to its journal, and closes it. */
async function live(write: 'puts' | 'deletion' | 'first'): Promise<void> {
  await using log = await open();
  if (write === 'first') for (const key of [KEYS[0]!, KEYS[2]!]) await put(log, key, key);
  if (write === 'puts') await put(log, KEYS[1]!, KEYS[1]!);
  if (write !== 'deletion') return;
  const batch = log.batch();
  batch.del(KEYS[2]!);
  await batch.write({ sync: true });
}

beforeEach(async () => {
  directory = fs.mkdtempSync(join(tmpdir(), 'tangaroa-journal-'));
  await live('first');
});
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  fs.rmSync(directory, { recursive: true });
});

/** LevelDB opens a database as if a file that it has failed to read did not exist. */
function overlook(ending: string): void {
  const prototype = ClassicLevel.prototype as unknown as { _open(options: object): Promise<void> };
  const real = prototype._open;
  vi.spyOn(prototype, '_open').mockImplementation(function (this: ClassicLevel, options) {
    // Another kind of opening only takes the lock.
    if ('writeBufferSize' in options)
      for (const name of fs.readdirSync(this.location))
        if (name.endsWith(ending)) fs.rmSync(join(this.location, name));
    return real.call(this, options);
  });
}

test.for([
  ['puts', [true, true, true]],
  ['deletion', [true, false, false]],
] as const)('D9: a failed read of a journal with %s changes nothing', async ([write, expected]) => {
  await live(write);
  const before = databaseFiles(join(directory, 'log'));
  overlook('.log');
  await expect(open()).rejects.toThrow('The log is unchanged: start again');
  expect(databaseFiles(join(directory, 'log'))).toEqual(before);
  vi.restoreAllMocks();
  expect(await stored()).toEqual(expected);
});

test('D9: LevelDB creates no database in place of one that it has failed to find', async () => {
  await live('puts');
  overlook('CURRENT');
  await expect(open()).rejects.toMatchObject({ code: 'disk-failed' });
  vi.restoreAllMocks();
  expect(await stored()).toEqual([true, true, true]);
});

test('D9: a log opens on a file system without hard links', async () => {
  await live('puts');
  const link = vi.spyOn(fs.promises, 'link').mockRejectedValue(new Error('EPERM'));
  syncBuiltinESMExports();
  expect(await stored()).toEqual([true, true, true]);
  expect(link).toHaveBeenCalled();
});

test('D9: a log opens with the folder of an early release, and a table behind a relative link', async () => {
  await live('puts');
  const log = join(directory, 'log');
  fs.mkdirSync(join(log, 'lost'));
  const table = fs.readdirSync(log).find((name) => name.endsWith('.ldb'))!;
  fs.renameSync(join(log, table), join(directory, table));
  fs.symlinkSync(join('..', table), join(log, table));
  expect(await stored()).toEqual([true, true, true]);
});
