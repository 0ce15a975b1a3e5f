/**
 * C5, C8: one request to all voters of an epoch. It carries the queries of several polls, and each poll evaluates the
 * answers separately.
 */
import { backoffMs } from '../../base/backoff.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import { readErrorCode } from '../../machine/error-result.ts';
import { encodeHostQuery } from '../../machine/host-query.ts';
import { encodeAwaitedQuery } from '../../wire/awaited-query.ts';
import type { CommandType } from '../answers.ts';
import type { ClientIdentity } from '../identity.ts';
import type { CountedAnswers } from '../ports.ts';
import type { VoterAnswer, VoterAnswers } from './voter-answers.ts';

/** The backoff before the client asks again if voters answered before they had applied the entry. */
const RETRY_BACKOFF = { minMs: 10, maxMs: 100 } as const;

export interface EncodedResult {
  /** The index of the last entry in the state that the answer describes. */
  readonly applied: number;
  readonly bytes: Uint8Array;
}

/** A query, and the function that decides what the answers prove. */
export interface EncodedPoll<T> {
  readonly type: CommandType;
  /** The same bytes as those of the command that goes through the log. */
  readonly bytes: Uint8Array;
  /**
   * An answer counts if its state contains this entry. If this is null, the state must contain everything that was
   * committed before the poll began.
   */
  readonly since: number | null;
  /** Returns what the answers of different voters prove together, or null. Up to `faults` of them may be false. */
  readonly judge: (results: readonly EncodedResult[], faults: number) => T | null;
}

export interface PendingPoll extends EncodedPoll<unknown> {
  readonly resolve: (found: unknown) => void;
}

export interface PollRoundOptions {
  /** Only answers with this nonce count. */
  readonly nonce: string;
  readonly polls: readonly PendingPoll[];
  readonly answers: VoterAnswers;
  /** How often the voters have been asked, including this time. */
  readonly round: number;
  /** Whether the log may not have reached the entry yet. */
  readonly isPatient: boolean;
  readonly endMs: number;
  readonly onCounted: ((counted: CountedAnswers) => void) | undefined;
}

export class PollRound {
  readonly options: PollRoundOptions;
  /** The polls without an answer. */
  readonly open: Set<PendingPoll>;
  /** Voters should answer once they have applied this entry; 0 if they should not wait. */
  readonly since: number;
  /** The signed request in two forms: for voters that can wait for an entry, and for those that cannot. */
  readonly #frames = new Map<boolean, Uint8Array>();
  readonly asked: Set<NodeId> = new Set();
  retryAtMs: number = Infinity;

  constructor(options: PollRoundOptions) {
    const { polls, answers } = options;
    this.options = options;
    this.open = new Set(polls);
    this.since = Math.max(...polls.map(({ since }) => since ?? answers.awaited));
  }

  /** `waits`: whether the voter may wait for the entry. Nodes of earlier releases cannot. */
  frame(waits: boolean, identity: Pick<ClientIdentity, 'read'>): Uint8Array {
    const known = this.#frames.get(waits);
    if (known !== undefined) return known;
    const { nonce, polls } = this.options;
    const query = encodeHostQuery({ type: 'all', queries: polls.map(({ bytes }) => bytes) });
    const { since } = this;
    const frame = identity.read(nonce, waits ? encodeAwaitedQuery({ since, query }) : query);
    this.#frames.set(waits, frame);
    return frame;
  }

  /** Resolves each poll that the answers decide. Returns the polls whose results did not fit into the answers. */
  settle(): readonly PendingPoll[] {
    const { polls, answers, onCounted } = this.options;
    const { faults } = answers;
    const latest = answers.since(null);
    const overflowed: PendingPoll[] = [];
    for (const [at, poll] of polls.entries()) {
      const counted = poll.since === null ? latest : answers.since(poll.since);
      // Up to f answers may all come from faulty voters.
      if (!this.open.has(poll) || counted.length <= faults) continue;
      const results = counted.map((answer) => resultAt(answer, at));
      const hasOverflowed = at > 0 && results.filter(didNotFit).length > faults;
      const found = hasOverflowed ? null : poll.judge(results, faults);
      if (hasOverflowed) overflowed.push(poll);
      else if (found === null) continue;
      else {
        onCounted?.({ since: poll.since, counted, lowest: answers.lowest });
        poll.resolve(found);
      }
      this.open.delete(poll);
    }
    return overflowed;
  }

  /** Decides when to ask again, after an answer that leaves polls open. */
  scheduleRetry(nowMs: number): void {
    const { answers, round } = this.options;
    if (!answers.isQuorum) return;
    // Nodes of earlier releases do not wait for the entry.
    const isEarly = answers.since(this.since).length < answers.size;
    // No voter has applied the bound yet. A new round makes all of them wait for it.
    const isFutile =
      answers.awaited === answers.bound &&
      [...this.open].every(({ since }) => answers.since(since).length === 0);
    const isDue = !isEarly && (isFutile || answers.size === this.asked.size);
    const pauseMs = backoffMs(RETRY_BACKOFF, round - 1);
    this.retryAtMs = Math.min(this.retryAtMs, isDue ? nowMs : nowMs + pauseMs);
  }
}

function resultAt({ signed, results }: VoterAnswer, at: number): EncodedResult {
  return { applied: signed.statement.applied, bytes: results[at] as Uint8Array };
}

/** The polls of a round share the size limit of its answer. The first poll may use all of it. */
function didNotFit({ bytes }: EncodedResult): boolean {
  const code = readErrorCode(bytes);
  return code === 'result-too-large' || code === 'busy';
}
