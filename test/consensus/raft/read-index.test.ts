/** Tests ReadIndex (dissertation 6.4). Null means that the read has to go through the log. */
import { describe, expect, test } from 'vitest';
import type { RaftMessage } from '../../../src/consensus/raft/message.ts';
import type { SentMessage } from '../../../scripts/lib/cores/cores.ts';
import { RaftTestCluster, type RaftNode } from './cluster.ts';

/** Returns a cluster with one committed write, and its nodes, the leader first. */
function running(...options: ConstructorParameters<typeof RaftTestCluster>) {
  const cluster = new RaftTestCluster(...options);
  const leader = cluster.elect();
  cluster.propose(leader.id);
  cluster.run(100);
  const others = cluster.nodes.filter((node) => node !== leader);
  const nodes = [leader, ...others] as [RaftNode, RaftNode, RaftNode, RaftNode, RaftNode];
  return { cluster, nodes, index: leader.core.state.commitIndex };
}

const ofKind =
  (kind: RaftMessage['kind']) =>
  ({ message }: SentMessage<RaftMessage>): boolean =>
    message.kind === kind;

/** Elects `next` and commits a write, while the old leader is paused: it gets neither messages nor ticks. */
function depose(cluster: RaftTestCluster, old: RaftNode, next: RaftNode): void {
  old.up = false;
  cluster.promote(next.id);
  cluster.propose(next.id);
  cluster.settle();
  old.up = true;
  expect(old.core.status().role).toBe('leader');
  expect(next.core.state.commitIndex).toBeGreaterThan(old.core.state.commitIndex);
}

test.each([1, 3, 5])('each of %i nodes gets the commit index, and none writes', (size) => {
  const { cluster, index } = running(size);
  let writes = 0;
  cluster.stored = () => writes++;
  for (const node of cluster.nodes) cluster.requestReadIndex(node);
  cluster.settle();
  for (const { readIndexes } of cluster.nodes) expect(readIndexes).toEqual([index]);
  expect(writes).toBe(0);
});

describe('a deposed leader', () => {
  test('gets no index, although it still takes itself for the leader', () => {
    const { cluster, nodes } = running();
    const [old, next, third] = nodes;
    depose(cluster, old, next);
    cluster.requestReadIndex(old);
    // The peers' cores get the request even if they do not want it.
    for (const { to, message } of cluster.drop()) cluster.tell(to, old.id, message);
    cluster.settle();
    expect(old.readIndexes).toEqual([]);
    cluster.run(200);
    expect(old.readIndexes).toEqual([null]);
    cluster.requestReadIndex(third);
    cluster.settle();
    expect(third.readIndexes).toEqual([next.core.state.commitIndex]);
  });

  test('does not count confirmations that were sent before the read', () => {
    const { cluster, nodes, index } = running();
    const [old, next] = nodes;
    cluster.requestReadIndex(old);
    cluster.deliver(ofKind('confirm-leader'));
    const [first, delayed] = cluster.drop(ofKind('confirm-leader-response'));
    cluster.tell(old.id, first!.from, first!.message);
    depose(cluster, old, next);
    cluster.requestReadIndex(old);
    cluster.tell(old.id, delayed!.from, delayed!.message);
    expect(old.readIndexes).toEqual([index]);
  });

  test('gives no index to a follower in its minority', () => {
    const { cluster, nodes } = running(5);
    const [old, loyal, next] = nodes;
    cluster.partition([old.id, loyal.id]);
    depose(cluster, old, next);
    cluster.requestReadIndex(loyal);
    cluster.settle();
    expect(cluster.sentBy(loyal.id, 'confirm-leader-response')).toHaveLength(1);
    cluster.run(3_000);
    expect(loyal.readIndexes).toEqual([null]);
  });
});

test('a leader does not count confirmations of its earlier terms', () => {
  const { cluster, nodes } = running();
  const [leader, other] = nodes;
  cluster.requestReadIndex(leader);
  const { term } = leader.core.state;
  const kind = 'confirm-leader-response';
  cluster.tell(leader.id, other.id, { kind, term: (term - 1) as typeof term, round: 1 });
  expect(leader.readIndexes).toEqual([]);
});

test("a new leader's index covers the writes that it does not yet know to be committed", () => {
  const { cluster, nodes } = running();
  const [old, next] = nodes;
  cluster.propose(old.id);
  cluster.settle();
  const written = old.core.state.commitIndex;
  cluster.crash(old.id);
  cluster.passes = ({ message }) => message.kind !== 'append-entries';
  cluster.promote(next.id);
  expect(next.core.state.commitIndex).toBeLessThan(written);
  cluster.requestReadIndex(next);
  cluster.settle();
  expect(next.readIndexes).toEqual([written + 1]);
});

test('if Responses go to all nodes, the index covers what a follower commits before the leader', () => {
  const { cluster, nodes, index } = running(3, { responses: 'all' });
  const [leader, follower] = nodes;
  cluster.passes = (sent) => sent.to !== leader.id || !ofKind('append-entries-response')(sent);
  cluster.propose(leader.id);
  cluster.settle();
  expect([leader, follower].map(({ core }) => core.state.commitIndex)).toEqual([index, index + 1]);
  cluster.requestReadIndex(leader);
  cluster.settle();
  expect(leader.readIndexes).toEqual([index + 1]);
});

describe('a follower', () => {
  test('learns the commit index with its read index, without waiting for a tick', () => {
    const { cluster, nodes, index } = running();
    const [leader, follower] = nodes;
    cluster.propose(leader.id);
    cluster.settle();
    expect(follower.core.state.applied).toBe(index);
    cluster.requestReadIndex(follower);
    cluster.settle();
    expect([follower.readIndexes, follower.core.state.applied]).toEqual([[index + 1], index + 1]);
  });

  test('ignores the response to a request of its previous process', () => {
    const { cluster, nodes } = running();
    const [leader, follower] = nodes;
    cluster.requestReadIndex(follower);
    cluster.passes = (sent) => !ofKind('read-index-response')(sent);
    cluster.settle();
    const [delayed] = cluster.sentBy(leader.id, 'read-index-response');
    cluster.restart(follower.id);
    cluster.settle();
    cluster.requestReadIndex(follower);
    cluster.tell(follower.id, leader.id, delayed!);
    expect(follower.readIndexes).toEqual([]);
    // The new request times out, because its response is lost, too.
    cluster.run(cluster.configuration.parameters.electionTimeoutMs);
    expect(follower.readIndexes).toEqual([null]);
  });

  test('gets no index while it knows no leader', () => {
    const cluster = new RaftTestCluster();
    cluster.requestReadIndex(cluster.node(1));
    expect(cluster.node(1).readIndexes).toEqual([null]);
  });
});

test.each([
  ['a minority', [3, 4], true],
  ['a majority', [2, 3, 4], false],
  ['the leader', [0], false],
])('without links to %s, the answer comes at once', (_, unlinked, isServed) => {
  const { cluster, nodes, index } = running(5);
  for (const at of unlinked) cluster.unlinked.add(nodes[at]!.id);
  cluster.requestReadIndex(nodes[1]);
  cluster.settle();
  expect(nodes[1].readIndexes).toEqual([isServed ? index : null]);
});
