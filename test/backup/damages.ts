/** One damage to each kind of record and file of a stopped node, as disks and careless copies cause them. */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import * as fc from 'fast-check';
import { classicLevel } from '../storage/fixtures.ts';

const SECTOR_BYTES = 512;

/** The first letter of each kind's keys (`storage/log-records.ts`). */
const RECORDS = {
  entry: 'e',
  'commit certificate': 'c',
  'proof of an epoch': 'g',
  'first record': 'm',
  'log start': 'b',
  term: 't',
  'accepted position': 'a',
  'prepare certificate': 'p',
  'write count': 'w',
  'checksums of promises': 's',
};

const FILES = {
  journal: /^log\/\d+\.log$/u,
  table: /^log\/\d+\.ldb$/u,
  manifest: /^log\/MANIFEST/u,
  CURRENT: /^log\/CURRENT$/u,
  'snapshot part': /^snapshots\/./u,
  promised: /^promised$/u,
  'genesis.json': /^genesis\.json$/u,
  'epochs.json': /^epochs\.json$/u,
  machine: /^machine$/u,
};

const sectorOf = (at: number): number => at - (at % SECTOR_BYTES);

/** Each returns the new content of a file, or null to delete it. */
const HARMS = {
  'flipped bit': (bytes: Buffer, at: number) =>
    bytes.fill(bytes[at]! ^ (1 << (at % 8)), at, at + 1),
  'zeroed sector': (bytes: Buffer, at: number) =>
    bytes.fill(0, sectorOf(at), Math.min(bytes.length, sectorOf(at) + SECTOR_BYTES)),
  'zeroed end': (bytes: Buffer, at: number) => bytes.fill(0, sectorOf(at)),
  truncated: (bytes: Buffer, at: number) => bytes.subarray(0, at),
  deleted: () => null,
};

export interface Damage {
  readonly kind: string;
  readonly harm: keyof typeof HARMS;
  /** Which record or file of the kind, counted from the newest. */
  readonly age: number;
  /** Where in the file, in thousandths. */
  readonly place: number;
}

function damageOf(kind: string, harms: readonly Damage['harm'][]): fc.Arbitrary<Damage> {
  return fc.record({
    kind: fc.constant(kind),
    harm: fc.constantFrom(...harms),
    age: fc.oneof(fc.constant(0), fc.nat(50)),
    place: fc.noBias(fc.nat(999)),
  });
}

export const DAMAGE_TO_EACH_KIND: readonly fc.Arbitrary<Damage>[] = [
  ...Object.keys(RECORDS).map((kind) => damageOf(kind, ['flipped bit', 'zeroed sector'])),
  ...Object.keys(FILES).map((kind) => damageOf(kind, Object.keys(HARMS) as Damage['harm'][])),
];

type Place = readonly [file: string, offset: number];

function filesIn(directory: string, name: RegExp): readonly string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((each) => name.test(each))
    .sort()
    .map((each) => path.join(directory, each));
}

const pick = <T>(all: readonly T[], age: number): T | undefined => all.at(-1 - (age % all.length));

function findFile(directory: string, { kind, age, place }: Damage): Place | undefined {
  const file = pick(filesIn(directory, FILES[kind as keyof typeof FILES]), age);
  if (file === undefined) return undefined;
  const { length } = readFileSync(file);
  return length === 0 ? undefined : [file, Math.floor((length * place) / 1_000)];
}

/** Finds a record by the digest that ends its value, or an entry's key. Compression leaves digests as they are. */
async function findRecord(directory: string, { kind, age }: Damage): Promise<Place | undefined> {
  const scratch = `${directory}.log`;
  cpSync(path.join(directory, 'log'), scratch, { recursive: true });
  const log = classicLevel(scratch);
  const letter = RECORDS[kind as keyof typeof RECORDS].charCodeAt(0);
  const range = { gte: Uint8Array.of(letter), lt: Uint8Array.of(letter + 1) };
  const record = pick(await log.iterator(range).all(), age);
  await log.close();
  rmSync(scratch, { recursive: true });
  if (record === undefined) return undefined;
  const [key, value] = record;
  const marks = kind === 'entry' ? [key, key.subarray(-16)] : [value.subarray(-16)];
  for (const mark of marks)
    for (const file of [FILES.journal, FILES.table].flatMap((name) => filesIn(directory, name))) {
      const at = readFileSync(file).lastIndexOf(mark);
      if (at >= 0) return [file, at + mark.length - 1];
    }
  return undefined;
}

/** Returns false if the directory has nothing of that kind. */
export async function inflict(directory: string, damage: Damage): Promise<boolean> {
  const found =
    damage.kind in RECORDS ? await findRecord(directory, damage) : findFile(directory, damage);
  if (found === undefined || !existsSync(found[0])) return false;
  const [file, at] = found;
  const bytes = HARMS[damage.harm](readFileSync(file), at);
  rmSync(file);
  if (bytes !== null) writeFileSync(file, bytes);
  return true;
}
