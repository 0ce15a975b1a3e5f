/** D6: tests that a damaged table cannot keep a node in a loop of crashes. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  linkSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { basename, join } from 'node:path';
import process from 'node:process';
import { expect, test, vi } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { openNodeDatabase } from '../../src/storage/databases.ts';
import { finishedTableNumbers } from '../../src/storage/manifest.ts';
import { useTempDirectory } from './fixtures.ts';
import { keysOf, put } from './records.ts';

const DATABASES = new URL('../../dist/storage/databases.js', import.meta.url).href;

let directory = '';
useTempDirectory((fresh) => (directory = fresh));

/** Makes a log with one table, in which each record is a block. */
async function makeTable(records: number): Promise<string> {
  const { database } = await openNodeDatabase(directory, 'log');
  for (let i = 0; i < records; i++)
    await put(database, utf8(`a key with a long prefix ${1000 + i}`), utf8('v'.repeat(5000)));
  await database.close();
  await keys();
  const log = join(directory, 'log');
  return join(
    log,
    readdirSync(log).find((name) => name.endsWith('.ldb'))!,
  );
}

async function keys(): Promise<readonly Uint8Array[]> {
  await using database = (await openNodeDatabase(directory, 'log')).database;
  return await keysOf(database);
}

/** Opens the log as after two crashes. */
async function afterCrashes() {
  writeFileSync(join(directory, 'log', 'UNCLOSED'), '..');
  const { database, damage } = await openNodeDatabase(directory, 'log');
  await using opened = database;
  return { records: (await keysOf(opened)).length, isDamaged: damage !== null };
}

function change(file: string, at: number, byte: number): void {
  const bytes = readFileSync(file);
  bytes[at < 0 ? bytes.length + at : at] = byte;
  writeFileSync(file, bytes);
}

test('D6: after two aborts, a start repairs the damaged table, and loses one block', async () => {
  const table = await makeTable(3);
  // The length of the first key, after the headers of Snappy. LevelDB asserts that a key has 8 bytes.
  change(table, readFileSync(table).indexOf('a key') - 3, 1);
  const script = `
    const { openNodeDatabase } = await import(${JSON.stringify(DATABASES)});
    const { database } = await openNodeDatabase(process.argv[1], 'log');
    await database.iterator({ gte: Uint8Array.of(0) }).next();`;
  const start = () => spawnSync(process.execPath, ['--input-type=module', '-e', script, directory]);
  expect([start().signal, start().signal]).toEqual(['SIGABRT', 'SIGABRT']);
  expect(await keys()).toHaveLength(2);
});

test.each([1, 300])('a table of %i intact blocks stays as it is', async (records) => {
  const table = await makeTable(records);
  const before = readFileSync(table);
  expect(await afterCrashes()).toEqual({ records, isDamaged: false });
  expect(readFileSync(table).equals(before)).toBe(true);
});

test('a key out of order is found through a compressed index, and hard links stay unchanged', async () => {
  const table = await makeTable(300);
  const link = join(directory, 'link');
  linkSync(table, link);
  // The type of the index block is Snappy.
  expect(readFileSync(table).at(-53)).toBe(1);
  change(table, readFileSync(table).indexOf('prefix 1250'), 0);
  const before = readFileSync(link);
  expect(await afterCrashes()).toEqual({ records: 299, isDamaged: true });
  expect(readFileSync(link).equals(before)).toBe(true);
});

test('damage that LevelDB can read costs no block', async () => {
  const table = await makeTable(3);
  // The checksum of the index, and a value.
  change(table, -49, readFileSync(table).at(-49)! ^ 1);
  change(table, readFileSync(table).indexOf('v'), 0);
  expect(await afterCrashes()).toEqual({ records: 3, isDamaged: false });
});

test('a table with a malformed index is set aside', async () => {
  const table = await makeTable(1);
  // The number of restart points.
  change(table, -54, 0x55);
  expect(await afterCrashes()).toEqual({ records: 0, isDamaged: true });
});

test.each([
  ['has a gap from a power failure', (table: Buffer) => table.fill(0, 100, 400)],
  [
    "ends in a value with LevelDB's magic number",
    (table: Buffer) => Buffer.concat([table.subarray(0, 100), table.subarray(-8)]),
  ],
])('an unfinished table that %s is no damage', async (_, unfinish) => {
  const table = await makeTable(3);
  writeFileSync(join(directory, 'log', '000099.ldb'), unfinish(readFileSync(table)));
  expect(await afterCrashes()).toEqual({ records: 3, isDamaged: false });
});

test('without a manifest all tables are checked, because the repair adopts them all', async () => {
  const table = await makeTable(3);
  change(table, readFileSync(table).indexOf('a key') - 3, 1);
  rmSync(join(directory, 'log', 'CURRENT'));
  expect(await afterCrashes()).toEqual({ records: 2, isDamaged: true });
});

test('a manifest with a damaged record does not decide which tables are checked', async () => {
  const table = await makeTable(3);
  const log = join(directory, 'log');
  const manifest = readFileSync(join(log, readFileSync(join(log, 'CURRENT'), 'utf8').trim()));
  expect(finishedTableNumbers(manifest)).toEqual(new Set([Number.parseInt(basename(table), 10)]));
  manifest.write('X', manifest.indexOf('Comparator'));
  expect(finishedTableNumbers(manifest)).toBe(null);
});

test('a start repairs nothing if another process has opened the log during its check', async () => {
  const table = await makeTable(3);
  const [log, aside] = [join(directory, 'log'), join(directory, 'aside')];
  const damaged = readFileSync(table);
  damaged[damaged.indexOf('a key') - 3] = 1;
  {
    await using database = (await openNodeDatabase(directory, 'log')).database;
    await put(database, utf8('in the journal'), utf8('v'));
  }
  // A pipe in place of the table makes the check wait.
  renameSync(table, aside);
  execFileSync('mkfifo', [table]);
  const start = afterCrashes().catch((error: unknown) => error);
  await using pipe = await open(table, 'w');
  renameSync(aside, table);
  const script = `
    new (require('classic-level').ClassicLevel)(process.argv[1]).open().then(() => console.log('open'));
    process.stdin.resume();`;
  const other = spawn(process.execPath, ['-e', script, log]);
  try {
    await once(other.stdout, 'data');
    await pipe.writeFile(damaged);
    await pipe.close();
    expect(await start).toMatchObject({ code: 'data-locked' });
    expect(readdirSync(log)).not.toContain('lost');
  } finally {
    other.kill('SIGKILL');
    await once(other, 'exit');
  }
});

test('a damaged index that points into an intact block does not alter that block', async () => {
  const table = await makeTable(2);
  const intact = readFileSync(table);
  // The first block begins at 0, and its size has two bytes. Make it end in the key of the second block.
  const second = intact.indexOf('prefix 1001');
  const sizeAt = intact.lastIndexOf('prefix 1000') + 'prefix 1000'.length + 8 + 1;
  change(table, sizeAt, 128 + (second % 128));
  change(table, sizeAt + 1, second >> 7);
  expect(await afterCrashes()).toEqual({ records: 1, isDamaged: true });
  expect((await keys()).map(String)).toEqual(['a key with a long prefix 1001']);
});

test('the next start keeps the only table that was set aside, and still names the damage', async () => {
  const table = await makeTable(1);
  change(table, -54, 0x55);
  await afterCrashes();
  expect(await afterCrashes()).toEqual({ records: 0, isDamaged: true });
  expect(readdirSync(join(directory, 'log', 'lost'))).toContain(basename(table));
});

test('a table that the repair has rewritten is synced', async () => {
  const table = await makeTable(3);
  change(table, readFileSync(table).indexOf('a key') - 3, 1);
  await using file = await open(table);
  const synced: number[] = [];
  const sync = vi.spyOn(Object.getPrototypeOf(file) as FileHandle, 'sync');
  sync.mockImplementation(async function (this: FileHandle) {
    synced.push((await this.stat()).ino);
  });
  await afterCrashes().finally(() => sync.mockRestore());
  expect(synced).toContain(statSync(table).ino);
});

test('a database that was closed needs no check', async () => {
  await makeTable(1);
  expect(existsSync(join(directory, 'log', 'UNCLOSED'))).toBe(false);
});
