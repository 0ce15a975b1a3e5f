/**
 * Tests the scenarios of figures 7 and 8 in the extended paper. Indexes are higher by one here, because entry 1 is the
 * genesis.
 */
import { describe, expect, test } from 'vitest';
import type { Term } from '../../../src/consensus/model/ids.ts';
import { idOf } from '../../../scripts/lib/cores/cores.ts';
import { RaftTestCluster, onlyBetween, termsOf } from './cluster.ts';
import { entriesOf, positionAt } from './entries.ts';

function clusterWith(
  logs: readonly (readonly number[])[],
  terms: readonly number[],
): RaftTestCluster {
  const cluster = new RaftTestCluster(logs.length);
  for (const [i, log] of logs.entries()) {
    const { disk } = cluster.node(i + 1);
    for (const entry of entriesOf(2, log)) disk.entries.set(entry.hash, entry);
    disk.vote = { term: terms[i] as Term, votedFor: null, committed: positionAt(1, 0) };
    cluster.restart(i + 1);
  }
  return cluster;
}

describe('figure 7: when the leader at the top comes to power, any of (a–f) could occur in follower logs', () => {
  const LEADER = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
  const FOLLOWERS = {
    a: [1, 1, 1, 4, 4, 5, 5, 6, 6],
    b: [1, 1, 1, 4],
    c: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
    d: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
    e: [1, 1, 1, 4, 4, 4, 4],
    f: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
  };
  const logs = [LEADER, ...Object.values(FOLLOWERS)];
  const elected = (): RaftTestCluster => {
    const cluster = clusterWith(logs, [7, 7, 7, 7, 7, 7, 7]);
    cluster.promote(1);
    return cluster;
  };

  test('it is elected in term 8 by the nodes whose logs are not ahead: a, b, e and f', () => {
    const cluster = elected();
    expect(cluster.node(1).core.status()).toMatchObject({ role: 'leader', term: 8 });
    const voters = cluster.nodes.filter(({ disk }) => disk.vote?.votedFor === idOf(1));
    expect(voters.map(({ id }) => id)).toEqual([1, 2, 3, 6, 7].map(idOf));
  });

  test('every log becomes the same as its own, and is committed with the first entry of term 8', () => {
    const cluster = elected();
    cluster.run(200);
    for (const node of cluster.nodes) {
      expect(termsOf(node)).toEqual([...LEADER, 8]);
      expect(cluster.chainOf(node).map(({ header }) => header.term)).toEqual([0, ...LEADER, 8]);
      expect(node.core.status().committed).toEqual(positionAt(12, 8));
    }
  });

  test.each(Object.keys(FOLLOWERS).map((name, i) => [name, i + 2] as const))(
    'section 5.3: follower (%s) rejects its entries at most once',
    (_, number) => {
      const cluster = elected();
      cluster.run(200);
      const refusals = cluster
        .sentBy(number, 'append-entries-response')
        .filter(({ matched }) => matched === null);
      expect(refusals.length).toBeLessThanOrEqual(1);
    },
  );
});

describe('figure 8: a leader cannot determine commitment using log entries from older terms', () => {
  /** (b): S1 has replicated an entry of term 2 to S2, and only S5 has an entry of term 3. */
  const atB = (): RaftTestCluster =>
    clusterWith([[1, 2], [1, 2], [1], [1], [1, 3]], [2, 2, 3, 3, 3]);

  /** (c): S1 is elected in term 4, and replicates its entry of term 2 to S3. */
  function atC(): RaftTestCluster {
    const cluster = atB();
    const isAmong = onlyBetween(1, 2, 3);
    cluster.passes = (sent) => isAmong(sent) && sent.message.kind !== 'append-entries';
    const { core } = cluster.promote(1);
    expect(core.status().term).toBe(4);
    cluster.tell(3, 1, {
      kind: 'append-entries',
      term: 4 as Term,
      previous: positionAt(2, 1),
      previousTerm: 1 as Term,
      entries: entriesOf(3, [2], 1),
      committed: core.state.commitIndex,
    });
    cluster.settle();
    cluster.tell(1, 2, {
      kind: 'append-entries-response',
      term: 4 as Term,
      matched: positionAt(3, 2),
      hint: null,
    });
    return cluster;
  }

  test('(c): an entry of term 2 on a majority of the servers is not committed', () => {
    const cluster = atC();
    expect([1, 2, 3].map((i) => termsOf(cluster.node(i)))).toEqual([
      [1, 2, 4],
      [1, 2],
      [1, 2],
    ]);
    expect(cluster.node(1).core.status().committed.index).toBe(1);
  });

  test('(d): S5 could still be elected and overwrite the entry with its own from term 3', () => {
    const cluster = atC();
    cluster.crash(1);
    cluster.drop();
    cluster.passes = onlyBetween(2, 3, 4, 5);
    cluster.promote(5);
    expect(cluster.node(5).core.status().term).toBe(5);
    for (const i of [2, 3, 4, 5]) expect(termsOf(cluster.node(i))).toEqual([1, 3, 5]);
    cluster.heal();
    cluster.restart(1);
    cluster.run(3_000);
    expect(termsOf(cluster.node(1)).slice(0, 3)).toEqual([1, 3, 5]);
  });

  test('(e): an entry of its current term on a majority commits all before it, and S5 cannot win', () => {
    const cluster = atC();
    cluster.passes = onlyBetween(1, 2, 3);
    cluster.run(200);
    expect(cluster.node(1).core.status().committed).toEqual(positionAt(4, 4));
    cluster.crash(1);
    cluster.passes = onlyBetween(2, 3, 4, 5);
    cluster.run(10_000);
    const leader = cluster.leader?.id;
    expect([idOf(2), idOf(3)]).toContain(leader);
    for (const i of [2, 3, 4, 5]) expect(termsOf(cluster.node(i)).slice(0, 3)).toEqual([1, 2, 4]);
  });
});
