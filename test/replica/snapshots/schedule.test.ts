/** K1, B1: the committed log alone decides after which entries snapshots are due. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import { SnapshotSchedule } from '../../../src/replica/snapshots/schedule.ts';

const SIZES = { spacingBytesMin: 100, spacingOfState: 2, partBytesMin: 1, partBytesMax: 1 };

const checkpointsOf = (index: number) => [{ statement: { index } }];

/** A log whose first entry is the genesis. */
class Log {
  readonly entries: Entry[] = [];
  timeMs = 0;

  constructor(length = 1) {
    while (this.entries.length < length) this.add(10);
  }

  /** `checkpointed` makes it the checkpoint entry of the snapshot at that index. */
  add(bytes: number, checkpointed?: number): Entry {
    const content =
      checkpointed === undefined
        ? { kind: 'batch' }
        : { kind: 'checkpoint', checkpoints: checkpointsOf(checkpointed) };
    const header = { index: this.entries.length + 1, timestamp: this.timeMs };
    const entry = { header, content, payload: { length: bytes } } as unknown as Entry;
    this.entries.push(entry);
    return entry;
  }

  /** The schedule of a node that starts now, and whose log names the snapshot at `named`. */
  start(named: number | null = null, stateBytes = 0, ownAt?: number): SnapshotSchedule {
    return new SnapshotSchedule({
      sizes: SIZES,
      epochs: { beginningOf: () => this.entries[0] } as never,
      store: {
        base: named && { checkpoints: checkpointsOf(named) },
        readCommitted: async (from: number, to: { index: number }) =>
          this.entries.slice(from - 1, Math.min(to.index, from + 2)),
      } as never,
      onLogUnreadable: (error) => expect.unreachable(String(error)),
      ownFrom: (index) =>
        ({ position: { index: ownAt ?? index }, manifest: { bytes: stateBytes } }) as never,
      stateBytes: () => stateBytes,
    });
  }

  /** Adds entries of 10 bytes, and returns for each node the indexes at which a snapshot is due for this cause. */
  async grow(count: number, nodes: readonly SnapshotSchedule[], cause = 'mark') {
    const due = nodes.map((): number[] => []);
    for (let i = 0; i < count; i++) {
      const entry = this.add(10);
      for (const [at, node] of nodes.entries())
        if (node.applied(entry, cause === 'backup')?.cause === cause)
          due[at]?.push(entry.header.index);
      await settled();
    }
    return due;
  }
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('K1: snapshots are due at doubling marks, from twice the size of the state on', async () => {
  const log = new Log();
  expect(await log.grow(90, [log.start(), log.start(null, 150)])).toEqual([
    [11, 21, 41, 81],
    [41, 81],
  ]);
});

test('K1: a node that lacks the origin skips only the later marks below the size of its next snapshot', async () => {
  const log = new Log();
  expect(await log.grow(170, [log.start(null, 500), log.start(null, 500, 21)])).toEqual([
    [161],
    [11, 21, 81, 161],
  ]);
});

test('K1: the marks count from the newest snapshot that has a checkpoint entry, also if it was not due here', async () => {
  const log = new Log();
  const node = log.start();
  await log.grow(12, [node]);
  node.applied(log.add(10, 11), false);
  expect(await log.grow(8, [node])).toEqual([[21]]);
  for (const checkpointed of [18, 11]) node.applied(log.add(10, checkpointed), false);
  expect(await log.grow(15, [node])).toEqual([[28, 38]]);
});

test('K1: a node that has restarted finds the same marks as one that has not, whatever the leader ordered', async () => {
  const step = fc.tuple(fc.integer({ min: 1, max: 60 }), fc.option(fc.nat(20), { freq: 2 }));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), fc.nat(), async (steps, pick) => {
      const log = new Log();
      const running = log.start();
      const nameable: (number | null)[] = [null];
      for (const [bytes, back] of steps) {
        const checkpointed = back === null ? undefined : Math.max(1, log.entries.length - back);
        if (checkpointed !== undefined) nameable.push(checkpointed);
        running.applied(log.add(bytes, checkpointed), false);
      }
      const nodes = [running, log.start(nameable[pick % nameable.length])];
      await log.grow(1, nodes);
      const [one, other] = await log.grow(60, nodes);
      expect(other).toEqual(one);
    }),
    { numRuns: 40 },
  );
});

test('K1: nodes whose origins differ share no mark, but an aligned index once their logs are overdue', async () => {
  const dueFor = (cause: string) => {
    const log = new Log(1_000);
    return log.grow(200, [log.start(997), log.start(990), log.start(923)], cause);
  };
  const shared = ([first = [], ...others]: number[][]) =>
    first.filter((index) => others.every((each) => each.includes(index)));
  expect(shared(await dueFor('mark'))).toEqual([]);
  expect(shared(await dueFor('aligned'))).toEqual([1_152]);
});

test('B1: the 1st, 2nd, 4th and 8th order cause snapshots, and a checkpoint entry or a pause starts the count again', async () => {
  const log = new Log();
  const node = log.start();
  expect(await log.grow(9, [node], 'backup')).toEqual([[2, 3, 5, 9]]);
  node.applied(log.add(10, 9), false);
  expect(await log.grow(3, [node], 'backup')).toEqual([[12, 13]]);
  log.timeMs += 60_000;
  expect(await log.grow(3, [node], 'backup')).toEqual([[15, 16]]);
});
