/**
 * C5: linearizable reads without the log. The client asks all voters until f+1 of them agree. If they do not in time,
 * the read goes through the log like a write.
 */
import { backoffMs } from '../../base/backoff.ts';
import { equalBytes } from '../../base/bytes.ts';
import { minOf } from '../../base/collections.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import type { CommandType } from '../answers.ts';
import type { QuorumPoller } from './polls.ts';
import type { CallOptions, ClientClock } from '../ports.ts';
import type { EncodedVoterResult } from './poll-round.ts';
import { findAgreeingAnswers } from './poll-answer-collector.ts';

/** After a failure, reads go through the log for this time, which doubles with each further failure. */
const BACKOFF = { minMs: 100, maxMs: 30_000 } as const;

/** The result on which f+1 voters agree, and an index that all of them have applied. */
export interface QuorumReadResult {
  readonly index: number;
  readonly result: Uint8Array;
  /** One of these voters. */
  readonly voter: NodeId;
}

export class QuorumReader {
  readonly #clock: ClientClock;
  readonly #polls: QuorumPoller;
  #failures = 0;
  #notBeforeMs = 0;

  constructor(clock: ClientClock, polls: QuorumPoller) {
    this.#clock = clock;
    this.#polls = polls;
  }

  /**
   * Returns null if the read has to go through the log.
   * @throws TangaroaError if the caller's time ends, or its signal fires
   */
  async ask(
    type: CommandType,
    bytes: Uint8Array,
    options: CallOptions | undefined,
  ): Promise<QuorumReadResult | null> {
    if (this.#clock.monotonicMs() < this.#notBeforeMs) return null;
    const agreed = await this.#polls.inquire(
      { type, bytes, since: null, judge: agreedResult },
      options,
    );
    if (agreed !== null) this.#failures = 0;
    else this.#onFailure(this.#clock.monotonicMs());
    return agreed;
  }

  /** Reads that fail during one backoff period count as one failure. */
  #onFailure(nowMs: number): void {
    if (nowMs < this.#notBeforeMs) return;
    this.#notBeforeMs = nowMs + backoffMs(BACKOFF, this.#failures++);
  }
}

/** Finds a result that more than `faults` voters gave, so that one of them is honest. */
function agreedResult(
  answers: readonly EncodedVoterResult[],
  faults: number,
): QuorumReadResult | null {
  const group = findAgreeingAnswers(answers, faults, (a, b) => equalBytes(a.bytes, b.bytes));
  if (group[0] === undefined) return null;
  return {
    index: minOf(group.map(({ applied }) => applied)),
    result: group[0].bytes,
    voter: group[0].voter,
  };
}
