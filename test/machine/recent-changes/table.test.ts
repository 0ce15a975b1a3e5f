/** C16: tests the table against a plain array. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { compareBytes, prefixRange, utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import {
  RecentChangesTable,
  RECENT_CHANGES_SIZES,
  type RecentChangesSizes,
} from '../../../src/machine/recent-changes/table.ts';
import type { RecentChange } from '../../../src/machine/recent-changes/view.ts';

const SMALL: RecentChangesSizes = {
  ...RECENT_CHANGES_SIZES,
  changes: 16,
  blockChanges: 4,
  keyBytes: 48,
  smallBytes: 32,
  largeBytes: 64,
  smallRecordBytesMax: 8,
};
const ALL = { start: new Uint8Array(), end: null };

const putAt = (index: number, key: string, bytes = 1): RecentChange => ({
  index,
  type: 'put',
  key: utf8(key),
  record: new Uint8Array(bytes).fill(index),
  replaced: null,
  replacedAt: Infinity,
});

const keys = fc.uint8Array({ min: 0, max: 2, minLength: 1, maxLength: 6 });
const records = fc.uint8Array({ maxLength: 70, size: 'small' });
const steps = fc.record({
  key: keys,
  record: fc.oneof(records, fc.uint8Array({ minLength: 20, maxLength: 70 })),
  replaced: fc.option(records),
  type: fc.constantFrom('put', 'delete', 'expire'),
  advance: fc.nat(2),
  query: fc.record({ start: keys, end: fc.option(keys), back: fc.nat(20) }),
});

test('C16: a read yields exactly the changes of its range, and a record is true or missing', async () => {
  await fc.assert(
    fc.property(fc.array(steps, { maxLength: 80, size: 'max' }), (all) => {
      const table = new RecentChangesTable(SMALL);
      const array: RecentChange[] = [];
      let index = 1;
      for (const { advance, query, ...step } of all) {
        array.push({ ...step, index: (index += advance), replacedAt: array.length });
        table.add(array.at(-1)!);
        const after = Math.max(0, index - query.back);
        const later = array.filter((change) => change.index > after);
        if (!table.reaches(after, 'a', query)) {
          // The end of the ring may waste the size of one key.
          const keyBytes = later.reduce((sum, { key }) => sum + key.length, 0);
          expect(later.length > SMALL.changes || keyBytes > SMALL.keyBytes - 6).toBe(true);
          continue;
        }
        const right = later.filter(
          ({ key }) =>
            compareBytes(key, query.start) >= 0 && (!query.end || compareBytes(key, query.end) < 0),
        );
        const read = [...table.read(query, after)];
        const kept = right.map((change, at) => ({
          ...change,
          record: read[at]?.record === null ? null : change.record,
          replaced: read[at]?.replaced === null ? null : change.replaced,
        }));
        expect(read).toEqual(kept);
      }
    }),
    { numRuns: 60 },
  );
});

test('C16: large records displace no small ones, and a dropped record keeps its key', () => {
  const table = new RecentChangesTable(SMALL);
  table.add(putAt(1, 'a', 8));
  for (const index of [2, 3, 4]) table.add(putAt(index, 'b', 30));
  const lengths = [...table.read(ALL, 0)].map(({ record }) => record?.length ?? null);
  expect(lengths).toEqual([8, null, 30, 30]);
});

test('C16: a key that exceeds its ring, and a reset, lose all earlier history', () => {
  const table = new RecentChangesTable(SMALL);
  table.add(putAt(1, 'a'));
  table.add(putAt(2, 'k'.repeat(49)));
  table.add(putAt(3, 'b'));
  expect([1, 2].map((after) => table.reaches(after, 'a', ALL))).toEqual([false, true]);
  table.reset(9);
  expect([8, 9].map((after) => table.reaches(after, 'a', ALL))).toEqual([false, true]);
  expect([...table.read(ALL, 0)]).toEqual([]);
});

test('C17, P2: each role since the cursor must cover the range', () => {
  const table = new RecentChangesTable(SMALL);
  table.addFormerRole({ index: 3, client: 'shop', role: null });
  table.addFormerRole({ index: 6, client: 'shop', role: 'reader:m/' });
  const reaches = (prefix: string, client = 'shop'): boolean[] =>
    [2, 3, 5, 6].map((after) => table.reaches(after, client, prefixRange(utf8(prefix))));
  expect(reaches('m/')).toEqual([false, true, true, true]);
  expect(reaches('n/')).toEqual([false, false, false, true]);
  expect(reaches('n/', 'other')).toEqual([true, true, true, true]);
});

test('C17, L2: a quiet range skips full blocks, and long keys count as several slots', () => {
  const examined = (prefix: string): number[] => {
    const table = new RecentChangesTable({ ...RECENT_CHANGES_SIZES, changes: 4_096 });
    for (let at = 0; at < 4_096; at++) table.add(putAt(1, `${prefix}${at % 2 ? 'a' : 'z'}${at}`));
    return [0, 1].map(() => {
      const before = table.examined;
      expect([...table.read(prefixRange(utf8(`${prefix}m`)), 0)]).toEqual([]);
      return table.examined - before;
    });
  };
  const [[sorting, searching], [, long]] = [examined(''), examined('p'.repeat(640))];
  expect(sorting).toBeGreaterThan(4_096);
  expect(searching).toBeLessThan(60);
  expect(long).toBe(11 * searching!);
});

test('C17: a cursor is aging once a quarter of the table follows it', () => {
  const table = new RecentChangesTable({ ...SMALL, keyBytes: 1_000_000 });
  const aging = [1, 2, 3, 4].map((index) => (table.add(putAt(index, 'a')), table.isAging(0)));
  expect(aging).toEqual([false, false, false, true]);
  expect([table.quarters, table.isAging(1)]).toEqual([1, false]);
});

test("L2: the recent changes fit their share of a node's memory", () => {
  const { changes, keyBytes, smallBytes, largeBytes } = RECENT_CHANGES_SIZES;
  // Three columns of offsets and lengths, two indexes, a type and a place in its block.
  const slotBytes = 3 * 12 + 2 * 8 + 1 + 2;
  const bytes = changes * slotBytes + keyBytes + smallBytes + largeBytes;
  // A held record has two columns of offsets and lengths, three indexes, a type and a flag.
  const { heldRecords, heldBytes } = RECENT_CHANGES_SIZES;
  const held = heldRecords * (2 * 12 + 3 * 8 + 2) + heldBytes;
  expect(bytes + held).toBeLessThanOrEqual(limits.recentChangesReserveBytes);
});
