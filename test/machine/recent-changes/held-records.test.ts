/** C16: tests the records that are held for scans against a plain array. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  RecentChangesTable,
  RECENT_CHANGES_SIZES,
} from '../../../src/machine/recent-changes/table.ts';
import { HeldRecords } from '../../../src/machine/recent-changes/held-records.ts';
import type { RecentChange, ScanInterest } from '../../../src/machine/recent-changes/view.ts';

const SMALL = {
  ...RECENT_CHANGES_SIZES,
  changes: 16,
  blockChanges: 4,
  keyBytes: 64,
  smallBytes: 32,
};

function openRecords(heldBytes: number, heldRecords = 64) {
  const table = new RecentChangesTable({ ...SMALL, largeBytes: 8 });
  const held = new HeldRecords(table, { heldBytes, heldRecords });
  const [all, writtenAt] = [[] as RecentChange[], new Map<number, number>()];
  const put = (index: number, name: number): void => {
    const replacedAt = writtenAt.get(name) === index ? Infinity : (writtenAt.get(name) ?? 1);
    const [key, record] = [Uint8Array.of(name), Uint8Array.of(name, index)];
    const replaced = replacedAt === Infinity ? null : Uint8Array.of(name, replacedAt);
    const change = { index, type: 'put', key, record, replaced, replacedAt } as const;
    writtenAt.set(name, index);
    all.push(change);
    table.add(change);
    held.add(change);
  };
  return { held, table, all, put };
}

function scanOf(client: string, from: number, to: number, moment: number, after = moment) {
  return { client, start: Uint8Array.of(from), end: Uint8Array.of(to), moment, after };
}

function wantedOf(changes: Iterable<RecentChange>, { start, end, moment, after }: ScanInterest) {
  return [...changes]
    .filter(({ key }) => key[0]! >= start[0]! && key[0]! < end![0]!)
    .filter(({ index, replacedAt }) => index > after && replacedAt <= moment)
    .map(({ index, key, replaced }) => ({
      index,
      key: key[0],
      replaced: replaced && [...replaced],
    }));
}

test('C16: what is held for a scan has no gap and the order of the log, whatever other scans ask', async () => {
  const step = fc.record({
    names: fc.array(fc.nat(7), { maxLength: 4 }),
    query: fc.tuple(fc.constantFrom('a', 'b'), fc.nat(3), fc.nat(4), fc.nat(4), fc.nat(6)),
    forgets: fc.nat(9),
  });
  const steps = fc.array(step, { maxLength: 100, size: 'max' });
  await fc.assert(
    fc.property(
      steps,
      fc.constantFrom(2, 16, 9_000),
      fc.constantFrom(3, 3_000),
      (list, bytes, slots) => {
        const { held, all, put } = openRecords(bytes, slots);
        for (const [at, { names, query, forgets }] of list.entries()) {
          const index = at + 2;
          for (const name of names) put(index, name);
          if (forgets === 0) held.forget(({ client }) => client === 'a');
          const [client, from, width, age, lag] = query;
          const moment = Math.max(1, index - (index % 8) - 8 * age);
          const scan = scanOf(client, from, from + 1 + width, moment, Math.max(0, index - 3 * lag));
          const found = held.keep(scan, 0);
          if (found === null) continue;
          const wanted = wantedOf(found, scan);
          // A record that the table had dropped is held as null, which makes the node abstain.
          const right = wantedOf(all, scan).map((change, place) =>
            wanted[place]?.replaced === null ? { ...change, replaced: null } : change,
          );
          expect(wanted).toEqual(right);
        }
      },
    ),
    { numRuns: 300 },
  );
});

test('C16: no rewrites inside or outside its range displace what a scan wants', () => {
  const { held, put } = openRecords(16);
  const scan = scanOf('a', 0, 4, 1);
  put(2, 0);
  held.keep(scan, 0);
  for (let index = 3; index < 200; index++) for (const name of [1, 4 + index]) put(index, name);
  expect(wantedOf(held.keep(scan, 0)!, scan)).toEqual([
    { index: 2, key: 0, replaced: [0, 1] },
    { index: 3, key: 1, replaced: [1, 1] },
  ]);
});

test("C16: the scans of one client do not end another's", () => {
  const { held, put } = openRecords(9_000, 3_000);
  const scan = scanOf('a', 0, 4, 1);
  held.keep(scan, 0);
  for (let index = 2; index < 200; index++) {
    put(index, 1);
    held.keep(scanOf('b', 0, 9, index), 0);
  }
  expect(wantedOf(held.keep(scan, 0)!, scan)).toHaveLength(1);
});

test('C16: the oldest records give way, and a scan that has fetched them goes on', () => {
  const { held, put } = openRecords(9_000, 2);
  held.keep(scanOf('a', 0, 9, 1), 0);
  for (const name of [2, 3, 4]) put(name, name);
  expect(held.keep(scanOf('a', 0, 9, 1), 0)).toBeNull();
  const later = scanOf('a', 0, 9, 1, 2);
  expect(wantedOf(held.keep(later, 0)!, later).map(({ key }) => key)).toEqual([3, 4]);
});

test('L2: a new scan is charged for what it copies, and a reader for the copies that it skips', () => {
  const { held, table, put } = openRecords(9_000);
  const first = scanOf('a', 0, 9, 1);
  held.keep(first, 0);
  for (const name of [2, 3, 4]) put(name, name);
  const costOf = (scan: ScanInterest) => {
    const before = table.examined;
    expect([...held.keep(scan, 0)!]).toHaveLength(3);
    return table.examined - before;
  };
  const alone = costOf(first);
  expect(costOf(scanOf('b', 0, 9, 1))).toBeGreaterThan(2 * alone);
  expect(costOf(first)).toBe(alone + 3);
});

test('L2: the memory returns with the last scan', () => {
  const { held, put } = openRecords(9_000);
  held.keep(scanOf('b', 0, 4, 1), 0);
  put(2, 0);
  const [{ key }] = [...held.keep(scanOf('a', 0, 4, 1), 0)!] as [RecentChange];
  held.forget(({ client }) => client === 'a');
  expect(key.buffer.byteLength).toBe(9_000);
  held.forget(({ client }) => client === 'b');
  expect(key.buffer.byteLength).toBe(0);
});
