/**
 * Checks the rule "updated on stable storage before responding to RPCs" (Raft paper, figure 2). When a message arrives,
 * the sender's disk must already have what the message claims. Terms must never decrease, and a node may vote only once
 * per term, even across restarts.
 */
import type {
  RecoveredState,
  StoreRecord,
  RaftVoteRecord,
} from '../../../../../src/consensus/model/record.ts';
import type { Hash, NodeId, Term } from '../../../../../src/consensus/model/ids.ts';
import type { RaftMessage } from '../../../../../src/consensus/raft/message.ts';
import type { RaftState } from '../../../../../src/consensus/raft/state.ts';
import type { LocalNodeStatus } from '../../../../../src/replica/clients/status.ts';
import { InvariantViolation, type InvariantChecker } from '../../checkers/checker.ts';

/**
 * Everything that a disk has ever held. Data that was deleted later still counts, because it was durable when the node
 * promised it.
 */
interface DurableState {
  term: Term;
  readonly votes: Map<Term, NodeId>;
  readonly entries: Set<Hash>;
}

export class RaftPersistenceChecker implements InvariantChecker<RaftMessage, RaftState> {
  readonly name = 'promises';
  readonly #kept = new Map<NodeId, DurableState>();

  #of(node: NodeId): DurableState {
    const known = this.#kept.get(node);
    if (known !== undefined) return known;
    const kept: DurableState = { term: 0 as Term, votes: new Map(), entries: new Set() };
    this.#kept.set(node, kept);
    return kept;
  }

  started(node: NodeId, { genesis, recent, tail, vote }: RecoveredState): void {
    const kept = this.#of(node);
    for (const { hash } of [genesis, ...recent, ...tail]) kept.entries.add(hash);
    if (vote !== null) this.#keepVote(node, vote);
    else if (kept.term > 0) this.#fail(node, 'nothing of a term', `its disk had ${kept.term}`);
  }

  stored(node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records) {
      if (record.type === 'entry') this.#of(node).entries.add(record.entry.hash);
      else if (record.type === 'vote') this.#keepVote(node, record.record);
    }
  }

  #keepVote(node: NodeId, { term, votedFor }: RaftVoteRecord): void {
    const kept = this.#of(node);
    if (term < kept.term) this.#fail(node, `its term is ${term}`, `it was ${kept.term}`);
    kept.term = term;
    const before = kept.votes.get(term);
    if (before !== undefined && before !== votedFor)
      this.#fail(node, `it votes for ${votedFor} in term ${term}`, `it voted for ${before}`);
    if (votedFor !== null) kept.votes.set(term, votedFor);
  }

  received(node: NodeId, from: NodeId, message: RaftMessage): void {
    switch (message.kind) {
      case 'append-entries':
      case 'transfer-leadership':
        this.#assertVoteDurable(from, message.term, from, `leads term ${message.term}`);
        break;
      case 'request-vote':
        if (message.isPreVote) return this.#assertTermDurable(from, message.term - 1, message.kind);
        return this.#assertVoteDurable(
          from,
          message.term,
          from,
          `is a candidate in term ${message.term}`,
        );
      case 'vote':
        // Skip a granted pre-vote, because it carries the candidate's term, which the voter has not stored.
        if (message.isPreVote && message.granted) return;
        if (message.granted)
          return this.#assertVoteDurable(
            from,
            message.term,
            node,
            `votes for ${node} in ${message.term}`,
          );
        return this.#assertTermDurable(from, message.term, message.kind);
      case 'append-entries-response':
        this.#assertTermDurable(from, message.term, message.kind);
        if (message.matched !== null && !this.#of(from).entries.has(message.matched.hash))
          this.#fail(
            from,
            `it has entry ${message.matched.index}`,
            'its disk never had that entry',
          );
        break;
      // These messages promise nothing that a crash could undo.
      case 'forward':
      case 'read-index':
      case 'read-index-response':
      case 'confirm-leader':
      case 'confirm-leader-response':
    }
  }

  /** The term and vote in memory must not contradict those on the disk. */
  polled(node: NodeId, _status: LocalNodeStatus, { term, votedFor }: RaftState): void {
    const kept = this.#of(node);
    if (term < kept.term)
      this.#fail(node, `it is in term ${term}`, `its disk is in term ${kept.term}`);
    const vote = kept.votes.get(term);
    if (vote !== undefined && vote !== votedFor)
      this.#fail(node, `it voted for ${votedFor} in term ${term}`, `its disk has ${vote}`);
  }

  #assertTermDurable(node: NodeId, term: number, what: string): void {
    const { term: durable } = this.#of(node);
    if (term > durable)
      this.#fail(node, `a ${what} of term ${term}`, `its disk is in term ${durable}`);
  }

  #assertVoteDurable(node: NodeId, term: Term, candidate: NodeId, what: string): void {
    const vote = this.#of(node).votes.get(term);
    if (vote !== candidate)
      this.#fail(
        node,
        `it ${what}`,
        `its disk records a vote for ${vote ?? 'nobody'} in that term`,
      );
  }

  #fail(node: NodeId, claim: string, but: string): never {
    throw new InvariantViolation(this.name, `${node} says: ${claim}; but ${but}`);
  }
}
