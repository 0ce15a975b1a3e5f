/** Section 4 of the protocol: S1 to S4, and how requests reach a leader (C4). */
import { describe, expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import type { Effect } from '../../../src/consensus/core.ts';
import { positionOf } from '../../../src/consensus/model/entry.ts';
import { ALL_PEERS, type NodeId, type Term } from '../../../src/consensus/model/ids.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import {
  TangaroaTestCluster,
  depsOf,
  idOf,
  makeRequest,
  signAs,
} from '../../../scripts/lib/cores/cluster.ts';
import { TICK_MS, type SentMessage } from '../../../scripts/lib/cores/cores.ts';
import type { TestNode } from '../../../scripts/lib/cores/node.ts';
import { ScriptedPeers } from './scripted-peers.ts';

const ELECTION_MS = 800;
const REQUEST_MS = 1_200;

function transfer(from: NodeId, term: number, wanted: number): PeerMessage {
  const statement = { kind: 'transfer-leadership', epoch: 0, term, wanted } as never;
  return { kind: 'transfer-leadership', signed: signAs(from, statement) };
}

/** n2 as a follower of n1, which has opened term 1, and has sent heartbeats for `ms`. */
function following(ms = 0): ScriptedPeers {
  const p = new ScriptedPeers(2);
  const first = p.termEntry(1);
  p.appends([first]);
  for (let passed = 0; passed < ms; passed += 100) {
    p.run(100);
    p.heartbeats(first);
  }
  return p;
}

describe('S1 silent', () => {
  test('a voter suspects a leader that is silent for the election timeout, and not earlier', () => {
    const p = new ScriptedPeers(2);
    p.run(ELECTION_MS - TICK_MS);
    expect(p.requestedTerms).toEqual([]);
    p.run(TICK_MS);
    p.run(REQUEST_MS);
    expect(p.requestedTerms).toEqual(['2 silent']);
    // S2: the voter serves its term until it enters the next one.
    p.appends(p.chain(1, 2));
    expect(p.responses.at(-1)?.accepted.index).toBe(3);
  });

  test('M2: only fresh heartbeats of an elected leader prevent suspicion, not replayed ones or those of a candidate', () => {
    const p = following(10 * ELECTION_MS);
    const old = p.append(1, 1, [], { sequence: 11 });
    expect(p.requestedTerms).toEqual([]);
    const candidate = new ScriptedPeers(2);
    for (let ms = 0; ms < ELECTION_MS; ms += 100) {
      p.tell(1, old);
      p.run(100);
      candidate.heartbeats(candidate.termEntry(1));
      candidate.run(100);
    }
    expect([p.requestedTerms, candidate.requestedTerms]).toEqual([['2 silent'], ['2 silent']]);
  });
});

describe('S1 stalled', () => {
  test('a voter suspects a leader that sends heartbeats but orders nothing for the request timeout', () => {
    const p = following();
    p.requested();
    for (let ms = 100; ms < REQUEST_MS; ms += 100) {
      p.run(100);
      p.heartbeats(p.status.accepted);
    }
    expect(p.requestedTerms).toEqual([]);
    p.run(100);
    expect(p.requestedTerms).toEqual(['2 stalled']);
  });

  test('executed and void requests start no timer', () => {
    const p = new ScriptedPeers(2);
    const request = p.requested(makeRequest('aa', 7n));
    p.requested(makeRequest('aa', 7n, 100, 'other'));
    expect(p.status.pending).toBe(2);
    const first = p.termEntry(1);
    const batch = p.batch(first, 1, [request]);
    p.appends([first, batch], { commit: p.certificate('commit', [batch]) });
    expect(p.status.pending).toBe(0);
  });

  test('a voter that is behind a commit certificate decides once it has applied everything up to it', () => {
    const p = new ScriptedPeers(2);
    const first = p.termEntry(1);
    const batch = p.batch(first, 1, [p.requested()]);
    p.appends([first]);
    // The voter learns of a committed entry that it does not have, and that may contain the request.
    for (let ms = 0; ms < REQUEST_MS + 400; ms += 100) {
      p.heartbeats(batch, { commit: p.certificate('commit', [batch]) });
      p.run(100);
    }
    expect(p.requestedTerms).toEqual([]);
  });

  test('S4: a former leader suspects no other leader because of requests that it will not forward', () => {
    const cluster = new TangaroaTestCluster();
    cluster.run(200);
    // The others get no more entries of n1. Meanwhile only n4 forwards a request to it.
    const ordering = ['append-entries', 'entries'];
    cluster.passes = ({ from, message }) => from !== 'n1' || !ordering.includes(message.kind);
    const body = { requests: [makeRequest()] };
    cluster.post(idOf(4), idOf(1), depsOf(idOf(4)).signBody({ kind: 'forward', body }));
    cluster.run(2_000);
    cluster.heal();
    cluster.run(20_000);
    // Either the request was ordered, or n1 has forgotten it. n1 must not keep it and suspect each later leader as
    // `stalled`.
    expect(cluster.node(1).core.status()).toMatchObject({ term: 2, suspicions: [] });
  });
});

/** Makes the disk of a node lag by a number of rounds. The returned function ends a round. */
function slowDisk(cluster: TangaroaTestCluster, slow: TestNode, rounds: number): () => void {
  slow.writes = false;
  let newest = 0;
  cluster.watch = (node: TestNode, effect: Effect) => {
    if (node === slow && effect.type === 'store') newest = effect.ticket;
  };
  const tickets: number[] = [];
  return () => {
    tickets.push(newest);
    const ticket = tickets.at(-1 - rounds);
    if (ticket !== undefined) slow.step({ type: 'stored', now: cluster.now, ticket });
  };
}

test('S1 stalled: a voter that lags by more than the request timeout suspects only a leader that orders late', () => {
  const cluster = new TangaroaTestCluster();
  cluster.run(200);
  const slow = cluster.node(4);
  const endRound = slowDisk(cluster, slow, 75);
  cluster.passes = ({ message }) => message.kind !== 'forward';
  /** Delays n4's requests to the leader by `late` rounds. */
  const run = (rounds: number, late: number): void => {
    const waiting: ClientRequest[] = [];
    for (let round = 0; round < rounds; round++) {
      waiting.push(makeRequest());
      if (round % 4 === 0) cluster.propose(4, waiting[round]);
      if (round % 4 === 2) cluster.propose(1, makeRequest('bb'));
      if ((round - late) % 4 === 0 && round >= late) cluster.propose(1, waiting[round - late]);
      cluster.run(TICK_MS);
      endRound();
    }
  };
  run(200, 0);
  expect(slow.reports).not.toContain('suspect');
  // The requests are late by more than the request timeout, and by less than n4 lags.
  run(200, 70);
  expect(slow.reports).toContain('suspect');
});

test('N6: a node with a slow disk commits entries as soon as its disk has stored them', () => {
  const cluster = new TangaroaTestCluster();
  cluster.run(200);
  const [leader, slow] = [cluster.node(1), cluster.node(4)];
  const endRound = slowDisk(cluster, slow, 4);
  for (let round = 0; round < 150; round++) {
    cluster.propose(1);
    cluster.run(TICK_MS);
    endRound();
    expect(leader.applied.length - slow.applied.length).toBeLessThan(10);
  }
  expect(leader.ordered).toHaveLength(150);
});

test('S1 rogue: a voter suspects a leader that signed something invalid', () => {
  const p = new ScriptedPeers(2);
  const accusation = { culprit: idOf(1), epoch: 0 as never, term: 1 as Term, reason: 'invalid' };
  p.step({ type: 'accused', ...accusation });
  expect(p.requestedTerms).toEqual(['2 rogue']);
});

test('S1 resigned: a voter asks for the next term at once, if the candidate of the term resigns', () => {
  const p = new ScriptedPeers(2);
  p.tell(3, transfer(idOf(3), 1, 2));
  expect(p.requestedTerms).toEqual([]);
  // M5: a resignation of a later term makes the voter ask for the proof of that term.
  p.forget();
  p.tell(3, transfer(idOf(3), 3, 4));
  expect(p.sentTo('append-entries-response')).toEqual([idOf(3)]);
  p.tell(1, transfer(idOf(1), 1, 2));
  expect(p.requestedTerms).toEqual(['2 resigned']);
});

test('S1 resigned: a leader cannot choose its successor, however well it has served', () => {
  const p = following(REQUEST_MS + 200);
  for (const wanted of [0, 1, 3, 4, 5, limits.termMax]) p.tell(1, transfer(idOf(1), 1, wanted));
  expect(p.requestedTerms).toEqual([]);
});

test('S1 joined, S2: f voters move nobody, f+1 take a voter to the (f+1)-th highest requested term, and a quorum begins a term', () => {
  const p = new ScriptedPeers(2, 7);
  p.suspects([3, 4], 1_000);
  expect(p.requestedTerms).toEqual([]);
  p.suspects([5], 3);
  expect(p.requestedTerms).toEqual(['3 joined']);
  expect(p.status.term).toBe(1);
  p.suspects([6], 2);
  expect(p.status.term).toBe(2);
  p.suspects([6], 4);
  expect(p.status.term).toBe(3);
});

test.for([false, true])(
  'S2: a voter shows the certificate to the candidate until it votes; it has asked for the term itself: %s',
  (hasAsked) => {
    const p = new ScriptedPeers(4);
    if (hasAsked) p.tell(1, transfer(idOf(1), 1, 2));
    const term = { type: 'suspicion', certificate: p.suspicion(2) } as const;
    p.tell(1, p.body(1, { kind: 'proof', body: { term, commit: null } }));
    p.run(200);
    expect(p.sent('proof')[0]?.body.term).toEqual(term);
    p.asks(2);
    p.run(200);
    expect(p.sentTo('proof')).toEqual([idOf(2), idOf(2)]);
  },
);

test('S1, S2: in the highest possible term, no voter asks for a later one', () => {
  // Node 4 is the candidate of the highest term.
  const p = new ScriptedPeers(4);
  p.enters(limits.termMax);
  expect(p.status.term).toBe(limits.termMax);
  p.run(10 * ELECTION_MS);
  p.step({ type: 'resign' });
  expect(p.requestedTerms.filter((wish) => !wish.startsWith(`${limits.termMax} `))).toEqual([]);
  expect(p.sent('transfer-leadership')).toEqual([]);
});

describe('S3: timeouts', () => {
  test('double with each term that makes no progress, up to 2^6', () => {
    const p = new ScriptedPeers(3);
    p.enters(2);
    p.forget();
    p.run(2 * ELECTION_MS - TICK_MS);
    expect(p.requestedTerms).not.toContain('3 silent');
    p.run(TICK_MS);
    expect(p.requestedTerms).toContain('3 silent');
    for (let wanted = 3; wanted <= 12; wanted++) {
      p.enters(wanted);
      expect(p.status.backoff).toBe(Math.min(wanted - 1, 6));
    }
  });

  test('fall again after a quiet period, but not because a term makes progress', () => {
    const cluster = new TangaroaTestCluster(7);
    cluster.run(200);
    // The candidate of term 2 is dead.
    cluster.crash(1, 2);
    while (cluster.leader?.id !== 'n3') cluster.run(TICK_MS);
    cluster.run(4 * 2 * REQUEST_MS - 500);
    expect(cluster.node(4).core.status().backoff).toBe(1);
    cluster.run(1_000);
    expect(cluster.node(4).core.status().backoff).toBe(0);
  });

  test('double while one request waits, even if the leaders order others', () => {
    const p = new ScriptedPeers(4);
    p.requested(makeRequest('bb', 1n));
    p.run(REQUEST_MS);
    let [parent, base] = [p.genesis, p.genesisBase];
    for (let term = 1; term <= 3; term++) {
      const first = p.termEntry(term, parent, base);
      parent = p.batch(first);
      p.appends([first, parent], { commit: p.certificate('commit', [parent]) });
      expect(p.status).toMatchObject({ committed: positionOf(parent), backoff: term - 1 });
      p.enters(term + 1);
      base = p.baseOn(parent);
    }
  });

  test('double for an overdue request, even if it is executed before the term ends', () => {
    const p = following();
    const batch = p.batch(p.self.disk.entries.values().next().value!, 1, [p.requested()]);
    for (let ms = 0; ms < REQUEST_MS; ms += 400) {
      p.run(400);
      p.heartbeats(p.status.accepted);
    }
    expect(p.requestedTerms).toEqual(['2 stalled']);
    p.appends([batch], { commit: p.certificate('commit', [batch]) });
    expect(p.self.ordered).toHaveLength(1);
    p.enters(2);
    expect(p.status.backoff).toBe(1);
  });

  test('stay short, however many leaders fail one after another', () => {
    const cluster = new TangaroaTestCluster();
    cluster.run(200);
    for (let change = 0; change < 8; change++) {
      const former = cluster.nodes.indexOf(cluster.leader!) + 1;
      cluster.partition([former]);
      const request = makeRequest('aa', BigInt(change + 1));
      const others = [1, 2, 3, 4].filter((number) => number !== former);
      for (const number of others) cluster.propose(number, request);
      cluster.run(ELECTION_MS + 200);
      for (const number of others) expect(cluster.node(number).ordered).toContain(request.digest);
      cluster.heal();
      cluster.run(400);
    }
  });
});

/** A cluster in which messages take longer than the base timeouts. */
class SlowCluster extends TangaroaTestCluster {
  readonly #underWay: { readonly sent: SentMessage; readonly atMs: number }[] = [];

  constructor(delayMs: (sent: SentMessage) => number) {
    super();
    this.passes = (sent) => {
      if (!('signed' in sent.message)) return true;
      this.#underWay.push({ sent, atMs: this.now.monotonicMs + delayMs(sent) });
      return false;
    };
  }

  override tick(): void {
    const arrived = this.#underWay.filter(({ atMs }) => atMs <= this.now.monotonicMs);
    const waiting = this.#underWay.filter((one) => !arrived.includes(one));
    this.#underWay.splice(0, Infinity, ...waiting);
    this.queue.push(...arrived.map(({ sent }) => sent));
    super.tick();
  }

  get term(): number {
    return Math.max(...this.nodes.map(({ core }) => core.basicStatus().term));
  }

  /** The time until two honest voters have executed a request that `voters` know. */
  order(voters: readonly number[], everyTick = () => {}): number {
    const startMs = this.now.monotonicMs;
    const request = makeRequest();
    for (const voter of voters) this.propose(voter, request);
    const isOrdered = ({ ordered }: TestNode): boolean => ordered.includes(request.digest);
    while (this.nodes.slice(0, 3).filter(isOrdered).length < 2) {
      this.run(TICK_MS);
      everyTick();
      if (this.now.monotonicMs - startMs > 100_000) throw new Error('the request starves');
    }
    return this.now.monotonicMs - startMs;
  }
}

test('S3: on a network that is always slow, requests do not each cost a change of leader', () => {
  const cluster = new SlowCluster(() => 600);
  cluster.order([1, 2, 3, 4]);
  const { term } = cluster;
  for (let n = 0; n < 5; n++) {
    expect(cluster.order([1, 2, 3, 4])).toBeLessThan(2_000);
    cluster.run(500);
  }
  expect(cluster.term).toBe(term);
});

/**
 * Node 4 has fast links, and the honest voters have slow links between them. Node 4 censors a request that only nodes 1
 * and 2 know, serves node 3 in its own terms, and then resigns. It wants to end the terms of all honest leaders at
 * once. For that it needs one honest voter with short timeouts: node 3.
 */
test('S3: a traitor cannot end all terms of honest leaders by serving one honest voter', () => {
  const traitor = idOf(4);
  const cluster = new SlowCluster(({ from, to, message }) => {
    if (to === traitor && message.kind === 'forward') return Infinity;
    return from === traitor || to === traitor ? 0 : 2_000;
  });
  const puppets = new ScriptedPeers(1);
  let left = 0;
  cluster.order([1, 2], () => {
    const { term } = cluster;
    const isOwn = term % 4 === 0;
    const served = cluster.node(3).applied.at(-1)?.header.term === term;
    if (term === left || (isOwn && !served)) return;
    left = term;
    if (isOwn) cluster.post(traitor, ALL_PEERS, transfer(traitor, term, term + 1));
    cluster.post(traitor, ALL_PEERS, puppets.suspect(4, term + 1));
  });
});
