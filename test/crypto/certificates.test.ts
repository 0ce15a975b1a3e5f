/** N5, S2, E2, E4: tests certificates of quorums, which need only the public keys. Each case changes one thing. */
import { describe, expect, it } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import {
  electionBaseOf,
  certifiedPosition,
  certificateRankOf,
  type ElectionBase,
  type Certificate,
} from '../../src/consensus/model/certificate.ts';
import { positionOf, type VoteBundle } from '../../src/consensus/model/entry.ts';
import type { Epoch, Hash, LogIndex, NodeId, Term } from '../../src/consensus/model/ids.ts';
import { NO_POSITION } from '../../src/consensus/model/position.ts';
import type {
  NodeStatement,
  ResponseStatement,
  Signed,
  VoteStatement,
} from '../../src/consensus/model/statement.ts';
import {
  batchOf,
  bundleOf,
  certificateOf,
  chainOf,
  entryOn,
  makeTestCluster,
  requestOf,
  responseOf,
  suspicionOf,
  itemAt,
} from '../../scripts/lib/fixtures/crypto.ts';

const cluster = makeTestCluster(4);
const { nodes } = cluster;
const [n00, n01, n02, n03] = nodes as [NodeId, NodeId, NodeId, NodeId];
const stranger = 'n99' as NodeId;
const elsewhere = 'ab'.repeat(32) as Hash;
const later = makeTestCluster(4, { epoch: 1, genesis: { index: 9, term: 5 } });

type Verdict = { readonly type: string; readonly reason?: string };
const reasonOf = ({ type, reason }: Verdict): string => reason ?? type;

/** The same statements, except one that its signer has changed and signed again. */
function changed<S extends NodeStatement>(
  list: readonly Signed<S>[],
  at: number,
  change: Partial<S>,
): readonly Signed<S>[] {
  const { signer, statement } = itemAt(list, at);
  return list.with(at, cluster.signer(signer).sign({ ...statement, ...change }));
}

/** The same statements, one of which has another node's signature. */
function forged<S extends NodeStatement>(list: readonly Signed<S>[], at: number) {
  const { signer, statement } = itemAt(list, at);
  const { signature } = cluster.signer(n03).sign(statement);
  return list.with(at, { signer, statement, signature });
}

describe('N5: a certificate', () => {
  const chain = chainOf(cluster, 4);
  const [, second, third] = chain as [(typeof chain)[0], (typeof chain)[0], (typeof chain)[0]];
  const good = certificateOf(cluster, 'prepare', chain.slice(1), [0, 1, 3]);
  const commit = certificateOf(cluster, 'commit', chain.slice(1), [0, 1, 3]);
  const { responses, headers } = good;
  const long = chainOf(cluster, limits.certificateHeadersMax);
  const lowest = { accepted: positionOf(second) };
  const low = [0, 1, 2].reduce((list, at) => changed(list, at, lowest), responses);
  const withResponse = (at: number, change: Partial<ResponseStatement>): Certificate => ({
    ...good,
    responses: changed(responses, at, change),
  });
  const unaccepted = {
    ...commit,
    responses: changed(commit.responses, 0, { accepted: NO_POSITION }),
  };
  // Term 2 begins above chain[2]. Its Responses name entries of term 2, and reach down to term 1 by hash.
  const opening = { kind: 'term', bundle: bundleOf(cluster, 2) } as const;
  const opened = entryOn(third, opening, { term: 2 });
  const inTerm2 = cluster.quorum.map((id) => responseOf(cluster, id, 2, positionOf(opened)));
  const carried = { phase: 'prepare', responses: inTerm2 } as const;

  it.each<readonly [string, Certificate]>([
    ['different positions for each signer', good],
    [
      'different positions in the second phase',
      certificateOf(cluster, 'commit', chain.slice(1), [2, 0, 3]),
    ],
    [
      'a single header that the whole quorum named',
      certificateOf(cluster, 'prepare', chain.slice(4)),
    ],
    ['signatures of all voters', certificateOf(cluster, 'prepare', chain, [0, 0, 0, 4])],
    ['a prepared position without an accepted one, which does not count for a commit', unaccepted],
    [
      'no header above the one certified',
      { ...good, headers: headers.slice(0, 1), responses: low },
    ],
    ['the maximum number of headers', certificateOf(cluster, 'prepare', long.slice(1))],
    ['the first entry of its term', { ...carried, headers: [opened.header], hash: opened.hash }],
  ])('may have %s', (_, certificate) => {
    expect(reasonOf(cluster.makeVerifier().certificate(certificate))).toBe('verified');
  });

  const badSignature = /bad append-entries-response signature/u;
  const offChain = /that the quorum certificate lacks/u;
  const skipped = [second, entryOn(second, batchOf(requestOf(cluster)), { index: 5 })];
  const other = responseOf(cluster, n01, 1, positionOf(third), positionOf(second));
  const signedBy = (signer: NodeId) => cluster.signer(signer).sign(itemAt(responses, 2).statement);
  it.each<readonly [string, Certificate, RegExp]>([
    ['accepted positions for a commit', { ...good, phase: 'commit' }, offChain],
    ['prepared positions for a prepare', { ...unaccepted, phase: 'prepare' }, offChain],
    ['fewer signers than a quorum', { ...good, responses: responses.slice(1) }, /^no quorum$/u],
    ['empty list of Responses', { ...good, responses: [] }, /highest signed position|no quorum/u],
    [
      'a Response twice',
      { ...good, responses: responses.toSpliced(1, 0, itemAt(responses, 0)) },
      /listed twice/u,
    ],
    [
      'two Responses of one voter',
      { ...good, responses: responses.with(0, other) },
      /listed twice/u,
    ],
    ['signers in another order', { ...good, responses: responses.toReversed() }, /sorted/u],
    [
      'a signer that is no voter',
      { ...good, responses: responses.with(2, signedBy(stranger)) },
      /^n99 is not a voter$/u,
    ],
    ['a Response of another term', withResponse(1, { term: 2 as Term }), /epoch or term/u],
    ['a Response of another epoch', withResponse(1, { epoch: 1 as Epoch }), /epoch or term/u],
    [
      'an entry of an earlier term, which no counting certifies',
      { ...carried, headers: [third.header, opened.header], hash: third.hash },
      /epoch or term/u,
    ],
    [
      'a position on another chain',
      withResponse(0, { accepted: { index: 3 as LogIndex, hash: elsewhere } }),
      offChain,
    ],
    [
      'a position below the entry',
      withResponse(0, { accepted: positionOf(itemAt(chain, 0)) }),
      offChain,
    ],
    ['an empty position', withResponse(0, { accepted: NO_POSITION }), offChain],
    [
      'a position above the headers',
      withResponse(0, { accepted: { ...positionOf(itemAt(chain, 4)), index: 7 as LogIndex } }),
      offChain,
    ],
    [
      'a header with another parent',
      { ...good, headers: headers.with(2, { ...itemAt(headers, 2), parent: elsewhere }) },
      /hash chain is broken/u,
    ],
    ['missing header', { ...good, headers: headers.toSpliced(1, 1) }, /hash chain is broken/u],
    [
      'missing index',
      certificateOf(cluster, 'prepare', skipped, [1, 1, 1]),
      /hash chain is broken/u,
    ],
    [
      'a quorum certificate has a header beyond its highest signed position',
      { ...good, responses: low },
      /beyond its highest/u,
    ],
    [
      'header above the maximum number',
      certificateOf(cluster, 'prepare', long),
      /too many quorum certificate headers/u,
    ],
    ['empty list of headers', { ...good, headers: [] }, /has no headers/u],
    ['the hash of another header', { ...good, hash: third.hash }, /hash/u],
    ['forged first signature', { ...good, responses: forged(responses, 0) }, badSignature],
    ['forged last signature', { ...good, responses: forged(responses, 2) }, badSignature],
  ])('has no %s', (_, certificate, reason) => {
    expect(reasonOf(cluster.makeVerifier().certificate(certificate))).toMatch(reason);
  });

  it('counts no learner', () => {
    const joint = makeTestCluster(5, { learners: 1 });
    const [, entry] = chainOf(joint, 1);
    const certificate = certificateOf(joint, 'prepare', [entry!], [0, 0, 0]);
    const byLearner = responseOf(joint, itemAt(joint.nodes, 4), 1, positionOf(entry!));
    const withLearner = { ...certificate, responses: certificate.responses.with(2, byLearner) };
    expect(reasonOf(joint.verifier.certificate(withLearner))).toBe('n04 is not a voter');
  });

  it('is not checked if it belongs to another epoch', () => {
    const certificate = certificateOf(later, 'prepare', chainOf(later, 1));
    expect(cluster.verifier.certificate(certificate)).toEqual({ type: 'other-epoch', epoch: 1 });
    expect(later.verifier.certificate(certificate).type).toBe('verified');
  });
});

describe('S2: a suspicion certificate', () => {
  const { suspects } = suspicionOf(cluster, 5);
  const mixed = [3, 9, 4].flatMap(
    (wanted, i) => suspicionOf(cluster, wanted, [nodes[i]!]).suspects,
  );

  it.each<readonly [string, typeof suspects, number, RegExp]>([
    ['is valid if a quorum wants the term', suspects, 5, /verified/u],
    ['is valid if a quorum wants a later term', suspicionOf(cluster, 7).suspects, 5, /verified/u],
    ['is valid if the terms differ, but none is lower', mixed, 3, /verified/u],
    ['is invalid if one voter wants a lower term', mixed, 4, /did not ask for term 4/u],
    ['needs a quorum', suspects.slice(1), 5, /^no quorum$/u],
    ['needs at least one voter', [], 5, /./u],
    [
      'counts only voters',
      suspicionOf(cluster, 5, [n01, n02, stranger]).suspects,
      5,
      /not a voter/u,
    ],
    [
      'counts each voter once',
      suspicionOf(cluster, 5, [n00, n01, n01]).suspects,
      5,
      /listed twice/u,
    ],
    ['needs valid signatures', forged(suspects, 0), 5, /bad suspect signature/u],
    [
      'is not checked if it belongs to another epoch',
      suspicionOf(later, 5).suspects,
      5,
      /other-epoch/u,
    ],
  ])('%s', (_, said, term, reason) => {
    const verdict = cluster.makeVerifier().suspicion({ suspects: said }, term as Term);
    expect(reasonOf(verdict)).toMatch(reason);
  });
});

describe('E4: a vote bundle', () => {
  const chain = chainOf(cluster, 4);
  const prepared = electionBaseOf(certificateOf(cluster, 'prepare', chain.slice(2)));
  const { rank, position } = prepared;
  const { votes } = bundleOf(cluster, 2, prepared);
  const withVote = (change: Partial<VoteStatement>) => changed(votes, 1, change);
  const all = (change: Partial<VoteStatement>) =>
    [0, 1, 2].reduce((list, at) => changed(list, at, change), votes);
  const byStranger = cluster.signer(stranger).sign(itemAt(votes, 2).statement);
  const { epochStart: genesis } = cluster.keyring;
  const wrongGenesis = { ...genesis, position: { ...genesis.position, hash: elsewhere } };
  const index = 9 as LogIndex;

  it.each<readonly [string, VoteBundle['votes'], RegExp]>([
    ['is valid with a quorum of votes for one base', votes, /verified/u],
    ['is valid with votes for the genesis', bundleOf(cluster, 1).votes, /verified/u],
    ['needs a quorum', votes.slice(1), /^no quorum$/u],
    ['needs at least one vote', [], /has no votes/u],
    ['counts each voter once', [itemAt(votes, 0), ...votes], /listed twice/u],
    ['counts only voters', votes.with(2, byStranger), /not a voter/u],
    ['needs valid signatures', forged(votes, 0), /bad vote signature/u],
    [
      'counts no vote of another term',
      withVote({ term: 3 as Term }),
      /another term or log position/u,
    ],
    [
      'counts no vote for another base',
      withVote({ base: { ...position, hash: elsewhere } }),
      /another term or log position/u,
    ],
    [
      'counts no vote for a base at another index',
      withVote({ base: { ...position, index }, baseRank: { ...rank, index } }),
      /another term or log position/u,
    ],
    [
      'counts no vote for a base with another rank',
      withVote({ baseRank: { ...rank, term: 0 as Term } }),
      /another term or log position/u,
    ],
    ['E2: has a base of a lower term', all({ term: 1 as Term }), /earlier term/u],
    [
      'E2: has a base of this epoch',
      all({ baseRank: { ...rank, epoch: 1 as Epoch } }),
      /another epoch/u,
    ],
    [
      'E2: has the same index in rank and position of its base',
      all({ baseRank: { ...rank, index } }),
      /different indexes/u,
    ],
    ['E2: names the right genesis', bundleOf(cluster, 1, wrongGenesis).votes, /first entry/u],
    ['is not checked if it belongs to another epoch', bundleOf(later, 6).votes, /other-epoch/u],
  ])('%s', (_, said, reason) => {
    expect(reasonOf(cluster.makeVerifier().bundle({ votes: said }))).toMatch(reason);
  });

  it('E2: has no base below the genesis of the epoch', () => {
    const low: ElectionBase = {
      rank: { epoch: later.epoch, term: 5 as Term, index: 8 as LogIndex },
      position: { index: 8 as LogIndex, hash: elsewhere },
      certificate: null,
    };
    expect(later.verifier.bundle(bundleOf(later, 6, low)).type).toBe('invalid');
    expect(later.verifier.bundle(bundleOf(later, 6)).type).toBe('verified');
  });
});

describe('a base', () => {
  const chain = chainOf(cluster, 4);
  const certificate = certificateOf(cluster, 'prepare', chain.slice(2));
  const proven = electionBaseOf(certificate);
  const { epochStart: genesis } = cluster.keyring;
  const few = { ...certificate, responses: certificate.responses.slice(1) };

  it.each<readonly [string, ElectionBase, boolean]>([
    ['is valid if its certificate proves it', proven, true],
    [
      'may have a certificate of the second phase',
      electionBaseOf(certificateOf(cluster, 'commit', chain.slice(2))),
      true,
    ],
    [
      'must have the rank of its certificate',
      { ...proven, rank: { ...certificateRankOf(certificate), term: 2 as Term } },
      false,
    ],
    [
      'must have the position of its certificate',
      { ...proven, position: { ...certifiedPosition(certificate), hash: elsewhere } },
      false,
    ],
    ['needs a valid certificate', electionBaseOf(few), false],
    ['needs no certificate at the genesis', genesis, true],
    [
      'must have the term of the genesis, without a certificate',
      { ...genesis, rank: { ...genesis.rank, term: 1 as Term } },
      false,
    ],
    [
      'must have the epoch of the genesis, without a certificate',
      { ...genesis, rank: { ...genesis.rank, epoch: 1 as Epoch } },
      false,
    ],
    [
      'must have the position of the genesis, without a certificate',
      { ...genesis, position: positionOf(itemAt(chain, 0)) },
      false,
    ],
    ['needs a certificate above the genesis', { ...proven, certificate: null }, false],
  ])('%s', (_, base, isValid) => {
    expect(cluster.makeVerifier().base(base).type).toBe(isValid ? 'verified' : 'invalid');
  });

  it('has the rank (e, firstTerm - 1, index of the configuration entry) at the genesis of a later epoch', () => {
    const { keyring } = makeTestCluster(4, { epoch: 3, genesis: { index: 9, term: 5 } });
    expect(keyring.firstTerm).toBe(6);
    expect(keyring.epochStart.rank).toEqual({ epoch: 3, term: 5, index: 9 });
  });
});
