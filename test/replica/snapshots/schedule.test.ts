import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { isSnapshotDue } from '../../../src/replica/snapshots/snapshot-builder.ts';

/** The indexes after which a node makes a snapshot, for a state and entries of these sizes. */
function dueIn(from: number, to: number, entryBytes: number, stateBytes: number): number[] {
  const due: number[] = [];
  let entries = 0;
  for (let index = from; index <= to; index++) {
    entries++;
    if (!isSnapshotDue(index, { entries, bytes: entries * entryBytes, stateBytes })) continue;
    due.push(index);
    entries = 0;
  }
  return due;
}

describe('K1: a snapshot is due', () => {
  test('once the log has grown by twice the size of the state, and again before it is four times that', () => {
    const sizes = fc.record({
      entryBytes: fc.integer({ min: 20_000, max: 2_000_000 }),
      stateBytes: fc.integer({ min: 0, max: 200_000_000 }),
    });
    fc.assert(
      fc.property(sizes, ({ entryBytes, stateBytes }) => {
        const price = Math.max(2 * stateBytes, limits.snapshotSpacingBytesMin);
        const to = Math.ceil((8 * price) / entryBytes);
        const due = dueIn(1, to, entryBytes, stateBytes);
        expect(due.length).toBeGreaterThan(1);
        const gaps = due.slice(1).map((index, i) => (index - (due[i] as number)) * entryBytes);
        for (const gap of gaps) {
          expect(gap).toBeGreaterThanOrEqual(price);
          expect(gap).toBeLessThan(4 * price);
        }
      }),
      { numRuns: 40, seed: 1 },
    );
  });

  test('at indexes that nodes have in common even if they disagree about the size of the log', () => {
    const [one, other] = [dueIn(1, 20_000, 50_000, 0), dueIn(700, 20_000, 20_000, 0)];
    expect(one.length).toBeGreaterThan(other.length);
    expect(other.length).toBeGreaterThan(3);
    for (const index of other) expect(one).toContain(index);
  });
});
