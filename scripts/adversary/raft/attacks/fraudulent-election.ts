/** Lets a traitor win any election, because voters trust what it claims about its log. */
import type { Entry } from '../../../../src/consensus/model/entry.ts';
import type { LogIndex, NodeId, Term } from '../../../../src/consensus/model/ids.ts';
import type { RaftEntryId } from '../../../../src/consensus/raft/log.ts';
import type { RaftMessage } from '../../../../src/consensus/raft/message.ts';
import type { IncomingMessage, SenderId } from '../../attack.ts';
import type { RaftTraitor } from '../traitor.ts';

/** The length of the traitor's alleged log, which is longer than all others. */
const FAR_AHEAD = 1_000_000;

export class RaftFraudulentElection {
  readonly #me: RaftTraitor;
  readonly #wins: (term: Term) => void;
  readonly #votes = new Set<NodeId>();
  #term = 0 as Term;
  #isOver = true;

  /** `wins` is called once, when a majority has voted. */
  constructor(me: RaftTraitor, wins: (term: Term) => void) {
    this.#me = me;
    this.#wins = wins;
  }

  /**
   * Asks for votes in the next term. The request claims to be a leadership transfer, so that voters grant it although a
   * leader is active.
   */
  begin(voters: readonly NodeId[]): void {
    const { overheard } = this.#me;
    this.#term = (overheard.term + 1) as Term;
    this.#votes.clear();
    this.#isOver = false;
    const last = { index: FAR_AHEAD as LogIndex, term: overheard.term };
    this.#me.log(`asks for votes in term ${this.#term}, and says that its log is far ahead`);
    for (const voter of voters)
      this.#me.send(voter, {
        kind: 'request-vote',
        term: this.#term,
        isPreVote: false,
        isTransfer: true,
        last,
      });
  }

  /** Counts the votes, and hides this term's votes and Responses from the traitor's own core. */
  onReceive(
    message: IncomingMessage<RaftMessage>,
    from: SenderId,
  ): readonly IncomingMessage<RaftMessage>[] {
    if (message.kind !== 'vote' && message.kind !== 'append-entries-response') return [message];
    if (this.#term === 0 || message.term !== this.#term) return [message];
    if (message.kind === 'vote' && message.granted && !this.#isOver) this.#count(from as NodeId);
    return [];
  }

  #count(voter: NodeId): void {
    this.#votes.add(voter);
    if (this.#votes.size + 1 < this.#me.majority) return;
    this.#isOver = true;
    this.#me.log(`leads term ${this.#term}: ${[...this.#votes].join(' ')} voted for it`);
    this.#wins(this.#term);
  }
}

/** Sends entries after `previous` as the leader of `term`, all of them as committed. */
export function sendEntriesAsCommitted(
  me: RaftTraitor,
  to: NodeId,
  term: Term,
  previous: RaftEntryId,
  entries: readonly Entry[],
): void {
  const { index, hash, term: previousTerm } = previous;
  me.send(to, {
    kind: 'append-entries',
    term,
    previous: { index, hash },
    previousTerm,
    entries,
    committed: (index + entries.length) as LogIndex,
  });
}
