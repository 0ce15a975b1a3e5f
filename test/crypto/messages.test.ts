/** M1, S1, E1, E2, E3, G7, M5: tests messages between peers, one kind after another. Each case changes one thing. */
import { describe, expect, it } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { electionBaseOf, type Certificate } from '../../src/consensus/model/certificate.ts';
import { positionOf } from '../../src/consensus/model/entry.ts';
import type {
  ClientId,
  Epoch,
  Hash,
  LogIndex,
  NodeId,
  Term,
} from '../../src/consensus/model/ids.ts';
import type {
  PeerMessageBody,
  PeerMessage,
  TermProofBody,
  TermProof,
} from '../../src/consensus/model/message.ts';
import type { ClientRequest } from '../../src/consensus/model/request.ts';
import type {
  NodeStatement,
  StatementOf,
  SuspectStatement,
} from '../../src/consensus/model/statement.ts';
import { signedReady } from '../support/changes.ts';
import {
  appendStatement,
  batchOf,
  bundleOf,
  certificateOf,
  chainOf,
  entryOn,
  makeTestCluster,
  requestOf,
  suspicionOf,
  itemAt,
  testSecretKey,
} from '../../scripts/lib/fixtures/crypto.ts';

const cluster = makeTestCluster(4);
const [n0, n1] = cluster.nodes as [NodeId, NodeId];
const stranger = 'n99' as NodeId;
const few = cluster.nodes.slice(0, 2);
const chain = chainOf(cluster, 3);
const prepare = certificateOf(cluster, 'prepare', chain.slice(2));
const commit = certificateOf(cluster, 'commit', chain.slice(2));
const unproven: Certificate = { ...prepare, responses: prepare.responses.slice(1) };
const { rank, position } = electionBaseOf(prepare);
const later = makeTestCluster(4, { epoch: 1 });
const laterCommit = certificateOf(later, 'commit', chainOf(later, 1));
const epoch = 0 as Epoch;
const otherEpoch = { epoch: 1 as Epoch };
const elsewhere = 'ab'.repeat(32) as Hash;

type Case = readonly [string, PeerMessage, RegExp];

function answer(message: PeerMessage): string {
  const verdict = cluster.makeVerifier().peerMessage(message);
  return 'reason' in verdict ? verdict.reason : verdict.type;
}

function judges(cases: readonly Case[]): void {
  it.each(cases)('%s', (_, message, reason) => {
    expect(answer(message)).toMatch(reason);
  });
}

const verified = /^verified$/u;
const noQuorum = /^no quorum$/u;
const unjudged = /^other-epoch$/u;
const sign = <S extends NodeStatement>(statement: S, signer: NodeId = n1) =>
  cluster.signer(signer).sign(statement);

const suspect = (
  change: Partial<SuspectStatement> = {},
  certificate: Certificate | null = prepare,
): PeerMessage => {
  const statement = { epoch, wanted: 2 as Term, reason: 'silent', ...change } as const;
  return { kind: 'suspect', signed: sign({ kind: 'suspect', ...statement }), certificate };
};

describe('S1: a Suspect', () => {
  judges([
    ['may have the highest certificate of its sender', suspect({}, commit), verified],
    ['may have no certificate at the genesis of the epoch', suspect({}, null), verified],
    ['may have no invalid certificate', suspect({}, unproven), noQuorum],
    ['is not checked if it belongs to another epoch', suspect(otherEpoch), unjudged],
    [
      'is not checked if its certificate belongs to another epoch',
      suspect({}, laterCommit),
      unjudged,
    ],
  ]);
});

type Election = Partial<Omit<StatementOf<'request-vote'>, 'kind'>>;
const asked = { epoch, term: 2 as Term, baseRank: rank, base: position };
const requestVote = (change: Election = {}, beside: object = {}): PeerMessage => ({
  kind: 'request-vote',
  signed: sign({ kind: 'request-vote', ...asked, ...change }),
  certificate: prepare,
  suspicion: suspicionOf(cluster, 2),
  ...beside,
});

describe('E1, E2: a RequestVote', () => {
  const { epochStart: genesis } = cluster.keyring;
  const onGenesis = { baseRank: genesis.rank, base: genesis.position };
  const none = { certificate: null, suspicion: null };
  judges([
    [
      'may prove its base with a certificate of the second phase',
      requestVote({}, { certificate: commit }),
      verified,
    ],
    ['may have no invalid certificate', requestVote({}, { certificate: unproven }), noQuorum],
    [
      'needs no certificate if its base is the genesis',
      requestVote(onGenesis, { certificate: null }),
      verified,
    ],
    [
      'needs a certificate if its base is not the genesis',
      requestVote({}, { certificate: null }),
      /an election builds on an uncertified log position/u,
    ],
    [
      'must have the base of its certificate',
      requestVote(onGenesis),
      /does not match the log position that the election builds on/u,
    ],
    [
      'must have a base on the chain of its certificate',
      requestVote({ base: { ...position, hash: elsewhere } }),
      /does not match the log position/u,
    ],
    [
      'must have the same index in rank and position of its base',
      requestVote({ baseRank: { ...rank, index: 3 as LogIndex } }),
      /different indexes/u,
    ],
    [
      'must have the rank of its base',
      requestVote({ baseRank: { ...rank, term: 0 as Term } }),
      /does not match the log position|first entry/u,
    ],
    ['needs a base of a lower term', requestVote({ term: 1 as Term }), /earlier term/u],
    [
      'needs a base of this epoch',
      requestVote({ baseRank: { ...rank, ...otherEpoch } }),
      /another epoch/u,
    ],
    [
      'must prove that a quorum asked for its term',
      requestVote({}, { suspicion: null }),
      /a quorum asked for/u,
    ],
    [
      'is invalid if the quorum wants a lower term',
      requestVote({}, { suspicion: suspicionOf(cluster, 1) }),
      /did not ask for term/u,
    ],
    [
      'is valid if the quorum wants a higher term',
      requestVote({}, { suspicion: suspicionOf(cluster, 3) }),
      verified,
    ],
    [
      'is invalid if less than a quorum wants its term',
      requestVote({}, { suspicion: suspicionOf(cluster, 2, few) }),
      noQuorum,
    ],
    [
      'needs no such proof in the first term',
      requestVote({ ...onGenesis, term: 1 as Term }, none),
      verified,
    ],
    [
      'may not be for a term before the first one',
      requestVote({ ...onGenesis, term: 0 as Term }, none),
      /earlier term/u,
    ],
    ['is not checked if it belongs to another epoch', requestVote(otherEpoch), unjudged],
  ]);
});

const vote = (change: Election = {}): PeerMessage => ({
  kind: 'vote',
  signed: sign({ kind: 'vote', ...asked, ...change }),
});
const refusal = (change: Election = {}, certificate: Certificate = prepare): PeerMessage => ({
  kind: 'vote-refusal',
  signed: sign({ kind: 'vote-refusal', ...asked, ...change }),
  certificate,
});

describe('E3: a Vote or VoteRefusal', () => {
  judges([
    ['a Vote needs a base of a lower term', vote({ term: 1 as Term }), /earlier term/u],
    [
      'a Vote needs a base of this epoch',
      vote({ baseRank: { ...rank, ...otherEpoch } }),
      /another epoch/u,
    ],
    ['a Vote is not checked if it belongs to another epoch', vote(otherEpoch), unjudged],
    [
      'a VoteRefusal may prove its base with a certificate of the second phase',
      refusal({}, commit),
      verified,
    ],
    ['a VoteRefusal needs a valid certificate', refusal({}, unproven), noQuorum],
    [
      'a VoteRefusal must have the index of its certificate',
      refusal({ base: positionOf(itemAt(chain, 1)) }),
      /different indexes/u,
    ],
    [
      'a VoteRefusal must have a base on the chain of its certificate',
      refusal({ base: { ...position, hash: elsewhere } }),
      /does not match the log position that the election builds on/u,
    ],
    ['a VoteRefusal needs a base of a lower term', refusal({ term: 1 as Term }), /earlier term/u],
    ['a VoteRefusal is not checked if it belongs to another epoch', refusal(otherEpoch), unjudged],
  ]);
});

const transfer = (change: Partial<StatementOf<'transfer-leadership'>> = {}): PeerMessage => {
  const kind = 'transfer-leadership';
  const statement = { kind, epoch, term: 1 as Term, wanted: 2 as Term, ...change } as const;
  return { kind, signed: sign(statement) };
};

describe('S1: a TransferLeadership', () => {
  judges([
    [
      'must want a later term',
      transfer({ wanted: 1 as Term }),
      /transfer is not for a later term/u,
    ],
    ['may want any later term', transfer({ wanted: 3 as Term }), verified],
    ['is not checked if it belongs to another epoch', transfer(otherEpoch), unjudged],
  ]);
});

describe('G7, M5: a Ready', () => {
  const ready = (fields: object = {}, signer = n1, secretKey?: Uint8Array): PeerMessage => ({
    kind: 'ready',
    signed: signedReady(cluster, signer, fields, secretKey),
  });
  judges([
    ['counts in this epoch', ready(), verified],
    ['is a query if it belongs to another epoch', ready(otherEpoch), unjudged],
    [
      'is a query in another epoch even from an unknown node',
      ready(otherEpoch, stranger),
      unjudged,
    ],
    [
      'is not checked if its sender is unknown, and may have been removed',
      ready({}, stranger),
      unjudged,
    ],
  ]);

  it('with another key than the listed one does not count, but closes no link', () => {
    const message = ready({}, n1, testSecretKey(77));
    expect(cluster.makeVerifier().peerMessage(message).type).toBe('unknown');
  });
});

const request = requestOf(cluster);
const of = (body: PeerMessageBody): PeerMessage => cluster.signer(n1).signBody(body);
const fetch = (from: number): PeerMessage =>
  of({ kind: 'fetch-entries', body: { from: from as LogIndex, head: position } });
const forward = (...requests: readonly ClientRequest[]): PeerMessage =>
  of({ kind: 'forward', body: { requests } });
const proof = (term: TermProof, newest: TermProofBody['commit'] = null): PeerMessage =>
  of({ kind: 'proof', body: { term, commit: newest } });
const entries = {
  entries: chain,
  headers: [],
  leader: appendStatement(cluster, n0, chain),
  commit,
};

it.each<readonly [string, PeerMessage]>([
  ['suspect', suspect()],
  ['request-vote', requestVote()],
  ['vote', vote()],
  ['vote-refusal', refusal()],
  ['transfer-leadership', transfer()],
  ['fetch-entries', fetch(2)],
  ['entries', of({ kind: 'entries', body: entries })],
  ['forward', forward(request)],
  ['proof', proof({ type: 'commit', certificate: commit }, commit)],
])(
  'M1: a %s needs the signature of its signer, which the configuration must list',
  (_, message) => {
    expect(answer(message)).toMatch(verified);
    const changed = (signed: object): string =>
      answer({ ...message, signed: { ...message.signed, ...signed } } as PeerMessage);
    expect(changed({ signature: new Uint8Array(64) })).toMatch(/^bad .* signature of n01$/u);
    expect(changed({ signature: new Uint8Array(3) })).toMatch(/^bad .* signature of n01$/u);
    expect(changed({ signer: n0 })).toMatch(/^bad .* signature of n00$/u);
    expect(changed(sign(message.signed.statement, stranger))).toMatch(/^n99 is no/u);
  },
);

describe('M1: messages with a signed digest of the body', () => {
  const moved = { ...fetch(2).signed.statement, kind: 'forward' } as NodeStatement;
  const second = requestOf(cluster, { from: 1 });
  const forged = { ...second, signature: request.signature };
  const beyond = requestOf(cluster, { first: 257n }, [utf8('a'), utf8('b')]);
  const nobody = requestOf(cluster, { client: 'ee'.repeat(32) as ClientId });
  const shortCommit = { ...commit, responses: commit.responses.slice(1) };
  const suspicion = (voters?: readonly NodeId[]): TermProof => ({
    type: 'suspicion',
    certificate: suspicionOf(cluster, 4, voters),
  });
  const bundle = (voters?: readonly NodeId[]): TermProof => ({
    type: 'bundle',
    bundle: bundleOf(cluster, 1, undefined, voters),
  });
  judges([
    [
      'need a statement of their own kind',
      { ...fetch(2), signed: sign(moved) } as never,
      /another kind/u,
    ],
    ['FetchEntries may begin at the first entry', fetch(1), verified],
    ['FetchEntries may begin above the head', fetch(position.index + 1), verified],
    ['FetchEntries may not begin at index 0', fetch(0), /index 0/u],
    [
      'Forward may have requests with signatures of their clients',
      forward(request, second),
      verified,
    ],
    [
      'Forward may have no request with an invalid signature',
      forward(request, forged),
      /invalid signature on a request/u,
    ],
    [
      'Forward may have no request beyond the window of its client',
      forward(request, beyond),
      /window/u,
    ],
    [
      'Forward may have no request of an unlisted client',
      forward(nobody),
      /not in the configuration|client eeee/u,
    ],
    ['M5: a Proof may prove a term by suspicion', proof(suspicion()), verified],
    ['M5: a Proof by suspicion needs a quorum', proof(suspicion(few)), noQuorum],
    ['M5: a Proof may prove a term by a vote bundle', proof(bundle()), verified],
    ['M5: a Proof by a vote bundle needs a quorum', proof(bundle(few)), noQuorum],
    [
      'M5: a Proof may prove a term by a prepare certificate',
      proof({ type: 'prepare', certificate: prepare }),
      verified,
    ],
    [
      'M5: a Proof needs a valid prepare certificate',
      proof({ type: 'prepare', certificate: unproven as never }),
      noQuorum,
    ],
    [
      'M5: a Proof needs a valid commit certificate',
      proof({ type: 'commit', certificate: shortCommit }),
      noQuorum,
    ],
    [
      'M5: a Proof needs no certificate in the first term',
      proof({ type: 'genesis' }, commit),
      verified,
    ],
    [
      'M5: a Proof may have no invalid commit certificate',
      proof({ type: 'genesis' }, shortCommit),
      noQuorum,
    ],
    [
      'M5: a Proof is not checked if it belongs to another epoch',
      proof({ type: 'commit', certificate: laterCommit }),
      unjudged,
    ],
  ]);

  it('V1: Evidence is checked by its two statements', () => {
    const said = (list: typeof chain) => ({
      signed: appendStatement(cluster, n0, list),
      headers: [],
    });
    const { index } = positionOf(itemAt(chain, -1));
    const fork = [...chain.slice(0, -1), entryOn(itemAt(chain, -2), batchOf(request))];
    const about = { culprit: n0, epoch, index, first: said(chain) };
    const evidence = (also: typeof chain): string =>
      answer(of({ kind: 'evidence', body: { ...about, second: said(also) } }));
    expect(evidence(chain)).toMatch(/do not contradict each other/u);
    expect(evidence(fork)).toMatch(verified);
  });
});

it('M5: the proof of a term of an earlier epoch closes no link', () => {
  const next = makeTestCluster(4, { epoch: 1, genesis: { index: 9, term: 5 } });
  const term = { type: 'suspicion', certificate: suspicionOf(cluster, 3) } as const;
  const late = cluster
    .signer(cluster.nodes[0]!)
    .signBody({ kind: 'proof', body: { term, commit: null } });
  expect(next.verifier.peerMessage(late)).toEqual({ type: 'other-epoch', epoch: 0 });
});
