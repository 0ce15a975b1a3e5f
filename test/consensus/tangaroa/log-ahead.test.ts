/** Changes of voters while the log is a day ahead of the clocks. */
import { expect, test } from 'vitest';
import type { TangaroaState } from '../../../src/consensus/tangaroa/state.ts';
import { ScriptedPeers } from './scripted-peers.ts';
import { makeChange, beginVoterChange, startedCluster } from './reconfiguration.ts';
import {
  idOf,
  makeConfiguration,
  type TangaroaTestCluster,
} from '../../../scripts/lib/cores/cluster.ts';

const NEXT = [5, 6, 7, 8];

function ahead(cluster: TangaroaTestCluster): void {
  cluster.now = { ...cluster.now, wallMs: cluster.now.wallMs + 86_400_000 };
  cluster.propose(1);
  cluster.run(500);
  expect(cluster.node(1).core.status().timeMs).toBeGreaterThan(86_400_000);
  cluster.now = { ...cluster.now, wallMs: cluster.now.wallMs - 86_400_000 };
}

function withStandby(): TangaroaTestCluster {
  const cluster = startedCluster();
  cluster.join(5);
  const change = {
    members: makeConfiguration(5).members,
    standbys: [idOf(5)],
    deadAfterMs: 1_000,
  };
  cluster.change(1, makeChange(cluster.configuration, change));
  cluster.run(1_000);
  ahead(cluster);
  return cluster;
}

test('G7, G9: the voters change', () => {
  const cluster = startedCluster();
  ahead(cluster);
  beginVoterChange(cluster, NEXT);
  cluster.run(3_000);
  expect(cluster.node(5).configuration).toMatchObject({ voters: NEXT.map(idOf), target: null });
});

test('G7, G9: a standby replaces a dead voter', () => {
  const cluster = withStandby();
  cluster.crash(4);
  cluster.run(4_000);
  expect(cluster.node(1).configuration.voters).toEqual(['n1', 'n2', 'n3', 'n5']);
});

test('G7, G9: statements from different moments do not add up', () => {
  const cluster = withStandby();
  for (const deaf of ['n1', 'n2', 'n3']) {
    cluster.passes = ({ from, to }) => !(from === 'n4' && to === deaf);
    cluster.run(11_000);
  }
  expect(cluster.node(1).configuration.voters).toContain('n4');
  expect(cluster.node(1).core.status().dead).toEqual([]);
});

/** n2 has signed Silent about n4, which returned. The leader proposes the exchange `laterMs` after that statement. */
function acceptsExchange(laterMs: number, logAheadMs: number): boolean {
  const p = new ScriptedPeers(2);
  const { state } = p.self.core as unknown as { state: TangaroaState };
  const opening = p.termEntry(1);
  p.appends([opening]);
  const [node, timeMs] = [idOf(4), p.now.wallMs + logAheadMs];
  const signed = state.deps.sign({ kind: 'silent', epoch: state.epoch, node, timeMs });
  state.silent.set(node, new Map([[state.self, { signed, receivedAtMs: p.now.monotonicMs }]]));
  p.tick(laterMs);
  const reason = { type: 'dead', silent: [signed], ready: { signer: 'n5' } };
  const configuration = { ...p.configuration, epoch: 1, first: 'n1' };
  const timestamp = Math.min(p.now.wallMs, timeMs + p.configuration.parameters.clockDriftMs);
  p.appends([
    p.entry(opening, 1, { kind: 'configuration', configuration, reason } as never, timestamp),
  ]);
  return p.status.accepted.index === 3;
}

test.for([0, 10_000])(
  'G9: an own Silent counts for twice the drift, because an honest leader may use it until the last moment; the log was %i ms ahead',
  (logAheadMs) => {
    const accepted = [10_100, 19_900, 20_100].map((ms) => acceptsExchange(ms, logAheadMs));
    expect(accepted).toEqual([true, true, false]);
  },
);
