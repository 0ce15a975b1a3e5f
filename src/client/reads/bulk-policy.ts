/**
 * C8: decides when a large read that names its index asks only f+1 voters. A faulty one among them could answer late
 * every time, so all waits draw on one budget.
 */
import type { NodeId } from '../../consensus/model/ids.ts';
import type { ClientLink } from '../connection/link.ts';

/** The budget: the client waits this long for stragglers in each period. */
export const BULK_WAIT_MS = 250;
export const BULK_PERIOD_MS = 10_000;

/** The voters that a round has asked so far. */
export interface FirstVoters {
  readonly ids: readonly NodeId[];
  /** When the round asks the others. */
  untilMs: number;
  /** When the latest answer came; null before the first. */
  answeredMs: number | null;
}

export class BulkReadPolicy {
  #leftMs = BULK_WAIT_MS;
  #periodEndMs = -Infinity;

  /** Chooses `faults + 1` of the links. Returns null if all voters must be asked. `previousMs` is the last round's duration. */
  choose(
    links: readonly ClientLink[],
    faults: number,
    nowMs: number,
    previousMs: number,
  ): FirstVoters | null {
    if (nowMs >= this.#periodEndMs)
      [this.#leftMs, this.#periodEndMs] = [BULK_WAIT_MS, nowMs + BULK_PERIOD_MS];
    if (this.#leftMs <= 0 || links.length <= faults) return null;
    const ids = links.slice(0, faults + 1).map(({ id }) => id);
    return { ids, untilMs: nowMs + BULK_WAIT_MS + 2 * previousMs, answeredMs: null };
  }

  /** The first answer shows how long the read takes. All time after it counts as waiting. */
  onAnswer(first: FirstVoters, nowMs: number): void {
    this.#leftMs -= nowMs - (first.answeredMs ?? nowMs);
    first.answeredMs = nowMs;
    first.untilMs = nowMs + this.#leftMs;
  }

  /** Called if the first voters are late, refuse or disagree. All voters are then asked for a whole period. */
  onFailure(nowMs: number): void {
    [this.#leftMs, this.#periodEndMs] = [0, nowMs + BULK_PERIOD_MS];
  }
}
