/** Stores the recent messages that the traitors have overheard, indexed for the attacks. */
import {
  certificateRankOf,
  type Certificate,
  type SuspicionCertificate,
} from '../../src/consensus/model/certificate.ts';
import type { Entry, VoteBundle, HashedHeader } from '../../src/consensus/model/entry.ts';
import type { ConfigurationChange } from '../../src/consensus/model/change.ts';
import type { Hash, NodeId } from '../../src/consensus/model/ids.ts';
import type { PeerMessage, ReadReply } from '../../src/consensus/model/message.ts';
import type { ClientRequest } from '../../src/consensus/model/request.ts';
import type {
  AppendEntriesStatement,
  ReadyToVoteStatement,
  ResponseStatement,
  Signed,
  SilentVoterStatement,
  SuspectStatement,
  VoteStatement,
} from '../../src/consensus/model/statement.ts';

/** For each kind, at least this many of the newest items are remembered. */
const KEPT = 256;

export interface ObservedMessage {
  readonly from: NodeId;
  readonly message: PeerMessage;
}

export class ObservedTraffic {
  readonly entries: Map<Hash, Entry> = new Map<Hash, Entry>();
  readonly links: Map<Hash, HashedHeader> = new Map<Hash, HashedHeader>();
  readonly appends: Signed<AppendEntriesStatement>[] = [];
  readonly responses: Signed<ResponseStatement>[] = [];
  readonly suspects: Signed<SuspectStatement>[] = [];
  readonly votes: Signed<VoteStatement>[] = [];
  readonly certificates: Certificate[] = [];
  readonly suspicions: SuspicionCertificate[] = [];
  readonly bundles: VoteBundle[] = [];
  readonly requests: ClientRequest[] = [];
  readonly recorded: ObservedMessage[] = [];
  /** The overheard configuration changes (G3), Ready statements (G7) and Silent statements (G9). */
  readonly changes: ConfigurationChange[] = [];
  readonly readies: Signed<ReadyToVoteStatement>[] = [];
  readonly silents: Signed<SilentVoterStatement>[] = [];
  /** The replies of honest nodes to clients' queries. */
  readonly replies: ReadReply[] = [];

  constructor(genesis: Entry) {
    this.entries.set(genesis.hash, genesis);
    this.links.set(genesis.hash, genesis);
  }

  learn(from: NodeId, message: PeerMessage): void {
    keep(this.recorded, { from, message });
    switch (message.kind) {
      case 'append-entries':
        keep(this.appends, message.signed);
        for (const entry of message.entries) this.#entry(entry);
        return this.#certificate(message.commit);
      case 'append-entries-response':
        return keep(this.responses, message.signed);
      case 'suspect':
        keep(this.suspects, message.signed);
        return this.#certificate(message.certificate);
      case 'request-vote':
        if (message.suspicion !== null) keep(this.suspicions, message.suspicion);
        return this.#certificate(message.certificate);
      case 'vote':
        return keep(this.votes, message.signed);
      case 'vote-refusal':
        return this.#certificate(message.certificate);
      case 'entries':
        for (const entry of message.body.entries) this.#entry(entry);
        return this.#certificate(message.body.commit);
      case 'forward':
        for (const request of message.body.requests) keep(this.requests, request);
        return;
      case 'proof':
        return this.#certificate(message.body.commit);
      case 'forward-change':
        return keep(this.changes, message.body);
      case 'ready':
        return keep(this.readies, message.signed);
      case 'silent':
        return keep(this.silents, message.signed);
      default:
      // No attack needs the other kinds of messages.
    }
  }

  learnReply(reply: ReadReply): void {
    keep(this.replies, reply);
  }

  repliesTo(nonce: string): readonly ReadReply[] {
    return this.replies.filter(({ signed }) => signed.statement.nonce === nonce);
  }

  #entry(entry: Entry): void {
    if (this.entries.has(entry.hash)) return;
    remember(this.entries, entry.hash, entry);
    remember(this.links, entry.hash, { header: entry.header, hash: entry.hash });
    const { content } = entry;
    if (content.kind === 'term') keep(this.bundles, content.bundle);
    else if (content.kind === 'batch')
      for (const request of content.requests) keep(this.requests, request);
  }

  #certificate(certificate: Certificate | null): void {
    if (certificate === null) return;
    const known = this.certificates.some(
      (other) => other.phase === certificate.phase && other.hash === certificate.hash,
    );
    if (!known) keep(this.certificates, certificate);
  }

  /** The chain from index `from` (inclusive) up to `hash`; null if one of its headers is unknown. */
  chainTo(hash: Hash, from: number): readonly HashedHeader[] | null {
    const chain: HashedHeader[] = [];
    let link = this.links.get(hash);
    while (link !== undefined && link.header.index >= from) {
      chain.push(link);
      if (link.header.index === from) return chain.reverse();
      link = this.links.get(link.header.parent);
    }
    return null;
  }

  /**
   * Returns the highest overheard certificate of a term before `belowTerm`. An honest candidate in `belowTerm` would
   * have to build on it.
   */
  highestCertificate(belowTerm: number): Certificate | null {
    let best: Certificate | null = null;
    for (const one of this.certificates) {
      const rank = certificateRankOf(one);
      if (rank.term >= belowTerm) continue;
      const before = best === null ? null : certificateRankOf(best);
      const higher =
        before === null ||
        rank.term > before.term ||
        (rank.term === before.term && rank.index > before.index);
      if (higher) best = one;
    }
    return best;
  }

  entryAt(position: { readonly hash: Hash }): Entry | null {
    return this.entries.get(position.hash) ?? null;
  }
}

function keep<T>(list: T[], item: T): void {
  list.push(item);
  if (list.length > 2 * KEPT) list.splice(0, list.length - KEPT);
}

const KEPT_ENTRIES = 4_096;

function remember<K, V>(map: Map<K, V>, key: K, value: V): void {
  map.set(key, value);
  if (map.size <= KEPT_ENTRIES) return;
  for (const oldest of map.keys()) {
    map.delete(oldest);
    return;
  }
}
