/** D6: tests that a damaged table cannot keep a node in a loop of crashes. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { writeDamageMarker, openNodeDatabase } from '../../src/storage/databases.ts';
import { isolateDamage } from '../../src/storage/tables.ts';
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

async function keysAfterRepair(): Promise<readonly Uint8Array[]> {
  await expect(keys()).rejects.toThrow('Corruption');
  await writeDamageMarker(join(directory, 'log'), 'a table is damaged');
  return keys();
}

function change(file: string, at: number, byte: number): void {
  const bytes = readFileSync(file);
  bytes[at < 0 ? bytes.length + at : at] = byte;
  writeFileSync(file, bytes);
}

test('D6: after two aborts, a start reports the damaged table, and the repair loses one block', async () => {
  const table = await makeTable(3);
  // The length of the first key, after the headers of Snappy. LevelDB asserts that a key has 8 bytes.
  change(table, readFileSync(table).indexOf('a key') - 3, 1);
  const script = `
    const { openNodeDatabase } = await import(${JSON.stringify(DATABASES)});
    const { database } = await openNodeDatabase(process.argv[1], 'log');
    await database.iterator({ gte: Uint8Array.of(0) }).next();`;
  const start = () => spawnSync(process.execPath, ['--input-type=module', '-e', script, directory]);
  expect([start().signal, start().signal]).toEqual(['SIGABRT', 'SIGABRT']);
  expect(await keysAfterRepair()).toHaveLength(2);
});

test.each([1, 300])('a table of %i intact blocks stays as it is', async (records) => {
  const table = await makeTable(records);
  const before = readFileSync(table);
  await isolateDamage(dirname(table), basename(table));
  expect(readFileSync(table).equals(before)).toBe(true);
});

test('a damaged block is found through a compressed index', async () => {
  const table = await makeTable(300);
  const before = readFileSync(table);
  // The type of the index block is Snappy.
  expect(before.at(-53)).toBe(1);
  change(table, before.indexOf('prefix 1250'), 0);
  await isolateDamage(dirname(table), basename(table));
  expect(await keysAfterRepair()).toHaveLength(299);
});

test('a table with a damaged index is set aside, and the log is repaired', async () => {
  const table = await makeTable(3);
  change(table, -60, 0x55);
  writeFileSync(join(dirname(table), 'UNCLOSED'), '..');
  expect(await keys()).toEqual([]);
  expect(existsSync(join(dirname(table), 'DAMAGE'))).toBe(true);
});

test('a database that was closed needs no check', async () => {
  await makeTable(1);
  expect(existsSync(join(directory, 'log', 'UNCLOSED'))).toBe(false);
});
