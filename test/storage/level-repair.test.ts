/** D6: tests that a starting node recovers everything that is left of a log, whatever damaged its files. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  constants,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { describe, expect, test, vi } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { writeDamageMarker, openNodeDatabase } from '../../src/storage/databases.ts';
import { readLogValue } from '../../src/storage/log-database.ts';
import { useTempDirectory } from './fixtures.ts';
import { keysOf, put } from './records.ts';

const REPAIR = new URL('../../dist/storage/level-repair.js', import.meta.url).href;

let directory = '';
useTempDirectory((fresh) => (directory = fresh));

/**
 * Opens the log like one process of a node, returns its content, and adds a record. LevelDB makes a table of the record
 * at the next start.
 */
async function live(added: string | null): Promise<readonly string[]> {
  const { database } = await openNodeDatabase(directory, 'log');
  try {
    const found = (await keysOf(database)).map((key) => Buffer.from(key).toString());
    if (added !== null) await put(database, utf8(added), utf8('value'));
    return found;
  } finally {
    await database.close();
  }
}

/** Three tables with one record each. */
async function makeTables(): Promise<string> {
  for (const key of ['first', 'second', 'third']) await live(key);
  expect(await live(null)).toEqual(['first', 'second', 'third']);
  return join(directory, 'log');
}

test.each([
  ['', false],
  [', also after a repair that was stopped', true],
])('one flipped bit in a table with one record costs that record%s', async (_, wasStopped) => {
  const log = await makeTables();
  const tables = readdirSync(log).filter((name) => name.endsWith('.ldb'));
  for (const table of tables) {
    const bytes = readFileSync(join(log, table));
    const at = bytes.indexOf('second');
    // After the key, LevelDB stores the kind of its record.
    if (at >= 0) writeFileSync(join(log, table), bytes.fill(0x41, at + 6, at + 7));
  }
  await writeDamageMarker(log, 'a record is not what was written');
  if (wasStopped) mkdirSync(join(log, 'lost', 'alone'), { recursive: true });
  expect(await live(null)).toEqual(['first', 'third']);
});

test('a write with a damaged sequence number does not make LevelDB abort', async () => {
  const { database } = await openNodeDatabase(directory, 'log');
  for (const key of ['first', 'second']) await put(database, utf8(key), utf8('value'));
  await database.close();
  const log = join(directory, 'log');
  const journal = join(
    log,
    readdirSync(log).find((name) => name.endsWith('.log'))!,
  );
  // The highest byte of the first sequence number.
  writeFileSync(journal, readFileSync(journal).fill(1, 14, 15));
  expect(await live(null)).toEqual(['first', 'second']);
});

test.each([
  { what: 'is impossibly high', writes: [2], byte: 7, value: 1 },
  { what: 'is impossibly high twice', writes: [1, 2], byte: 7, value: 1 },
  { what: 'is above the later ones', writes: [1], byte: 3, value: 1 },
  { what: 'is that of the write before', writes: [2], byte: 0, value: 2 },
])('the newest value survives if a sequence number $what', async ({ writes, byte, value }) => {
  const { database } = await openNodeDatabase(directory, 'log');
  for (const [i, key] of ['a', 'a', 'a', 'b'].entries())
    await put(database, utf8(key), utf8(`${i}`));
  await database.close();
  const log = join(directory, 'log');
  const journal = join(
    log,
    readdirSync(log).find((name) => name.endsWith('.log'))!,
  );
  const bytes = readFileSync(journal);
  // The four writes are equally long, and each sequence number follows a header of 7 bytes.
  for (const write of writes) bytes[(write * bytes.length) / 4 + 7 + byte] = value;
  writeFileSync(journal, bytes);
  await using repaired = (await openNodeDatabase(directory, 'log')).database;
  expect(await readLogValue(repaired, utf8('a'))).toEqual(utf8('2'));
});

test('writes stay readable after a repair has adopted a high sequence number from a table', async () => {
  await live('first');
  await live(null);
  const log = join(directory, 'log');
  const table = join(
    log,
    readdirSync(log).find((name) => name.endsWith('.ldb'))!,
  );
  const bytes = readFileSync(table);
  // The highest bit of the sequence number, which ends just before the value.
  bytes[bytes.indexOf('value') - 1] = 0x80;
  writeFileSync(table, bytes);
  await writeDamageMarker(log, 'a record is not what was written');
  {
    await using repaired = (await openNodeDatabase(directory, 'log')).database;
    for (const value of ['old', 'new']) await put(repaired, utf8('a'), utf8(value));
  }
  await using database = (await openNodeDatabase(directory, 'log')).database;
  expect(await readLogValue(database, utf8('a'))).toEqual(utf8('new'));
});

describe('the process that repairs', () => {
  test('loses no table if it is killed', async () => {
    const log = await makeTables();
    await writeDamageMarker(log, 'a record is not what was written');
    const ended = join(directory, 'ended');
    writeFileSync(ended, '#!/bin/sh\nkill -TERM $$\n', { mode: 0o755 });
    const { execPath } = process;
    process.execPath = ended;
    try {
      expect(await live(null)).toEqual(['first', 'second', 'third']);
    } finally {
      process.execPath = execPath;
    }
  });

  test('ends with the node, because the next start repairs the same files', async () => {
    // LevelDB waits for a writer of this journal.
    const journal = join(directory, '000001.log');
    execFileSync('mkfifo', [journal]);
    const script = `import(${JSON.stringify(REPAIR)}).then((all) => all.repairDatabase(process.argv[1]))`;
    const node = spawn(process.execPath, ['-e', script, directory], { stdio: 'ignore' });
    const writer = await vi.waitFor(() => openToWrite(journal), { timeout: 60_000 });
    try {
      node.kill('SIGKILL');
      await once(node, 'exit');
      // No process reads it any more.
      await vi.waitFor(() => expect(() => closeSync(openToWrite(journal))).toThrow('ENXIO'), 5_000);
    } finally {
      closeSync(writer);
    }
  });
});

/** @throws ENXIO while nobody reads it */
function openToWrite(pipe: string): number {
  return openSync(pipe, constants.O_WRONLY | constants.O_NONBLOCK);
}
