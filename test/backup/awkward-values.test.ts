/**
 * B2, B3: any keys and values survive a snapshot, a backup, a restore, an export and an import.
 *
 * @module-tag long
 */
import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { toHex } from '../../src/base/bytes.ts';
import { limits } from '../../src/base/limits.ts';
import { Random } from '../../src/base/random.ts';
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import { awkwardValue, lengthAround, VALUE_KINDS, valueSeeds } from '../support/awkward-values.ts';
import { BackupFixture, freeAddressFlags } from './backup-fixture.ts';

/** What a snapshot adds to a key and its value. */
const RECORD_OVERHEAD_BYTES = 22;
/** A sealed value, a block of a table and of a journal, a chunk of a stream, and the smallest part. */
const UNITS = [1, 89, 4_096, 32_768, 65_536, 262_144];

function* drawRecords(seed: number): Generator<readonly [Buffer, Buffer], void, undefined> {
  const random = new Random(seed);
  for (let count = 0; count < 24; count++) {
    const key = awkwardValue(random, random.pick([1, 3, 41, 89, limits.keyBytesMax]));
    const overhead = random.pick([0, RECORD_OVERHEAD_BYTES + key.length]);
    yield [key, awkwardValue(random, lengthAround(random, random.pick(UNITS), overhead))];
  }
  // The first of these ends a part, so the excess of the next one becomes a part of its own.
  const kind = seed % 2 === 1 ? 'replies' : random.pick(VALUE_KINDS);
  for (const [at, excess] of [0, (seed + 2) % 9, random.between(-8, 8)].entries()) {
    const key = Buffer.from(`part/${at}`);
    const length = limits.snapshotPartBytesMax + excess - RECORD_OVERHEAD_BYTES - key.length;
    yield [key, awkwardValue(random, length, { kind })];
  }
}

async function roundTrip(seed: number): Promise<void> {
  await using stage = await BackupFixture.make(1);
  await stage.start('old', ['node1']);
  const client = await stage.client('old');
  const written = new Map<string, string>();
  for (const [key, value] of drawRecords(seed)) {
    await client.put(key, value, { timeoutMs: 60_000 });
    written.set(toHex(key), nativeDigest(value));
  }
  const [backup, restored, imported, file] = [
    stage.path('backup'),
    stage.path('restored'),
    stage.path('imported'),
    stage.path('export'),
  ];
  await stage.do('backup', backup, '--key=admin');
  await stage.do(
    'restore',
    backup,
    '--to',
    restored,
    '--key=admin',
    ...(await freeAddressFlags(1)),
  );
  await stage.start('restored', ['node1']);
  const exported = await stage.do('export', '--cluster', restored);
  expect((await stage.do('export', '--backup', backup)) === exported).toBe(true);

  writeFileSync(file, exported);
  await stage.do('init', imported, ...(await freeAddressFlags(1)));
  await stage.start('imported', ['node1']);
  await stage.do('import', file, '--cluster', imported);
  const found = new Map<string, string>();
  for await (const { key, value } of (await stage.client('imported')).scan({}))
    found.set(toHex(key), nativeDigest(value as Uint8Array));
  expect(found).toEqual(written);
}

for (const seed of valueSeeds(6))
  test(`a round trip (TEST_VALUE_SEEDS=${seed})`, () => roundTrip(seed));
