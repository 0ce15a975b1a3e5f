import { expect, test } from 'vitest';
import { progressOfJoiningNodes } from '../../../src/client/admin/joining.ts';
import { CONFIGURATION, NODES, viewOf } from '../../monitoring/health/reports.ts';

const OLD = 2 ** 32;

test.for([
  { truncated: 0, applied: 0, percent: 0 },
  { truncated: 0, applied: 5_000, percent: 50 },
  { truncated: OLD, applied: 0, percent: 0 },
  { truncated: OLD, applied: OLD, percent: 0 },
  { truncated: OLD, applied: OLD + 2_500, percent: 25 },
  { truncated: OLD, applied: OLD + 10_001, percent: 100 },
])(
  'G7: a node at $applied has $percent % of the 10,000 entries above $truncated',
  ({ truncated, applied, percent }) => {
    const snapshots = { logFrom: truncated + 1, stable: null, fetching: null };
    const voter = { committed: truncated + 10_000, rest: { snapshots } };
    const view = viewOf({
      node1: voter,
      node2: voter,
      node3: voter,
      node4: { committed: applied },
    });
    const configuration = { ...CONFIGURATION, voters: NODES.slice(0, 3), target: NODES };
    expect(progressOfJoiningNodes({ ...view, configuration })).toMatchObject([
      { node: 'node4', caughtUp: percent },
    ]);
  },
);
