import { closeSync, openSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FileWriteCounter, readWriteCounter } from '../../src/storage/write-counter.ts';
import { memory, useTempDirectory, LOG_OPTIONS, termRecord, openWhole } from './fixtures.ts';

let parent: string;
let path: string;
useTempDirectory((directory) => {
  parent = directory;
  path = join(parent, 'promised');
});

async function opened(): Promise<number> {
  const mark = new FileWriteCounter(path);
  await mark.close();
  return mark.writes;
}

test('D1: a write counter can be read again', async () => {
  expect(await opened()).toBe(0);
  const mark = new FileWriteCounter(path);
  for (const writes of [1, 2, 1_000, Number.MAX_SAFE_INTEGER]) {
    await mark.advance(writes);
    // A second counter would reset a file that still says 0, and so could overwrite the pending write.
    await expect.poll(() => readWriteCounter(path), { interval: 1 }).toBe(writes);
  }
  await mark.close();
  expect(await opened()).toBe(Number.MAX_SAFE_INTEGER);
});

test('D1: a damaged write counter counts as missing, and never as a sign of missing writes', async () => {
  const mark = new FileWriteCounter(path);
  await mark.advance(17);
  await mark.close();
  const whole = await readFile(path);
  for (let at = 0; at < whole.length; at++) {
    const flipped = Uint8Array.from(whole);
    flipped[at]! ^= 1;
    await writeFile(path, flipped);
    expect(await opened()).toBe(0);
    await writeFile(path, whole.subarray(0, at));
    expect(await opened()).toBe(0);
  }
});

test('D1: a write that ends after the counter was closed does not overwrite another file', async () => {
  const mark = new FileWriteCounter(path);
  await mark.close();
  const other = join(parent, 'CURRENT');
  // The system reuses the file descriptor for the next file.
  const file = openSync(other, 'w+');
  await mark.advance(3);
  closeSync(file);
  expect(await readFile(other, 'utf8')).toBe('');
  expect(await opened()).toBe(0);
});

test('D1: a promise is written to the log, then made durable and counted, and only then sent', async () => {
  const order: string[] = [];
  const database = memory();
  const advance = async (writes: number): Promise<void> => {
    const records = await database.keys().all();
    order.push(`counted ${writes} with ${records.length} records`);
  };
  const { store } = await openWhole(database, { ...LOG_OPTIONS, mark: { writes: 0, advance } });
  await store.write([termRecord(1)]);
  order.push('given');
  expect(order).toEqual(['counted 1 with 5 records', 'given']);
});

test('D1: a drive that fails to write a promise fails the write', async () => {
  const mark = { writes: 0, advance: () => Promise.reject(new Error('EIO')) };
  const { store } = await openWhole(memory(), { ...LOG_OPTIONS, mark });
  await expect(store.write([termRecord(1)])).rejects.toThrow('EIO');
});

test('D1: a counter closes after its pending write', async () => {
  const mark = new FileWriteCounter(path);
  await mark.advance(5);
  expect(mark.pendingWrite).toBe(5);
  await mark.close();
  expect([mark.pendingWrite, await opened()]).toEqual([null, 5]);
});
