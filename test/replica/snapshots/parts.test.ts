import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { utf8 } from '../../../src/base/bytes.ts';
import { ZERO_HASH } from '../../../src/consensus/model/ids.ts';
import { nativeDigest as digest } from '../../../src/platform/native-crypto.ts';
import {
  SnapshotChunker,
  SnapshotPartWriter,
  SnapshotRecordReader,
  type StateRecord,
} from '../../../src/replica/snapshots/parts.ts';
import {
  decodeManifest,
  decodeSnapshotFrame,
  encodeManifest,
  encodeSnapshotFrame,
  type SnapshotManifest,
} from '../../../src/wire/snapshot.ts';
import { makeTestCluster } from '../../../scripts/lib/fixtures/crypto.ts';

function partsOf(records: readonly StateRecord[]): readonly Uint8Array[] {
  const cutter = new SnapshotChunker();
  return [...records.flatMap((record) => cutter.add(record)), ...cutter.end()];
}

function recordsOf(parts: readonly Uint8Array[]): readonly StateRecord[] {
  const reader = new SnapshotRecordReader();
  const records = parts.flatMap((part) => reader.take(part));
  expect(reader.isAtEnd).toBe(true);
  return records;
}

const plain = (records: readonly StateRecord[]): unknown =>
  records.map(([key, value]) => [Buffer.from(key).toString('hex'), value.length, digest(value)]);

/** Records with keys in order, and values of a number of bytes. */
function state(count: number, bytes: number): StateRecord[] {
  return Array.from({ length: count }, (_, i) => [
    utf8(`key ${String(i).padStart(8, '0')}`),
    new Uint8Array(bytes).fill(i),
  ]);
}

describe('K1: a state in parts', () => {
  test('has all records in order, however large they are', async () => {
    const record = fc.tuple(
      fc.uint8Array({ minLength: 1, maxLength: 40 }),
      fc
        .oneof(fc.nat({ max: 200 }), fc.nat({ max: 3 * limits.snapshotPartBytesMax }))
        .map((length) => new Uint8Array(length).fill(length)),
    );
    await fc.assert(
      fc.property(fc.array(record, { maxLength: 12 }), (records) => {
        const parts = partsOf(records);
        expect(plain(recordsOf(parts))).toEqual(plain(records));
        for (const { length } of parts) {
          expect(length).toBeGreaterThan(0);
          expect(length).toBeLessThanOrEqual(limits.snapshotPartBytesMax);
        }
      }),
      { numRuns: 60 },
    );
  });

  test('shares nearly all parts with a state that differs in one record', () => {
    const before = state(60_000, 100);
    const after = [
      ...before.slice(0, 9_000),
      [utf8('key 00009000 a'), utf8('new')] as const,
      ...before.slice(9_000),
    ];
    const names = new Set(partsOf(before).map(digest));
    const fresh = partsOf(after).filter((part) => !names.has(digest(part)));
    expect(names.size).toBeGreaterThan(10);
    expect(fresh).toHaveLength(1);
  });
});

describe('K2: a snapshot is complete', () => {
  const of = { header: makeTestCluster().genesis.header, stateDigest: ZERO_HASH };

  test('once its manifest and all parts are durable, and few parts are written at once', async () => {
    const open = new Map<string, () => void>();
    let most = 0;
    const write = (name: string): Promise<void> =>
      new Promise((resolve) => {
        open.set(name, resolve);
        most = Math.max(most, open.size);
      });
    const writer = new SnapshotPartWriter({ has: () => false, write }, digest);
    let hasEnded = false;
    const ended = writer
      .add(state(40, 300_000))
      .then(() => writer.end(of))
      .then(() => (hasEnded = true));
    let count = 0;
    for (; !hasEnded; count++) {
      await new Promise(setImmediate);
      const [last] = [...open].reverse();
      if (last === undefined) break;
      expect(hasEnded).toBe(false);
      open.delete(last[0]);
      last[1]();
    }
    await ended;
    expect(count).toBe(writer.parts.length);
    expect(most).toBe(4);
  });

  test('never, if one of them could not be written', async () => {
    let count = 0;
    const write = (): Promise<void> =>
      ++count === 3 ? Promise.reject(new Error('disk full')) : Promise.resolve();
    const writer = new SnapshotPartWriter({ has: () => false, write }, digest);
    const ended = writer.add(state(20, 300_000)).then(() => writer.end(of));
    await expect(ended).rejects.toThrow('disk full');
  });
});

test('K1: the largest manifest fits into a frame, and a larger one is refused', () => {
  const { genesis, context } = makeTestCluster();
  const manifestOf = (count: number): SnapshotManifest => ({
    header: genesis.header,
    stateDigest: ZERO_HASH,
    bytes: 0,
    parts: Array.from({ length: count }, () => ZERO_HASH),
  });
  const largest = manifestOf(limits.snapshotPartsMax);
  const frame = encodeSnapshotFrame({
    kind: 'part',
    digest: ZERO_HASH,
    bytes: encodeManifest(largest),
  });
  expect(decodeSnapshotFrame(frame, context)).toMatchObject({ ok: true });
  expect(decodeManifest(encodeManifest(largest))).toMatchObject({ ok: true });
  const larger = manifestOf(limits.snapshotPartsMax + 1);
  expect(decodeManifest(encodeManifest(larger))).toMatchObject({
    ok: false,
    reason: 'found 98305 snapshot parts, expected 0 to 98304',
  });
});
