/** Executes a log on a node whose database has a timing of its own, and lists all that must be equal on other nodes. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { utf8 } from '../../../src/base/bytes.ts';
import { Random } from '../../../src/base/random.ts';
import type { DatabaseIterator, DatabaseKeyRange } from '../../../src/machine/database.ts';
import { toItemDbKey } from '../../../src/machine/layout.ts';
import type { EntryToExecute } from '../../../src/machine/machine.ts';
import type { RawMachine } from '../../../src/machine/raw.ts';
import type { SeekingIterator } from '../../../src/storage/restore-state.ts';
import {
  ALICE,
  BOB,
  entryAt,
  memoryDatabase,
  open,
  request,
  sha256,
} from '../../../scripts/lib/fixtures/machine.ts';
import {
  unevenIterator,
  waitForMicrotasks,
} from '../../../scripts/sim/simulator/node/uneven-iterator.ts';
import { FaultyDatabase } from '../faulty-database.ts';
import { encode, randomCommand, TABLES, type Command } from './programs.ts';

export interface Log {
  readonly entries: readonly EntryToExecute[];
  readonly queries: readonly Command[];
}

export function randomLog(seed: number): Log {
  const random = new Random(seed);
  const limits = random.chance(1, 4) ? [{ prefix: 'few/', bytes: 400 }] : [];
  const isMetered = random.chance(5, 6);
  const commands = () => Array.from({ length: random.between(1, 3) }, () => randomCommand(random));
  const entries = [1, 2].map((index) => {
    const requests = [ALICE, BOB].map((client) =>
      request({ client, first: BigInt(10 * index), raw: commands().map((each) => encode(each)) }),
    );
    return { ...entryAt(index, requests), limits, isMetered };
  });
  return { entries, queries: [{ program: randomCommand(random).program }] };
}

export type Disk = (inner: SeekingIterator) => DatabaseIterator;

/** Like a database in memory, like one with threads, or like both in turn. */
export function randomDisk(seed: number): Disk {
  const random = new Random(seed);
  const turnsMax = random.pick([0, 1, 4]);
  return (inner) =>
    unevenIterator(inner, random, async () => {
      for (let left = random.between(0, turnsMax); left > 0; left--) await nextTurn();
      await waitForMicrotasks(random);
    });
}

export async function filledDatabase(disk: Disk): Promise<FaultyDatabase> {
  const level = memoryDatabase();
  for (const [prefix, [length, bytes]] of Object.entries(TABLES)) {
    const value = new Uint8Array(bytes);
    const keys = Array.from({ length }, (_, n) => toItemDbKey(utf8(`${prefix}${n}`)));
    await level.batch(keys.map((key) => ({ type: 'put', key, value })));
  }
  return Object.assign(new FaultyDatabase(level), {
    iterator: (range: DatabaseKeyRange) => disk(level.iterator(range)),
  });
}

/** Returns the results, charges and digests. */
export async function replay(
  { entries, queries }: Log,
  machine: RawMachine,
  disk: Disk,
  mode: 'applying' | 'speculating' | 'restarting' = 'applying',
): Promise<readonly string[]> {
  const database = await filledDatabase(disk);
  let executor = await open(database, machine);
  const lines: string[] = [];
  if (mode === 'speculating') for (const entry of entries) await executor.execute(entry);
  for (const entry of entries) {
    for (const { results, work } of await executor.apply(entry))
      lines.push(`entry ${entry.index}: work ${work}, results ${results!.map(sha256).join()}`);
    lines.push(`entry ${entry.index}: digest ${executor.stateDigest}`);
    if (mode === 'restarting') executor = await open(database, machine);
  }
  for (const query of queries) {
    const { result, work } = await executor.query(encode(query, 'query'), {
      id: BOB,
      role: 'reader',
    });
    lines.push(`query: work ${work}, result ${sha256(result)}`);
  }
  return lines;
}
