/** D9: LevelDB deletes a journal that it has failed to read, so it reads journals only in a replacement. */
import fs from 'node:fs';
import { link } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { databaseFiles, put } from '../../scripts/lib/fixtures/records.ts';
import { utf8 } from '../../src/base/bytes.ts';
import { openNodeDatabase } from '../../src/storage/databases.ts';

vi.mock(import('node:fs/promises'), { spy: true });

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
  vi.mocked(link).mockReset();
  fs.rmSync(directory, { recursive: true });
});

/** Does what LevelDB does if it cannot read a journal: it opens without it, and deletes it. */
function loseJournals(): void {
  const prototype = ClassicLevel.prototype as unknown as { _open(options: object): Promise<void> };
  const real = prototype._open;
  vi.spyOn(prototype, '_open').mockImplementation(function (this: ClassicLevel, options) {
    // Another kind of opening only takes the lock.
    if ('writeBufferSize' in options)
      for (const name of fs.readdirSync(this.location))
        if (name.endsWith('.log')) fs.rmSync(join(this.location, name));
    return real.call(this, options);
  });
}

test.for([
  ['puts', [true, true, true]],
  ['deletion', [true, false, false]],
] as const)('D9: a failed read of a journal with %s changes nothing', async ([write, expected]) => {
  await live(write);
  const before = databaseFiles(join(directory, 'log'));
  loseJournals();
  await expect(open()).rejects.toThrow('The log is unchanged: start again');
  expect(databaseFiles(join(directory, 'log'))).toEqual(before);
  vi.restoreAllMocks();
  expect(await stored()).toEqual(expected);
});

test('D9: a log opens on a file system without hard links', async () => {
  await live('puts');
  vi.mocked(link).mockClear().mockRejectedValue(new Error('EPERM'));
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
