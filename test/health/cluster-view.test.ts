import { expect, test } from 'vitest';
import {
  confirmedCommitIndex,
  describeBrokenLinks,
  nodeHealth,
  confirmedLeaderAndTerm,
  remainingFaultTolerance,
} from '../../src/health/cluster-view.ts';
import { findDivergedNodes } from '../../src/health/divergence.ts';
import { diagnoseRefusals } from '../../src/health/refused.ts';
import { CONFIGURATION, viewOf, NODES, type ReportOverrides } from './reports.ts';

const [, node2, node3, node4] = NODES as [
  (typeof NODES)[0],
  (typeof NODES)[0],
  (typeof NODES)[0],
  (typeof NODES)[0],
];
const GONE = { forMs: 9_000 };

test("one node's report is enough to derive the state of the others, and how many more faults are tolerated", () => {
  const whole = viewOf({ node1: {} });
  expect(NODES.map((id) => nodeHealth(whole, id).state)).toEqual(['up', 'up', 'up', 'up']);
  expect(remainingFaultTolerance(whole)).toEqual({
    voters: 4,
    quorum: 3,
    healthy: 4,
    mayStop: 1,
    mayLie: 1,
  });
  const less = viewOf({ node1: { missing: { node3: GONE, node4: GONE } } });
  expect(nodeHealth(less, node3)).toEqual({
    state: 'silent',
    fault: 'has been unreachable from node1 for 9 s',
  });
  expect(remainingFaultTolerance(less)).toMatchObject({ healthy: 2, mayStop: -1, mayLie: 0 });
});

test('a node whose link broke a moment ago does not count as silent yet', () => {
  const known = viewOf({ node1: { missing: { node4: { forMs: 1_000 } } } });
  expect(nodeHealth(known, node4)).toEqual({ state: 'up', fault: null });
});

test('a convicted node counts as a fault of the cluster, though it still runs', () => {
  const evidence = [{ id: '7f3a'.padEnd(64, '0'), culprit: 'node2' }];
  const known = viewOf({ node1: { evidence } });
  expect(nodeHealth(known, node2)).toEqual({ state: 'faulty', fault: 'is convicted (7f3a)' });
  expect(remainingFaultTolerance(known)).toMatchObject({ healthy: 3, mayStop: 0, mayLie: 0 });
});

test('a node that holds evidence against its own key says so', () => {
  const evidence = [{ id: '7f3a'.padEnd(64, '0'), culprit: 'node1' }];
  expect(nodeHealth(viewOf({ node1: { evidence } }), NODES[0]!).state).toBe('faulty');
  expect(nodeHealth(viewOf({ node1: { evidence }, node2: {} }), NODES[0]!).state).toBe('up');
});

test('a node counts as dead if a quorum says so', () => {
  const known = viewOf({ node1: { dead: ['node4'], missing: { node4: GONE } } });
  const dying = { ...known, configuration: { ...CONFIGURATION, deadAfterMs: 120_000 } };
  expect(nodeHealth(dying, node4)).toEqual({
    state: 'faulty',
    fault: 'is dead: it has been silent for 2 min',
  });
});

test("G9: a node that responds again does not count as dead, even while the quorum's statements are fresh", () => {
  const known = viewOf({ node1: { dead: ['node4'] }, node2: { dead: ['node4'] } });
  const dying = { ...known, configuration: { ...CONFIGURATION, deadAfterMs: 120_000 } };
  expect(nodeHealth(dying, node4)).toEqual({ state: 'up', fault: null });
});

test('a node that does not answer this client counts as up if other nodes receive its messages', () => {
  const known = viewOf({ node1: {}, node2: {} }, { node3: 'connect ECONNREFUSED 10.0.0.3:7101' });
  expect(nodeHealth(known, node3)).toEqual({
    state: 'up',
    fault: 'does not answer this client (connection refused), though other nodes reach it',
  });
});

test('a leader counts as gone only if several nodes lost it: a single one may have lost its link', () => {
  const cutOff: ReportOverrides = { missing: { node1: GONE } };
  expect(confirmedLeaderAndTerm(viewOf({ node2: cutOff })).leader).toBe('node1');
  expect(confirmedLeaderAndTerm(viewOf({ node2: cutOff, node3: cutOff })).leader).toBeNull();
  expect(
    confirmedLeaderAndTerm(viewOf({ node2: cutOff }, { node1: 'silent for 3 s' })).leader,
  ).toBeNull();
});

test('the leader is the one that f+1 nodes name in their newest term', () => {
  const leaderOf = (...said: readonly ReportOverrides[]): string | null =>
    confirmedLeaderAndTerm(
      viewOf(Object.fromEntries(NODES.map((id, at) => [id, said[at] ?? null]))),
    ).leader;
  const newer = { term: 6, leader: null };
  expect(leaderOf({}, {}, {}, newer)).toBe('node1');
  expect(leaderOf({}, {}, newer, newer)).toBeNull();
  const elected = { term: 6, leader: 'node2' };
  expect(leaderOf({}, elected, elected)).toBe('node2');
  const liar = { leader: 'node2' };
  expect(leaderOf(liar, {}, {}, {})).toBe('node1');
  expect(leaderOf(liar)).toBe('node2');
});

test('what nodes say of a leader, or of a dead node, counts in one epoch only', () => {
  // node1 is behind: in the last epoch, node3 led the same term, and node2 was dead.
  const behind: ReportOverrides = {
    epoch: 1,
    term: 9,
    leader: 'node3',
    dead: ['node2'],
    missing: { node2: GONE },
  };
  const present: ReportOverrides = { epoch: 2, term: 9, leader: 'node2' };
  const liar: ReportOverrides = { ...behind, epoch: 2 };
  const view = viewOf({ node1: behind, node2: null, node3: present, node4: liar });
  expect(confirmedLeaderAndTerm(view)).toMatchObject({ epoch: 2, term: 9, leader: null });
  const dying = { ...view, configuration: { ...CONFIGURATION, deadAfterMs: 1_000 } };
  expect(nodeHealth(dying, node2).state).toBe('silent');
});

test('a faulty voter and a faulty learner do not add up to f+1 reports', () => {
  const lie: ReportOverrides = { term: 9, leader: 'node3', committed: 10 ** 9 };
  const view = viewOf({ node1: {}, node2: {}, node3: {}, node4: lie, node5: lie });
  expect(confirmedLeaderAndTerm(view)).toMatchObject({ term: 5, leader: 'node1' });
  expect(confirmedCommitIndex(view)).toBe(811);
});

test('different states count as a divergence only at the same index', () => {
  const other = { rest: { stateDigest: 'ff' } };
  expect(findDivergedNodes(viewOf({ node1: {}, node2: other, node3: {}, node4: other }))).toEqual(
    NODES,
  );
  expect(findDivergedNodes(viewOf({ node1: {}, node2: { ...other, committed: 9 } }))).toEqual([]);
});

test('a broken link between two nodes is named if both report it, or if only one of them answers', () => {
  const one: ReportOverrides = { missing: { node3: GONE } };
  const three: ReportOverrides = { missing: { node1: GONE } };
  const cut = ['node1 and node3 cannot reach each other'];
  expect(describeBrokenLinks(viewOf({ node1: one, node2: {}, node3: three, node4: {} }))).toEqual(
    cut,
  );
  expect(describeBrokenLinks(viewOf({ node1: one, node2: {}, node3: {}, node4: {} }))).toEqual([]);
  const unanswered = { node3: 'silent for 3 s' };
  expect(describeBrokenLinks(viewOf({ node1: one, node2: {}, node4: {} }, unanswered))).toEqual(
    cut,
  );
  const stopped = viewOf({ node1: one, node2: one, node4: one }, unanswered);
  expect(describeBrokenLinks(stopped)).toEqual([]);
});

test("a refused request is explained by the client's role, or else by the last refusal, preferably of this client", () => {
  const [reader, writer, admin] = CONFIGURATION.clients;
  const refusal = { code: 'overloaded', count: 3, detail: 'send it again in a while' };
  const refused = [
    { ...refusal, client: writer!.id, agoMs: 4_000 },
    {
      ...refusal,
      code: 'too-large',
      count: 1,
      client: admin!.id,
      agoMs: 1_000,
      detail: 'too large',
    },
  ];
  const known = viewOf({ node1: {}, node2: { rest: { refused } }, node3: { rest: { refused } } });
  expect(diagnoseRefusals(known, reader!)?.code).toBe('forbidden');
  expect(diagnoseRefusals(known, writer!)?.text).toBe(
    'node2 refused a request of writer 4 s ago (overloaded): send it again in a while, the last of 3 such refusals',
  );
  expect(diagnoseRefusals(known, admin!)?.text).toBe(
    'node2 refused a request of admin 1 s ago (too-large): too large',
  );
  expect(diagnoseRefusals(viewOf({ node1: {} }), writer!)).toBeNull();
});

test('L2: a limit on connections is named to every key that asks', () => {
  const [reader, writer] = CONFIGURATION.clients;
  const code = 'too-many-connections';
  const rest = { refused: [{ code, count: 1, client: reader!.id, detail: 'full', agoMs: 1_000 }] };
  const view = viewOf({ node1: { rest }, node2: { rest } });
  const text = 'node1 refused a connection of reader 1 s ago (too-many-connections): full';
  expect(diagnoseRefusals(view, writer!)).toMatchObject({ code, text });
  expect(diagnoseRefusals(view, reader!)?.text).toContain(text);
});

test('a refusal by the machine is explained by the role, or by the limits', () => {
  const limits = [{ prefix: 'acme/', bytes: 1_024 }];
  const writer = CONFIGURATION.clients[1]!;
  const refusedAs = (code: string): string | undefined => {
    const refused = [{ code, count: 1, client: writer.id, detail: 'no', agoMs: 1_000 }];
    const view = viewOf({ node1: { rest: { refused } } });
    const limited = { ...view, configuration: { ...CONFIGURATION, limits } };
    return diagnoseRefusals(limited, writer)?.text;
  };
  const text = 'node1 refused a request of writer 1 s ago';
  expect(refusedAs('no-space')).toBe(`${text} (no-space): no; acme/ uses 0.0 of 1 KiB`);
  expect(refusedAs('forbidden')).toBe(`${text} (forbidden): no; writer has the role writer`);
});

test('Q2: a refusal is explained by the full prefix, and with a history by the need to compact it', () => {
  const limits = [{ prefix: 'acme/', bytes: 1_048_576 }];
  const space = [{ prefix: 'acme/', used: 1_048_000 }];
  const reports = viewOf({ node1: { rest: { space } }, node2: { rest: { space } } });
  const view = { ...reports, configuration: { ...CONFIGURATION, limits } };
  const writer = CONFIGURATION.clients[1]!;
  const wayOut = ', or: tangaroa change set --limit acme/=2MiB';
  expect(diagnoseRefusals(view, writer)?.text).toContain(
    `/ is full: 1.0 of 1 MiB. Delete keys there${wayOut}`,
  );
  expect(diagnoseRefusals(view, writer, true)?.text).toContain(
    `Delete keys there and compact${wayOut}`,
  );
  // If the limit is far below the usage, doubling it would not be enough.
  const low = [{ prefix: 'acme/', bytes: 65_536 }];
  const lowered = { ...view, configuration: { ...CONFIGURATION, limits: low } };
  expect(diagnoseRefusals(lowered, writer)?.text).toContain(
    'tangaroa change set --limit acme/=2MiB',
  );
});
