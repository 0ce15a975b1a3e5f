/** S1, G9: the timers of a core do not count the pauses of its own process. */
import { expect, test } from 'vitest';
import { DEFAULT_PARAMETERS } from '../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { RunningClock } from '../../src/replica/running-clock.ts';

const PEER = 'n2' as NodeId;

/** For each tick, with the time at which the peer was last heard: for how long the core finds the peer silent. */
function silences(...ticks: readonly (readonly [atMs: number, heardMs: number])[]): number[] {
  const clock = new RunningClock(DEFAULT_PARAMETERS);
  return ticks.map(([monotonicMs, lastHeardMs]) => {
    const heardMs = clock.convert(new Map([[PEER, { lastHeardMs }]])).get(PEER)?.lastHeardMs ?? 0;
    return Math.max(0, clock.read({ monotonicMs, wallMs: 0 }).monotonicMs - heardMs);
  });
}

test('S1: a pause counts as half a heartbeat interval, and the wall clock is left alone', () => {
  const clock = new RunningClock(DEFAULT_PARAMETERS);
  const read = [1_000, 1_025, 9_000, 9_025].map((ms) =>
    clock.read({ monotonicMs: ms, wallMs: ms }),
  );
  expect(read.map(({ monotonicMs }) => monotonicMs)).toEqual([1_000, 1_025, 1_075, 1_100]);
  expect(read.at(-1)?.wallMs).toBe(9_025);
});

test('G9: the silence of a peer grows while the node runs, but not while it pauses', () => {
  expect(silences([1_000, 100], [1_025, 100], [9_000, 100])).toEqual([900, 925, 975]);
  expect(silences([1_000, 990], [9_000, 1_010], [9_025, 1_010])).toEqual([10, 0, 25]);
});

test('L2: work that is charged to nobody is no pause, but never makes the clock run fast', () => {
  const clock = new RunningClock(DEFAULT_PARAMETERS);
  const read = (ms: number, workedMs: number): number => {
    clock.worked(workedMs);
    return clock.read({ monotonicMs: ms, wallMs: 0 }).monotonicMs;
  };
  const times = [read(0, 0), read(300, 300), read(310, 300), read(5_000, 0), read(9_000, 100)];
  expect(times).toEqual([0, 300, 310, 360, 510]);
});
