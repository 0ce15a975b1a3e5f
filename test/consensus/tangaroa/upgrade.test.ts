/**
 * L3, N2: older versions accepted signatures with a point of small order added to R, and larger batches. One node runs
 * this version. The others are a traitor that makes such entries, and honest nodes of an older version that accepted them.
 */
import { describe, expect, test } from 'vitest';
import { smallOrderSigner } from '../../../scripts/attack/attacker/small-order-signer.ts';
import { limits } from '../../../src/base/limits.ts';
import type { Effect } from '../../../src/consensus/core.ts';
import {
  electionBaseOf,
  type ElectionBase,
  type Certificate,
} from '../../../src/consensus/model/certificate.ts';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import type { NodeId, AppendEntriesSequence, Term } from '../../../src/consensus/model/ids.ts';
import type { FetchedEntriesBody, PeerMessage } from '../../../src/consensus/model/message.ts';
import type { NodeStatement, Signed } from '../../../src/consensus/model/statement.ts';
import { signingBytes } from '../../../src/consensus/model/signing.ts';
import { bestNativeEd25519 } from '../../../src/platform/native-crypto.ts';
import { makeRequest } from '../../../src/wire/request.ts';
import {
  appendStatement,
  batchOf,
  certificateOf,
  entryOn,
  itemAt,
  makeTestCluster,
  requestOf,
  suspicionOf,
  termEntryOn,
  testSecretKey,
} from '../../../scripts/lib/fixtures/crypto.ts';
import { TICK_MS, type SentMessage } from '../../../scripts/lib/cores/cores.ts';
import type { TestNode } from '../../../scripts/lib/cores/node.ts';
import { SigningCoreHarness } from '../../../scripts/lib/cores/signed.ts';

const cluster = makeTestCluster(4, { ed25519: bestNativeEd25519() });
const [traitor, second, third, fourth] = cluster.nodes as [NodeId, NodeId, NodeId, NodeId];

/** The traitor's statement with such a signature. */
function oddly<S extends NodeStatement>({ signer, statement }: Signed<S>): Signed<S> {
  const pen = smallOrderSigner(testSecretKey(0));
  return { signer, statement, signature: pen(signingBytes(cluster.clusterId, signer, statement)) };
}

/** A request of a client that cooperates with the traitor. */
function oddRequest() {
  const { statement, commands } = requestOf(cluster);
  const pen = smallOrderSigner(itemAt(cluster.clients, 0).secretKey);
  const signature = pen(signingBytes(cluster.clusterId, statement.client, statement));
  return makeRequest(statement, signature, commands, cluster.context);
}

/** A quorum's certificate in which the traitor's Response has such a signature. */
function oddCertificate<P extends 'prepare' | 'commit'>(phase: P, entry: Entry): Certificate<P> {
  const certificate = certificateOf(cluster, phase, [entry]);
  const responses = certificate.responses.map((one) => (one.signer === traitor ? oddly(one) : one));
  return { ...certificate, responses };
}

const aboutTerm2 = ({ rank, position }: ElectionBase) =>
  ({ epoch: cluster.epoch, term: 2 as Term, baseRank: rank, base: position }) as const;

const opening = termEntryOn(cluster, cluster.genesis, 1);
const tooMany = Array.from({ length: limits.requestsPerBatchTarget + 1 }, () => requestOf(cluster));

class Upgraded extends SigningCoreHarness {
  readonly self: TestNode;
  /** The nodes that the upgraded node blamed, and the reasons. */
  readonly faults: string[] = [];

  constructor(id: NodeId) {
    super(cluster);
    this.self = this.join(id);
  }

  override watch(_: TestNode, effect: Effect): void {
    if (effect.type === 'report' && effect.code === 'rogue')
      this.faults.push(`accused ${effect.detail['culprit']}`);
  }

  faulty(_: NodeId, { from }: SentMessage): void {
    this.faults.push(`from ${from}`);
  }

  hear(from: NodeId, message: PeerMessage): void {
    this.post(from, this.self.id, message);
    this.settle();
  }

  hearAppend(leader: NodeId, entries: readonly Entry[], sequence: number): void {
    const signed = appendStatement(cluster, leader, entries, {
      sequence: sequence as AppendEntriesSequence,
    });
    this.hear(leader, { kind: 'append-entries', signed, entries, commit: null });
  }

  hearEntries(from: NodeId, body: Partial<FetchedEntriesBody>): void {
    const whole = { entries: [], headers: [], leader: null, commit: null, ...body };
    this.hear(from, cluster.signer(from).signBody({ kind: 'entries', body: whole }));
  }

  /** All nodes except `self` ask for the term. */
  enter(term: number, self: NodeId): void {
    const others = cluster.nodes.filter((id) => id !== self);
    for (const signed of suspicionOf(cluster, term, others).suspects)
      this.hear(signed.signer, { kind: 'suspect', signed, certificate: null });
    if (this.self.core.status().term !== term) throw new Error(`not in term ${term}`);
  }

  /** Each node that is asked answers, except the traitor. */
  answerFetches(body: Partial<FetchedEntriesBody>): void {
    for (let ticks = 0; ticks < 100; ticks++) {
      const asked = this.history.findLast(({ message }) => message.kind === 'fetch-entries')?.to;
      if (asked === second || asked === third) return this.hearEntries(asked, body);
      this.run(TICK_MS);
    }
    throw new Error('no honest node was asked');
  }
}

// The traitor proposed `odd` in term 1, and honest nodes of the older version accepted it.
describe.each([
  ['a signature', entryOn(opening, batchOf(oddRequest()))],
  ['a batch size', entryOn(opening, batchOf(...tooMany))],
])('L3, N2: a node that refuses %s that older nodes accepted', (_, odd) => {
  test('follows the entry that they committed, and accuses only its proposer', () => {
    const upgraded = new Upgraded(fourth);
    upgraded.hearAppend(traitor, [opening], 1);
    upgraded.hearAppend(traitor, [odd], 2);
    expect(upgraded.faults).toEqual([`accused ${traitor}`]);
    expect(upgraded.self.core.status().accepted).toEqual(positionOf(opening));

    const statement = { previous: positionOf(odd), sequence: 3 as AppendEntriesSequence };
    const signed = appendStatement(cluster, traitor, [odd], statement);
    const commit = oddCertificate('commit', odd);
    upgraded.hear(traitor, { kind: 'append-entries', signed, entries: [], commit });
    // The peer that the node asks does not know the certificate, and sends the traitor's signature for the chain.
    upgraded.answerFetches({ entries: [odd], leader: oddly(signed) });
    expect(upgraded.self.core.status().committed).toEqual(positionOf(odd));
    expect(upgraded.self.applied.at(-1)).toBe(odd);
    expect(upgraded.faults).toEqual([`accused ${traitor}`]);
  });

  test('votes for their certificate, and follows an honest leader above it', () => {
    const upgraded = new Upgraded(fourth);
    upgraded.hearAppend(traitor, [opening], 1);
    upgraded.enter(2, fourth);
    const certificate = oddCertificate('prepare', odd);
    const base = electionBaseOf(certificate);
    const signed = cluster.signer(second).sign({ kind: 'request-vote', ...aboutTerm2(base) });
    const suspicion = suspicionOf(cluster, 2);
    upgraded.hear(second, { kind: 'request-vote', signed, certificate, suspicion });
    const [vote] = upgraded.sentBy(fourth, 'vote');
    expect(vote?.signed.statement.base).toEqual(positionOf(odd));

    const next = termEntryOn(cluster, odd, 2, base);
    upgraded.hearAppend(second, [next], 1);
    const leader = appendStatement(cluster, second, [next]);
    upgraded.hearEntries(second, { entries: [odd, next], leader });
    expect(upgraded.self.core.status().accepted).toEqual(positionOf(next));
    expect(upgraded.faults).toEqual([]);
  });

  test("asks for votes with the certificate of an honest node's refusal", () => {
    const upgraded = new Upgraded(second);
    upgraded.hearAppend(traitor, [opening], 1);
    upgraded.enter(2, second);
    const certificate = oddCertificate('prepare', odd);
    const refusal = { kind: 'vote-refusal', ...aboutTerm2(electionBaseOf(certificate)) } as const;
    const signed = cluster.signer(third).sign(refusal);
    upgraded.hear(third, { kind: 'vote-refusal', signed, certificate });
    upgraded.hearEntries(third, { entries: [odd] });
    const asked = upgraded.sentBy(second, 'request-vote').at(-1);
    expect(asked?.signed.statement.base).toEqual(positionOf(odd));
    expect(upgraded.faults).toEqual([]);
  });

  test('blames no node for such an entry before it has the proof of it', () => {
    const upgraded = new Upgraded(fourth);
    upgraded.hearAppend(traitor, [opening], 1);
    upgraded.enter(2, fourth);
    const base = electionBaseOf(oddCertificate('prepare', odd));
    const next = termEntryOn(cluster, odd, 2, base);
    const leader = appendStatement(cluster, second, [next], { previous: positionOf(next) });
    upgraded.hear(second, { kind: 'append-entries', signed: leader, entries: [], commit: null });
    upgraded.hearEntries(second, { entries: [odd, next], leader });
    expect(upgraded.faults).toEqual([`from ${second}`]);
    expect(upgraded.self.core.status().suspicions).toEqual([]);
  });
});
