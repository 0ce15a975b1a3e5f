/** Everything that traitors have learned from the frames in the network, as far as attacks need it. */
import type { LogIndex, NodeId, Term } from '../../../src/consensus/model/ids.ts';
import type { EntryHeader } from '../../../src/consensus/model/header.ts';
import { lastSequenceNumber, type ClientRequest } from '../../../src/consensus/model/request.ts';
import { entryIdOf, type RaftEntryId } from '../../../src/consensus/raft/log.ts';
import type { RaftAppendEntries, RaftMessage } from '../../../src/consensus/raft/message.ts';

export class ObservedRaftTraffic {
  /** The highest term in any message, except in pre-votes. */
  term = 0 as Term;
  /** The last known leader, and its term. */
  leader: { readonly node: NodeId; readonly term: Term } | null = null;
  /** The latest timestamp of an entry. */
  timestamp: number;
  /** The last known leader's log, as far as it was sent. */
  readonly #entryIds = new Map<LogIndex, RaftEntryId>();
  /** The highest leaderCommit that was sent to each node. */
  readonly #commitSent = new Map<NodeId, LogIndex>();
  /** The highest sequence number that each client has used. */
  readonly #numbers = new Map<string, bigint>();
  readonly #genesis: RaftEntryId;

  constructor(genesis: { readonly header: EntryHeader; readonly hash: RaftEntryId['hash'] }) {
    this.#genesis = entryIdOf(genesis);
    this.timestamp = genesis.header.timestamp;
  }

  learn(from: NodeId, to: NodeId, message: RaftMessage): void {
    switch (message.kind) {
      case 'append-entries':
        return this.#leads(from, to, message);
      case 'forward':
        return this.#requests(message.requests);
      case 'request-vote':
      case 'vote':
        if (!message.isPreVote) this.#inTerm(message.term);
        break;
      case 'append-entries-response':
      case 'transfer-leadership':
      case 'confirm-leader':
      case 'confirm-leader-response':
        return this.#inTerm(message.term);
      case 'read-index':
      case 'read-index-response':
    }
  }

  #inTerm(term: Term): void {
    if (term > this.term) this.term = term;
  }

  #leads(node: NodeId, to: NodeId, message: RaftAppendEntries): void {
    const { term, previous, previousTerm, entries, committed } = message;
    this.#inTerm(term);
    if (this.leader === null || term >= this.leader.term) this.leader = { node, term };
    this.#entryIds.set(previous.index, { ...previous, term: previousTerm });
    for (const entry of entries) {
      this.#entryIds.set(entry.header.index, entryIdOf(entry));
      this.timestamp = Math.max(this.timestamp, entry.header.timestamp);
      if (entry.content.kind === 'batch') this.#requests(entry.content.requests);
    }
    if (committed > this.commitSentTo(to)) this.#commitSent.set(to, committed);
  }

  #requests(requests: readonly ClientRequest[]): void {
    for (const { statement } of requests) {
      const last = lastSequenceNumber(statement);
      if (last > this.nextNumber(statement.client) - 1n) this.#numbers.set(statement.client, last);
    }
  }

  entryIdAt(index: LogIndex): RaftEntryId | null {
    return index === this.#genesis.index ? this.#genesis : (this.#entryIds.get(index) ?? null);
  }

  /** An upper bound for the commit index that a node knows. */
  commitSentTo(node: NodeId): LogIndex {
    return this.#commitSent.get(node) ?? this.#genesis.index;
  }

  nextNumber(client: string): bigint {
    return (this.#numbers.get(client) ?? 0n) + 1n;
  }
}
