/** S4, C2, C4, L2: how clients' requests reach a leader. `pool.test.ts` tests which requests a pool returns. */
import { describe, expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { NEW_CLUSTER_PARAMETERS } from '../../../src/consensus/model/configuration.ts';
import { FORWARD_RETRY_LIMITS } from '../../../src/consensus/tangaroa/forward.ts';
import { TangaroaTestCluster, makeRequest } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from './scripted-peers.ts';

test('C2: a node neither keeps nor orders an executed request again, but answers it', () => {
  const p = new ScriptedPeers(2);
  const request = makeRequest('aa', 7n);
  const first = p.termEntry(1);
  const batch = p.batch(first, 1, [request]);
  p.appends([first, batch], { commit: p.certificate('commit', [batch]) });
  for (const asked of [makeRequest('aa', 8n), request]) p.requested(asked);
  expect(p.self.repeated).toEqual([request]);
  expect(p.status.pending).toBe(1);
});

test("S4: a node answers `overloaded` to a request beyond the client's quota, and starts no timer", () => {
  const p = new ScriptedPeers(2);
  const share = p.configuration.parameters.capacityBytes / 4;
  const megabyte = 1_000_000;
  for (let i = 0; i < share / megabyte + 2; i++)
    p.requested(makeRequest(i % 2 === 0 ? 'aa' : 'bb', undefined, megabyte));
  expect(p.self.overloaded.length).toBeGreaterThan(0);
  expect(p.status.pendingBytes).toBeLessThanOrEqual(share);
});

test('S4, C4: a request is ordered once, although all nodes got it, and forward it to every new leader', () => {
  const cluster = new TangaroaTestCluster();
  cluster.run(200);
  const request = makeRequest();
  // The first leader orders no forwarded requests, and is suspected as `stalled`.
  cluster.passes = ({ message }) => message.kind !== 'forward';
  for (const number of [2, 3, 4]) cluster.propose(number, request);
  cluster.run(4_000);
  cluster.heal();
  cluster.run(1_000);
  for (const node of cluster.nodes) expect(node.ordered).toEqual([request.digest]);
});

describe("S4, L2: a follower's waiting requests", () => {
  const againMs = new ScriptedPeers(1).configuration.parameters.electionTimeoutMs / 2;
  const forwarded = (p: ScriptedPeers): ReadonlySet<string> =>
    new Set(p.sent('forward').flatMap(({ body }) => body.requests.map(({ digest }) => digest)));

  /** A follower of the leader of term 1. */
  function follower(): ScriptedPeers {
    const p = new ScriptedPeers(2);
    p.appends(p.chain(1, 2));
    return p;
  }

  /** The follower has forwarded three messages full of requests to the leader of term 1. */
  function waiting(): { readonly p: ScriptedPeers; readonly requests: ReadonlySet<string> } {
    const p = follower();
    const requests = Array.from(
      { length: 3 * limits.requestsPerBatchTarget },
      (_, i) => p.requested(makeRequest(i % 2 === 0 ? 'aa' : 'bb')).digest,
    );
    expect(forwarded(p)).toEqual(new Set(requests));
    p.forget();
    return { p, requests: new Set(requests) };
  }

  test('are forwarded again in turn, one message at a time, and new ones do not wait for them', () => {
    const { p, requests } = waiting();
    for (let repeats = 1; repeats <= requests.size / FORWARD_RETRY_LIMITS.requests; repeats++) {
      p.run(againMs);
      expect(p.sent('forward')).toHaveLength(repeats);
    }
    expect(forwarded(p)).toEqual(requests);
    p.forget();
    const late = p.requested();
    expect([...forwarded(p)]).toEqual([late.digest]);
  });

  test('are not forwarded again faster if they are large', () => {
    const p = follower();
    const large = 4 * FORWARD_RETRY_LIMITS.bytes;
    for (const client of ['aa', 'bb']) p.requested(makeRequest(client, undefined, large));
    p.forget();
    for (const repeats of [1, 1, 1, 1, 2]) {
      p.run(againMs);
      expect(p.sent('forward')).toHaveLength(repeats);
    }
  });

  test('are all forwarded again at once when the link to the leader comes up, but not when another link does', () => {
    const { p, requests } = waiting();
    p.connect(2, 3);
    p.run(100);
    expect(p.sent('forward')).toEqual([]);
    p.connect(2, 1);
    p.run(100);
    expect(p.sent('forward')).toHaveLength(3);
    expect(forwarded(p)).toEqual(requests);
  });
});

test('S4: a request is held if it would be refused or wait behind a similar one, unless the cluster has stalled', () => {
  const cluster = new TangaroaTestCluster(4, {}, NEW_CLUSTER_PARAMETERS);
  cluster.run(200);
  cluster.passes = () => false;
  const holds = (name: string, bytes = 1_000_000): boolean | undefined =>
    cluster.nodes[1]!.core.shouldHold(makeRequest(name).statement.client, bytes);
  expect(holds('aa')).toBe(false);
  cluster.propose(2, makeRequest('aa', undefined, 1_000_000));
  expect([holds('aa'), holds('bb')]).toEqual([true, false]);
  cluster.propose(2, makeRequest('bb', undefined, 1_000_000));
  expect([holds('bb', 20_000), holds('cc'), holds('cc', 20_000)]).toEqual([true, true, false]);
  cluster.run(4 * NEW_CLUSTER_PARAMETERS.requestTimeoutMs);
  expect(holds('aa')).toBe(false);
});

test('S4: a leader takes spare requests up to 4 MiB, and forgets them with its term', () => {
  const cluster = new TangaroaTestCluster(4, {}, NEW_CLUSTER_PARAMETERS);
  cluster.run(200);
  const leader = cluster.nodes[0]!;
  cluster.passes = ({ message }) => message.kind === 'suspect';
  const requests = [1n, 2n, 3n, 4n, 5n].map((at) => makeRequest('aa', at, 1_000_000));
  for (const at of [0, 1, 1, 2, 3, 4]) cluster.propose(1, requests[at]);
  expect([leader.core.status().pending, leader.overloaded.length]).toEqual([4, 1]);
  cluster.run(1_500);
  expect(leader.core.status()).toMatchObject({ role: 'follower', pending: 1 });
});
