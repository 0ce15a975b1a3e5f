import { expect, test } from 'vitest';
import { isTargetReady, progressOfJoiningNodes } from '../../../src/client/admin/joining.ts';
import { CONFIGURATION, NODES, viewOf } from '../../health/reports.ts';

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

/** The fourth node joins. The first one leads. */
function withWrongClocks(wrong: readonly string[]) {
  const reports = NODES.map(
    (id) => [id, { rest: { clockMs: wrong.includes(id) ? 61_000 : 1_000 } }] as const,
  );
  const configuration = { ...CONFIGURATION, voters: NODES.slice(0, 3), target: NODES };
  return { ...viewOf(Object.fromEntries(reports)), configuration };
}

test.each(NODES)(
  'G7: a false time of %s blames only that node, and delays the change only if it joins',
  (id) => {
    const view = withWrongClocks([id]);
    const progress = progressOfJoiningNodes(view);
    expect(progress.filter(({ lacks }) => lacks !== null)).toMatchObject([
      { node: id, lacks: "its clock differs from the voters' by 60 s" },
    ]);
    expect(isTargetReady(view, progress)).toBe(id !== 'node4');
  },
);

test('G7: the new voters are not ready without a quorum', () => {
  const silent = NODES.slice(0, 2).map((node) => ({ node, caughtUp: null, lacks: 'silent' }));
  expect(isTargetReady(withWrongClocks([]), silent)).toBe(false);
});
