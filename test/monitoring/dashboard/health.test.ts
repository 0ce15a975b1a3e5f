import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import {
  describeHealth,
  describeVoters,
  healthHeadline,
} from '../../../src/monitoring/dashboard/health.ts';
import { buildOverview, type ClusterOverview } from '../../../src/health/overview.ts';
import { CONTRADICTION, viewOf, type ReportOverrides } from '../../health/reports.ts';

/** The overview that node1 builds from its own report. */
function overviewOf(overrides: ReportOverrides = {}): ClusterOverview {
  const view = viewOf({ node1: overrides });
  const report = view.reports.get('node1' as NodeId)!;
  return buildOverview(report, view, view, { cluster: 'dev', protocol: 'tangaroa' });
}

const HEALTHY = overviewOf();
const OUTAGE = { forMs: 9_000 };
const EVIDENCE = [{ ...CONTRADICTION, culprit: 'node3' }];

const withSpace = (prefix: string, used: number): ClusterOverview => ({
  ...HEALTHY,
  space: [{ prefix, used, bytes: 1_000 }],
});

test.for<readonly [string, ClusterOverview]>([
  ['All is well', HEALTHY],
  [
    'Writes are failing, as node1 sees it: no quorum. Bring back one of node2 and node3',
    overviewOf({ missing: { node2: OUTAGE, node3: OUTAGE } }),
  ],
  [
    'Writes are failing, as node1 sees it: too few voters sign. To see why, run “tangaroa why”',
    overviewOf({ accepted: 812 }),
  ],
  [
    'Writes are failing, as node1 sees it: no leader is elected. If this lasts, run “tangaroa why”',
    overviewOf({ leader: null }),
  ],
  ['Available, but node3 signed contradictions', overviewOf({ evidence: EVIDENCE })],
  ['Available, but acme/ is nearly full', withSpace('acme/', 900)],
  ['Available, but the cluster is nearly full', withSpace('', 900)],
  ['node1 does not reach node2', overviewOf({ leader: 'node2', missing: { node2: OUTAGE } })],
  ['node1 knows no leader yet', { ...HEALTHY, leader: null }],
  [
    'Available, but the nodes’ states differ',
    overviewOf({ rest: { diverged: [{ node: 'node2', index: 800 }] } }),
  ],
  [
    'Available, but values do not expire',
    { ...HEALTHY, logAhead: { aheadMs: 3_600_000, untilMs: 7_200_000, text: '' } },
  ],
  ['Degraded: 3 of 4 voters', overviewOf({ missing: { node4: OUTAGE } })],
  ['node1 is not ready', overviewOf({ rest: { state: 'stopping' } })],
  [
    'Available, but no voter may fail',
    { ...HEALTHY, reserve: { voters: 2, quorum: 2, healthy: 2, mayStop: 0, mayLie: 0 } },
  ],
])('the headline says: %s', ([headline, overview]) => {
  expect(healthHeadline(overview)).toBe(headline);
});

test('the headline warns once 80 % of a space limit is used', () => {
  expect(healthHeadline(withSpace('acme/', 799))).toBe('All is well');
  expect(healthHeadline(withSpace('acme/', 800))).toBe('Available, but acme/ is nearly full');
});

test('the headline accuses only a member that is faulty, and only if there is evidence against it', () => {
  const convicted = overviewOf({ evidence: EVIDENCE });
  const degraded = 'Degraded: 3 of 4 voters';
  expect(healthHeadline({ ...convicted, evidence: [] })).toBe(degraded);
  expect(healthHeadline({ ...convicted, members: HEALTHY.members })).toBe(degraded);
});

test.for([
  [4, 4, 1, 'One voter may fail, or lie'],
  [7, 7, 2, '2 voters may fail, or lie'],
  [7, 6, 1, 'One more voter may fail, or lie'],
  [2, 2, 0, 'No voter may fail'],
  [4, 3, 0, 'No other voter may fail'],
] as const)(
  'of %i voters, %i are healthy, and %i may stop: %s',
  ([voters, healthy, mayStop, text]) => {
    const reserve = { voters, healthy, quorum: healthy - mayStop, mayStop, mayLie: mayStop };
    expect(describeHealth({ ...HEALTHY, reserve })).toContain(text);
  },
);

test('while writes fail, the page does not claim that enough voters work, or that one may fail', () => {
  const stalled = overviewOf({ accepted: 812 });
  expect(describeVoters(stalled)).toBe('3 of 4 voters must work together, but do not');
  expect(describeHealth(stalled)).not.toContain('may fail');
  expect(describeVoters(HEALTHY)).toBe('4 of 4 voters work, 3 are needed');
  const short = overviewOf({ missing: { node2: OUTAGE, node3: OUTAGE } });
  expect(describeVoters(short)).toBe('2 of 4 voters work, 3 are needed');
});
