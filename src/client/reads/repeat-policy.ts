/**
 * C5: decides whether a late local read is worth repeating. A repeat gets past a slow node, but only lengthens a queue
 * that all reads share. As in TCP's RACK-TLP (RFC 8985), the answer to a later read tells the two apart. Without one,
 * the client repeats single reads, ever more rarely.
 */
import { backoffMs } from '../../base/backoff.ts';
import { minOf } from '../../base/collections.ts';
import type { NodeId } from '../../consensus/model/ids.ts';

/** After this time without an answer, a queue may have drained. */
export const LATENCY_VALID_MS = 10_000;
/** The time between two repeats while nothing is answered. */
const SILENCE_BACKOFF = { minMs: 800, maxMs: 10_000 } as const;

export class ReadRepeatPolicy {
  /** The last f+1 nodes that have answered, newest first. */
  #samples: readonly { readonly node: NodeId; readonly tookMs: number }[] = [];
  /** Their least latency. One of them is honest, so nodes that answer late on purpose cannot raise it. */
  #latency = { ms: 0, untilMs: -Infinity };
  /** The latency at the last call of `onFirstRead`, and the time of that call. */
  #previousMs = 0;
  #firstReadMs = -Infinity;
  /** The number of the newest answered attempt. Times cannot order attempts, because a browser's clock is coarse. */
  #answered = 0;
  #silence = { repeats: 0, untilMs: -Infinity };

  onAnswer(
    node: NodeId,
    { sentMs, number }: Readonly<Record<'sentMs' | 'number', number>>,
    nowMs: number,
    faults: number,
  ): void {
    if (sentMs < this.#firstReadMs) return;
    const others = this.#samples.filter((sample) => sample.node !== node).slice(0, faults);
    this.#samples = [{ node, tookMs: nowMs - sentMs }, ...others];
    const ms = others.length < faults ? 0 : minOf(this.#samples.map(({ tookMs }) => tookMs));
    this.#latency = { ms, untilMs: nowMs + LATENCY_VALID_MS };
    this.#answered = Math.max(this.#answered, number);
    this.endBackoff();
  }

  /** Called when a read begins while no other waits. One pause may have delayed all earlier ones, but it does not last. */
  onFirstRead(nowMs: number): void {
    this.#firstReadMs = nowMs;
    const { ms } = this.#latency;
    this.#latency.ms = Math.min(ms, this.#previousMs);
    this.#previousMs = ms;
  }

  endBackoff(): void {
    this.#silence = { repeats: 0, untilMs: -Infinity };
  }

  /** Whether a read has taken twice the latency, or half of its time, and a repeat can still be answered in time. */
  isLate(sentMs: number, deadlineMs: number, nowMs: number): boolean {
    const latencyMs = nowMs < this.#latency.untilMs ? this.#latency.ms : 0;
    const leftMs = deadlineMs - nowMs;
    return leftMs > latencyMs && nowMs - sentMs >= Math.min(2 * latencyMs, leftMs);
  }

  /** Returns whether a late read may go to another node now, and counts that repeat. */
  admit(attempt: number, nowMs: number): boolean {
    if (this.#answered > attempt) return true;
    const { repeats, untilMs } = this.#silence;
    if (nowMs < untilMs) return false;
    this.#silence = { repeats: repeats + 1, untilMs: nowMs + backoffMs(SILENCE_BACKOFF, repeats) };
    return true;
  }
}
