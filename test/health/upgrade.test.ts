import { expect, test } from 'vitest';
import { describeUpgradeDeadlines } from '../../src/health/upgrade.ts';
import { NODES, viewOf } from './reports.ts';

const clockMs = Date.parse('2026-03-01T09:00:00Z');

/** Each node reports so many minutes until the deadline of node4, or no deadline. */
function warningsFor(minutes: readonly (number | null)[], missing = {}): string {
  const reports = minutes.map((left, at) => {
    const upgrade =
      left === null ? null : { outdated: ['node4'], deadlineMs: clockMs + left * 60_000 };
    return [NODES[at] as string, { missing, rest: { clockMs, upgrade } }] as const;
  });
  return describeUpgradeDeadlines(viewOf(Object.fromEntries(reports))).join('\n');
}

test.for([0, 40, 1e6, null])(
  'A9: one node that reports %s minutes does not move the deadline',
  (lie) => {
    expect(warningsFor([lie, 40, 40, null])).toBe(
      'node4 runs a release before 0.6.0: upgrade it by 2026-03-01 09:40:00 UTC (in 40 min). After that, the first write stops it until it is upgraded',
    );
  },
);

test('A9: there is no deadline if only one node reports it, or none answers', () => {
  expect([warningsFor([40, null, null, null]), warningsFor([])]).toEqual(['', '']);
});

test('A9: after the deadline, the next write stops the node', () => {
  expect(warningsFor([0, 0, 0, null])).toContain('upgrade it now. The next write stops it');
});

test('A9: the release of a node that its peers do not reach is unknown', () => {
  const missing = { node4: { forMs: 60_000, reason: null } };
  expect(warningsFor([40, 40, 40, null], missing)).toContain(
    'if node4 runs a release before 0.6.0, upgrade it by',
  );
});
