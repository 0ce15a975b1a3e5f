import { expect, test } from 'vitest';
import { findLeaderPeriods } from '../../../src/monitoring/dashboard/leader-periods.ts';
import type { NumberedClusterEvent } from '../../../src/health/events.ts';

test('for the time when the node was down, no leader and no failure is shown', () => {
  const event = (
    number: number,
    timeMs: number,
    detail: NumberedClusterEvent['detail'],
  ): NumberedClusterEvent => {
    const type = 'cause' in detail ? 'writes' : 'leader';
    return { number, timeMs, type, text: '', detail };
  };
  const [first, second] = [
    { term: 1, leader: 'n1' },
    { term: 2, leader: 'n2' },
  ] as const;
  const events = [
    event(1, 1_000, first),
    event(2, 3_000, { cause: 'no-quorum' }),
    event(1, 9_000, second),
  ];
  const samples = [2_000, 3_000, 4_000, 10_000].map((timeMs) => {
    return { timeMs, commandsPerSecond: 0, medianMs: null, slowMs: null };
  });
  expect(findLeaderPeriods({ samples, events }, { fromMs: 0, toMs: 10_000 })).toEqual([
    { ...first, serves: true, fromMs: 1_000, toMs: 3_000 },
    { ...first, serves: false, fromMs: 3_000, toMs: 4_000 },
    { ...second, serves: true, fromMs: 9_000, toMs: 10_000 },
  ]);
});
