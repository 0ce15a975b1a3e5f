import { expect, test } from 'vitest';
import { diagnoseLogClockSkew, diagnoseSlowLeaderClock } from '../../src/health/log-time.ts';
import { NODES, viewOf } from './reports.ts';

const clockMs = Date.parse('2026-03-01T09:00:00Z');
const causeOf = (...aheadMs: readonly number[]) =>
  diagnoseLogClockSkew(
    viewOf(
      Object.fromEntries(
        NODES.map((id, at) => [id, { timeMs: clockMs + (aheadMs[at] ?? 0), rest: { clockMs } }]),
      ),
    ),
  );

test('N1: the log counts as ahead if f+1 nodes say so, by more than the allowed drift', () => {
  expect(causeOf(86_400_000, 86_400_000)?.text).toContain('until 2026-03-02 09:00:00 UTC');
  expect(causeOf(86_400_000)).toBeNull();
  expect(causeOf(10_000, 10_000, 10_000, 10_000)).toBeNull();
});

/** The leader is node1. `aheadMs` has the clock of each node that answers. */
function viewWith(aheadMs: readonly number[], logAheadMs: number, committed = 811) {
  const reports = aheadMs.map(
    (ms, at) =>
      [
        NODES[at]!,
        { committed, timeMs: clockMs + logAheadMs, rest: { clockMs: clockMs + ms } },
      ] as const,
  );
  return viewOf(Object.fromEntries(reports));
}

test("N2: a slow leader is named if it holds the log's time back", () => {
  const idle = (aheadMs: readonly number[], logAheadMs = -60_000) =>
    diagnoseSlowLeaderClock(viewWith(aheadMs, logAheadMs), viewWith(aheadMs, logAheadMs));
  expect(idle([-3_600_000, 0, 0])?.text).toMatch(
    /node1 leads, its clock is behind those of node2 and node3/u,
  );
  expect(idle([-3_600_000, 0, 0], -1_000)).toBeNull();
  expect(idle([0, -3_600_000, 0])).toBeNull();
  expect(idle([0, 9e9, 0])).toBeNull();
  // A quorum corrects the leader, unless new entries show that it does not.
  const all = [-3_600_000, 0, 0, 0];
  expect(idle(all)).toBeNull();
  expect(diagnoseSlowLeaderClock(viewWith(all, -60_000, 812), viewWith(all, -60_000))?.code).toBe(
    'slow-clock',
  );
});
