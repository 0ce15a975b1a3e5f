/**
 * D6: what a start makes of a torn or damaged journal does not depend on the values in it.
 *
 * @module-tag long
 */
import fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { batchOf, entryOn, requestOf } from '../../scripts/lib/fixtures/crypto.ts';
import { ALL_KEYS } from '../../scripts/lib/fixtures/records.ts';
import { openStoppedNode } from '../../src/backup/stopped-node.ts';
import { toHex } from '../../src/base/bytes.ts';
import { Random } from '../../src/base/random.ts';
import type { Entry } from '../../src/consensus/model/entry.ts';
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import { createDataDirectory, openDataDirectory } from '../../src/storage/data-directory.ts';
import { scanLogRange, type LogDatabase } from '../../src/storage/log-database.ts';
import {
  awkwardValue,
  FRAGMENT_HEADER_BYTES,
  JOURNAL_BLOCK_BYTES as BLOCK,
  lengthAround,
  VALUE_KINDS,
  valueSeeds,
  type ValueKind,
} from '../support/awkward-values.ts';
import {
  acceptedRecord,
  chain,
  cluster,
  DIRECTORY_CONTENT,
  entryRecords,
  LOG_OPTIONS,
  openWhole,
  termRecord,
  useTempDirectory,
} from './fixtures.ts';

const [SECTOR, PAGE] = [512, 4_096];
const JOURNAL = 'log/000003.log';

let directory = '';
useTempDirectory((fresh) => (directory = fresh));

/** A node's files after a write. */
interface Moment {
  readonly journal: Buffer;
  readonly counter: Buffer;
  readonly records: readonly string[];
}

async function recordsIn(log: LogDatabase): Promise<string[]> {
  const records: string[] = [];
  for await (const [key, value] of scanLogRange(log, ALL_KEYS))
    records.push(`${toHex(key)} ${nativeDigest(value)}`);
  return records;
}

/** Writes a value of this kind, and then others. The write begins near the end of a sector, page or block. */
async function writeLog(
  random: Random,
  kind: ValueKind,
): Promise<Record<'before' | 'after' | 'last', Moment>> {
  const node = join(directory, 'original');
  await createDataDirectory(node, DIRECTORY_CONTENT);
  await using data = await openDataDirectory(node);
  const { store } = await openWhole(data.log, { ...LOG_OPTIONS, mark: data.mark });
  let entry: Entry = chain(0).at(-1)!;
  await store.write([termRecord(1), ...entryRecords([entry])]);
  const read = (name: string): Buffer => fs.readFileSync(join(node, name));
  const put = async (value: Buffer): Promise<Moment> => {
    entry = entryOn(entry, batchOf(requestOf(cluster, {}, [value])));
    await store.write([...entryRecords([entry]), acceptedRecord(entry)]);
    return {
      journal: read(JOURNAL),
      counter: read('promised'),
      records: await recordsIn(data.log),
    };
  };
  // A first write shows what surrounds a value.
  const [start, probe] = [read(JOURNAL).length, Buffer.alloc(20_000, 'probe')];
  const { journal } = await put(probe);
  const [head, overhead] = [journal.indexOf(probe) - start, journal.length - start - probe.length];
  const unit = random.pick([SECTOR, PAGE, BLOCK]);
  const padding = lengthAround(random, unit, journal.length + overhead + FRAGMENT_HEADER_BYTES);
  const before = await put(awkwardValue(random, BLOCK + padding));
  const at = before.journal.length;
  const length = random.pick([
    // Only a value that fills a block can choose its checksum.
    kind === 'earlyChecksums' ? 3 * BLOCK : random.between(1, 9_000),
    80_000,
    2 * (BLOCK - FRAGMENT_HEADER_BYTES) + lengthAround(random, BLOCK, at + overhead),
  ]);
  const left = BLOCK - (at % BLOCK);
  // If a block ends before the value, its padding or a further header moves the value.
  const offset = at + head + (left > head ? 0 : Math.min(left, FRAGMENT_HEADER_BYTES));
  const after = await put(awkwardValue(random, length, { kind, offset }));
  await put(awkwardValue(random, BLOCK + 2 * PAGE));
  return { before, after, last: await put(probe) };
}

/** Opens the log as a starting node does, or as a restore does. */
async function reopen(
  random: Random,
  journal: Buffer,
  counter: Buffer,
): Promise<{ damage: string | null; records: string[] }> {
  const node = fs.mkdtempSync(join(directory, 'node-'));
  fs.cpSync(join(directory, 'original'), node, { recursive: true });
  fs.writeFileSync(join(node, JOURNAL), journal);
  fs.writeFileSync(join(node, 'promised'), counter);
  if (random.chance(1, 3)) {
    await using stopped = await openStoppedNode(node, `${node}.copy`);
    return { damage: stopped.damage, records: await recordsIn(stopped.database) };
  }
  await using data = await openDataDirectory(node);
  return { damage: data.damage.log, records: await recordsIn(data.log) };
}

/** Returns a copy in which the sector or page around `at` is zeroed, but nothing before `from`. */
function zeroed(journal: Buffer, at: number, unit: number, from = 0): Buffer {
  const start = at - (at % unit);
  return Buffer.from(journal).fill(
    0,
    Math.max(start, from),
    Math.min(start + unit, journal.length),
  );
}

const CASES = valueSeeds(VALUE_KINDS.length).map(
  (seed) => [VALUE_KINDS[seed % VALUE_KINDS.length]!, seed] as const,
);

test.for(CASES)(
  'a torn write of %s yields no record (TEST_VALUE_SEEDS=%i)',
  async ([kind, seed]) => {
    const random = new Random(seed);
    const { before, after } = await writeLog(random, kind);
    const [from, whole] = [before.journal.length, after.journal];
    const anywhere = (): number => random.between(from, whole.length - 1);
    const lose = (journal: Buffer, at: number): Buffer =>
      zeroed(journal, at, random.pick([SECTOR, PAGE]), from);
    const tears = {
      'a full disk or a kill': whole.subarray(0, anywhere()),
      'half of it': whole.subarray(0, (from + whole.length) >> 1),
      'a lost end': Buffer.from(whole).fill(0, anywhere()),
      'a lost header': lose(whole, from + random.below(FRAGMENT_HEADER_BYTES)),
      'a lost sector': lose(whole, anywhere()),
      'several losses': [anywhere(), anywhere(), anywhere()]
        .reduce(lose, whole)
        .subarray(0, anywhere()),
    };
    for (const [name, torn] of Object.entries(tears)) {
      const { records } = torn.equals(whole) ? after : before;
      expect(await reopen(random, torn, before.counter), name).toEqual({ damage: null, records });
    }
  },
);

test.for(CASES)(
  'a zeroed page in %s costs only entries (TEST_VALUE_SEEDS=%i)',
  async ([kind, seed]) => {
    const random = new Random(seed);
    const { before, after, last } = await writeLog(random, kind);
    const [from, to] = [before.journal.length, after.journal.length];
    for (const at of [from + 20, random.between(from, to)]) {
      const { damage, records } = await reopen(
        random,
        zeroed(last.journal, at, PAGE),
        last.counter,
      );
      const isEntry = (record: string): boolean => record.startsWith('65');
      const lost = last.records.filter((record) => !records.includes(record));
      const forged = records.filter((record) => !last.records.includes(record));
      expect(lost.filter((record) => !isEntry(record))).toEqual([]);
      expect(lost.length).toBeLessThanOrEqual(3);
      // If LevelDB's checksum still fits, only the entry's hash shows the damage, when the node reads it.
      expect(
        forged.filter(
          (record) => !lost.some((each) => each.split(' ')[0] === record.split(' ')[0]),
        ),
        `${damage}`,
      ).toEqual([]);
    }
  },
);
