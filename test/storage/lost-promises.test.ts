/** D1: tests that a node that may have forgotten a promise does not start, whatever its log has lost. */
import {
  cp,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rename,
  rm,
  truncate,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import type { RecoveredState } from '../../src/consensus/model/record.ts';
import { createDataDirectory, openDataDirectory } from '../../src/storage/data-directory.ts';
import { LogError } from '../../src/storage/log-errors.ts';
import {
  acceptedRecord,
  chain,
  DIRECTORY_CONTENT,
  entryRecords,
  LOG_OPTIONS,
  termRecord,
  openWhole,
} from './fixtures.ts';

const BLOCK = 32_768;
const entries = chain(12);
const tip = entries.at(-1)!;
let parent: string;
let whole: string;
let path: string;

/** Starts the node, and makes these writes. */
async function live(
  directory: string,
  ...writes: readonly Parameters<typeof entryRecords>[0][]
): Promise<RecoveredState> {
  await using data = await openDataDirectory(directory);
  const { log, mark, damage } = data;
  const { store, recovered } = await openWhole(log, { ...LOG_OPTIONS, mark, damage: damage.log });
  for (const each of writes)
    await store.write([...entryRecords(each), acceptedRecord(each.at(-1)!)]);
  return recovered;
}

/** The term is in a table. The journal after it has several blocks, with the newest promises at its end. */
beforeAll(async () => {
  parent = await mkdtemp(join(tmpdir(), 'tangaroa-lost-'));
  whole = join(parent, 'whole');
  await createDataDirectory(whole, DIRECTORY_CONTENT);
  {
    await using data = await openDataDirectory(whole);
    const { store } = await openWhole(data.log, { ...LOG_OPTIONS, mark: data.mark });
    await store.write([termRecord(1), ...entryRecords(entries.slice(1, 4))]);
  }
  const again = Array.from({ length: 200 }, () => entries.slice(4));
  await live(whole, ...again);
});
afterAll(() => rm(parent, { recursive: true }));

beforeEach(renew);

async function renew(): Promise<void> {
  path = join(parent, 'node');
  await rm(path, { recursive: true, force: true });
  await cp(whole, path, { recursive: true });
}

async function file(kind: RegExp): Promise<string> {
  const names = (await readdir(join(path, 'log'))).filter((name) => kind.test(name));
  return join(path, 'log', names.sort().at(-1)!);
}

async function change(kind: RegExp, edit: (bytes: Buffer) => void): Promise<void> {
  const bytes = await readFile(await file(kind));
  edit(bytes);
  await writeFile(await file(kind), bytes);
}

const JOURNAL = /^\d+\.log$/u;
const forget = (): Promise<void> => rm(join(path, 'promised'));

test('nothing is lost', async () => {
  expect((await readFile(await file(JOURNAL))).length).toBeGreaterThan(3 * BLOCK);
  const { term, accepted } = await live(path);
  expect(term).toEqual(termRecord(1).record);
  expect(accepted).toEqual(acceptedRecord(tip).record);
});

test('the end of the journal, or all of it: the write counter shows more writes', async () => {
  const { length } = await readFile(await file(JOURNAL));
  for (const rest of [length - 2 * BLOCK, 0]) {
    await truncate(await file(JOURNAL), rest);
    await expect(live(path)).rejects.toThrow(/write \d+ is missing/u);
  }
});

test.each<[string, (bytes: Buffer) => void]>([
  ['a bit of the journal', (bytes) => void (bytes[BLOCK + 100]! ^= 4)],
  ['a bit of its last block', (bytes) => void (bytes[bytes.length - 4_000]! ^= 4)],
  ['a block within it', (bytes) => void bytes.fill(0, BLOCK, 2 * BLOCK)],
])('%s: the newest write proves the promises', async (_, edit) => {
  await change(JOURNAL, edit);
  const { accepted } = await live(path);
  expect(accepted).toEqual(acceptedRecord(tip).record);
});

test('a bit of the journal, and the write counter: nothing shows which promises are the newest', async () => {
  await change(JOURNAL, (bytes) => void (bytes[BLOCK + 100]! ^= 4));
  await forget();
  for (let starts = 0; starts < 2; starts++)
    await expect(live(path)).rejects.toThrow(/voter records do not match the newest write/u);
});

test('a table: the newest write has the digest of a promise that is gone', async () => {
  await rm(await file(/ldb$/u));
  for (let starts = 0; starts < 2; starts++)
    await expect(live(path)).rejects.toThrow(/log is damaged/u);
});

test('the content of a table: the repair finds that a promise is missing', async () => {
  await change(/ldb$/u, (bytes) => void bytes.fill(0xff, 0, 500));
  await expect(live(path)).rejects.toBeInstanceOf(LogError);
});

test('the file that names the other files', async () => {
  await rm(await file(/^CURRENT$/u));
  expect((await live(path)).accepted).toEqual(acceptedRecord(tip).record);
});

test('a log whose disk is not mounted: the node asks for the mount, and writes nothing there', async () => {
  const [log, disk] = [join(path, 'log'), join(path, 'disk')];
  await rename(log, disk);
  await mkdir(log);
  const refusal = {
    code: 'data-missing',
    message: expect.stringContaining('mount its disk') as string,
  };
  await expect(live(path)).rejects.toMatchObject(refusal);
  expect(await readdir(log)).toEqual([]);
  await rename(disk, log);
  expect((await live(path)).accepted).toEqual(acceptedRecord(tip).record);
});

/** Deletes files of a running node between two writes, and expects the second to fail. */
async function deleteWhileRunning(target: () => Promise<string>): Promise<void> {
  await using data = await openDataDirectory(path);
  const { store } = await openWhole(data.log, { ...LOG_OPTIONS, mark: data.mark });
  await store.write([termRecord(2)]);
  await rm(await target(), { recursive: true });
  await expect(store.write([termRecord(2)])).rejects.toThrow('while the node ran');
}

test('the directory of a running node: its next write fails', async () => {
  expect.hasAssertions();
  await deleteWhileRunning(() => Promise.resolve(path));
});

test('the journal of a running node: its next write fails, and no promise is lost', async () => {
  await deleteWhileRunning(() => file(JOURNAL));
  expect((await live(path)).term).toEqual(termRecord(2).record);
});

/** The working directory changes between two writes of a node whose path is relative. */
test.for([
  // The absolute path also fails below a directory that the node's user may not enter, such as /root.
  ['is renamed', (from: string) => rename(from, `${from}.renamed`)],
  ['is left', () => Promise.resolve(process.chdir(tmpdir()))],
] as const)('nothing is lost if the working directory %s', async ([, disturb]) => {
  const [before, working] = [process.cwd(), await mkdtemp(join(parent, 'working-'))];
  onTestFinished(() => process.chdir(before));
  await rename(path, join(working, 'node'));
  process.chdir(working);
  await using data = await openDataDirectory('node');
  const { store } = await openWhole(data.log, { ...LOG_OPTIONS, mark: data.mark });
  await store.write([termRecord(2)]);
  await disturb(working);
  await expect(store.write([termRecord(3)])).resolves.toBeUndefined();
});
