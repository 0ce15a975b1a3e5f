/**
 * Creates the traitors' messages, signed with their own keys, and certificates from the real signatures of other nodes.
 */
import type { Certificate, SuspicionCertificate } from '../../src/consensus/model/certificate.ts';
import {
  headerKindOf,
  positionOf,
  type EntryContent,
  type Entry,
  type VoteBundle,
  type HashedHeader,
} from '../../src/consensus/model/entry.ts';
import type { EntryHeader } from '../../src/consensus/model/header.ts';
import { makeEntry } from '../lib/protocol/make-entry.ts';
import type {
  Epoch,
  LogIndex,
  NodeId,
  AppendEntriesSequence,
  Term,
} from '../../src/consensus/model/ids.ts';
import type {
  AppendEntries,
  AppendEntriesResponse,
  PeerMessageBody,
  PeerMessage,
  RequestVote,
  SuspectMessage,
  TransferLeadership,
  Vote,
  VoteRefusal,
} from '../../src/consensus/model/message.ts';
import {
  NO_POSITION,
  type Position,
  type CertificateRank,
} from '../../src/consensus/model/position.ts';
import type {
  ResponseStatement,
  Signed,
  SuspectReason,
  VoteStatement,
} from '../../src/consensus/model/statement.ts';
import { encodeEntryContent } from '../../src/wire/payload.ts';
import type { TraitorCoordinator } from './coordination.ts';

/** A base with its rank and certificate, as RequestVotes, Votes and refusals carry it. */
export interface RankedElectionBase {
  readonly rank: CertificateRank;
  readonly position: Position;
  readonly certificate: Certificate | null;
}

export class MessageForger {
  readonly #coordinator: TraitorCoordinator;

  constructor(coordinator: TraitorCoordinator) {
    this.#coordinator = coordinator;
  }

  get genesisBase(): RankedElectionBase {
    const { entry } = this.#coordinator.genesis;
    const { index, term } = entry.header;
    return {
      rank: { epoch: this.#coordinator.epoch, term, index },
      position: positionOf(entry),
      certificate: null,
    };
  }

  /** An entry after `parent`, with any term, time and content. */
  entry(
    parent: { readonly header: EntryHeader; readonly hash: Entry['hash'] },
    term: number,
    given: Exclude<EntryContent, { kind: 'malformed' }>,
    timestamp: number = parent.header.timestamp,
  ): Entry {
    // A9: voters would refuse a batch that is not metered, before they see what else is wrong with it.
    const content = given.kind === 'batch' ? { isMetered: true, ...given } : given;
    const fields = {
      index: (parent.header.index + 1) as LogIndex,
      epoch: this.#coordinator.epoch,
      term: term as Term,
      parent: parent.hash,
      kind: headerKindOf(content),
      timestamp,
    };
    return makeEntry(
      fields,
      encodeEntryContent(content),
      content,
      this.#coordinator.context.digest,
    );
  }

  #epochAndTerm(term: number): { readonly epoch: Epoch; readonly term: Term } {
    return { epoch: this.#coordinator.epoch, term: term as Term };
  }

  /** The fields that requests for votes, votes and refusals share. */
  #voteFields(
    term: number,
    { rank: baseRank, position: base }: RankedElectionBase,
  ): Omit<VoteStatement, 'kind'> {
    return { ...this.#epochAndTerm(term), baseRank, base };
  }

  append(
    leader: NodeId,
    fields: {
      readonly term: number;
      readonly previous: Position;
      readonly head: Position;
      readonly sequence: number;
    },
    entries: readonly Entry[] = [],
    commit: Certificate<'commit'> | null = null,
  ): AppendEntries {
    const { term, previous, head } = fields;
    const sequence = fields.sequence as AppendEntriesSequence;
    const kind = 'append-entries';
    const statement = { kind, ...this.#epochAndTerm(term), previous, head, sequence } as const;
    return { kind, signed: this.#coordinator.signer(leader).sign(statement), entries, commit };
  }

  response(
    voter: NodeId,
    term: number,
    accepted: Position,
    prepared: Position = NO_POSITION,
  ): AppendEntriesResponse {
    const kind = 'append-entries-response';
    const statement = { kind, ...this.#epochAndTerm(term), accepted, prepared } as const;
    return { kind, signed: this.#coordinator.signer(voter).sign(statement) };
  }

  suspect(
    voter: NodeId,
    wanted: number,
    reason: SuspectReason,
    certificate: Certificate | null = null,
  ): SuspectMessage {
    const { epoch, term } = this.#epochAndTerm(wanted);
    const statement = { kind: 'suspect', epoch, wanted: term, reason } as const;
    const signed = this.#coordinator.signer(voter).sign(statement);
    return { kind: 'suspect', signed, certificate };
  }

  requestVote(
    candidate: NodeId,
    term: number,
    base: RankedElectionBase,
    suspicion: SuspicionCertificate | null,
  ): RequestVote {
    const signed = this.#coordinator
      .signer(candidate)
      .sign({ kind: 'request-vote', ...this.#voteFields(term, base) });
    return { kind: 'request-vote', signed, certificate: base.certificate, suspicion };
  }

  vote(voter: NodeId, term: number, base: RankedElectionBase): Vote {
    return {
      kind: 'vote',
      signed: this.#coordinator
        .signer(voter)
        .sign({ kind: 'vote', ...this.#voteFields(term, base) }),
    };
  }

  refusal(voter: NodeId, term: number, base: RankedElectionBase): VoteRefusal | null {
    if (base.certificate === null) return null;
    const signed = this.#coordinator
      .signer(voter)
      .sign({ kind: 'vote-refusal', ...this.#voteFields(term, base) });
    return { kind: 'vote-refusal', signed, certificate: base.certificate };
  }

  resignation(leader: NodeId, term: number, wanted: number): TransferLeadership {
    const kind = 'transfer-leadership';
    const statement = { kind, ...this.#epochAndTerm(term), wanted: wanted as Term } as const;
    return { kind, signed: this.#coordinator.signer(leader).sign(statement) };
  }

  /**
   * Signs a message whose statement contains only the digest of its body: FetchEntries, Entries, Forward, Proof or
   * Evidence.
   */
  body(author: NodeId, body: PeerMessageBody): PeerMessage {
    return this.#coordinator.signer(author).signBody(body);
  }

  /**
   * N5: builds a certificate for the first entry of `chain` from the given Responses, one for each signer. Returns null
   * if they are too few for a quorum. The method does not check terms, so the certificate may be invalid.
   */
  certificate<P extends 'prepare' | 'commit'>(
    phase: P,
    chain: readonly HashedHeader[],
    responses: readonly Signed<ResponseStatement>[],
  ): Certificate<P> | null {
    const first = chain[0];
    if (first === undefined) return null;
    const counted = new Map<NodeId, { signed: Signed<ResponseStatement>; index: number }>();
    for (const signed of responses) {
      const { accepted, prepared } = signed.statement;
      const { index, hash } = phase === 'prepare' ? accepted : prepared;
      if (chain[index - first.header.index]?.hash === hash)
        counted.set(signed.signer, { signed, index });
    }
    if (counted.size < this.#coordinator.quorum) return null;
    const taken = [...counted.values()]
      .sort((a, b) => a.index - b.index)
      .slice(0, this.#coordinator.quorum);
    const highest = (taken.at(-1) as { index: number }).index;
    return {
      phase,
      headers: chain.slice(0, highest - first.header.index + 1).map(({ header }) => header),
      hash: first.hash,
      responses: taken.map(({ signed }) => signed).sort((a, b) => (a.signer < b.signer ? -1 : 1)),
    };
  }

  /**
   * E4: builds a vote bundle for a base from overheard votes and the traitors' own. Returns null if these are too few
   * for a quorum.
   */
  bundleFor(term: number, base: RankedElectionBase): VoteBundle | null {
    const { overheard, traitors, quorum } = this.#coordinator;
    const found = new Map<NodeId, Vote['signed']>();
    for (const signed of overheard.votes) {
      const { statement } = signed;
      if (statement.term === term && statement.base.hash === base.position.hash)
        found.set(signed.signer, signed);
    }
    for (const id of traitors) found.set(id, this.vote(id, term, base).signed);
    if (found.size < quorum) return null;
    return { votes: [...found.values()].sort((a, b) => (a.signer < b.signer ? -1 : 1)) };
  }
}
