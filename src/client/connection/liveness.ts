/** L8: decides when a client probes a silent connection, and when it gives that connection up. */
import { backoffMs } from '../../base/backoff.ts';
import type { Connection } from '../ports.ts';

/** Nodes ping an idle link a little earlier, so a client that sees their pings sends no probes. */
const PROBE_AFTER_MS = 12_000;
/**
 * The time within which something must arrive after a probe or a query. It grows beyond `minMs` only for frames whose
 * progress the client cannot see.
 */
const ANSWER_TIMEOUT = { minMs: 14_000, maxMs: 240_000 } as const;
/**
 * A verdict needs a second look, this much later. A process that wakes from suspension runs its timers before it reads
 * what has arrived.
 */
const SECOND_LOOK_MS = 1_000;
/** This many queued bytes may delay a query by longer than `ANSWER_TIMEOUT.minMs`. */
const LARGE_BYTES = 65_536;

/** After a doubtful drop, the longer timeout applies to a silence that begins this soon on the next connection. */
const RETRY_WINDOW_MS = 10_000;
/** Once a frame has needed the longer timeout, the link counts as slow for this long. */
const SLOW_LINK_MS = 600_000;

/** A link counts as transferring for a while after it has received so many bytes of one frame, or more of that frame. */
const TRANSFER = { bytes: 16_384, lastsMs: 2_000 } as const;

type Traffic = Pick<Connection, 'bufferedBytes' | 'receivedBytes'>;

/** The liveness of one link, across its connections. */
export class LivenessMonitor {
  #heardMs = 0;
  #receivedBytes: number | null = null;
  /** When this silence was probed. */
  #probedMs: number | null = null;
  #lastProbeMs = 0;
  #overdueMs: number | null = null;
  /** Whether a large frame was queued during this silence. */
  #isBehind = false;
  /** How many connections were given up while a large frame may have been in transit, and until when they count. */
  #doubtfulDrops = 0;
  #slowUntilMs = 0;
  /** The bytes that have arrived since the last whole frame; null until the next check has noted where they begin. */
  #partialBytes: number | null = null;
  #transferredMs = -Infinity;

  onUp(nowMs: number): void {
    this.#partialBytes = null;
    this.#transferredMs = -Infinity;
    this.#slowUntilMs = Math.max(this.#slowUntilMs, nowMs + RETRY_WINDOW_MS);
    this.#endSilence(nowMs);
  }

  onFrame(nowMs: number, bytes: number): void {
    this.#partialBytes = null;
    if (bytes >= TRANSFER.bytes) this.#transferredMs = nowMs;
    this.onReceive(nowMs);
  }

  isTransferring(nowMs: number): boolean {
    return nowMs - this.#transferredMs < TRANSFER.lastsMs;
  }

  onReceive(nowMs: number): void {
    if (this.#doubtfulDrops > 0 && this.silentMs(nowMs) >= PROBE_AFTER_MS + ANSWER_TIMEOUT.minMs)
      this.#slowUntilMs = nowMs + SLOW_LINK_MS;
    if (nowMs > this.#slowUntilMs) this.#doubtfulDrops = 0;
    this.#endSilence(nowMs);
  }

  silentMs(nowMs: number): number {
    return nowMs - this.#heardMs;
  }

  /** `askedMs` is the time of the oldest query that no frame has followed, or null if there is none. */
  check(nowMs: number, traffic: Traffic, askedMs: number | null): 'alive' | 'probe' | 'dead' {
    const { bufferedBytes, receivedBytes } = traffic;
    if (receivedBytes !== this.#receivedBytes) this.onReceive(nowMs);
    const newBytes = (receivedBytes ?? 0) - (this.#receivedBytes ?? 0);
    this.#partialBytes = this.#partialBytes === null ? 0 : this.#partialBytes + newBytes;
    if (newBytes > 0 && this.#partialBytes >= TRANSFER.bytes) this.#transferredMs = nowMs;
    this.#receivedBytes = receivedBytes;
    this.#isBehind ||= bufferedBytes >= LARGE_BYTES;
    // Pings do not end the wait for an answer. If a query was lost, only the answer to a probe shows that the node serves.
    const quietMs =
      nowMs - Math.min(this.#heardMs, Math.max(askedMs ?? Infinity, this.#lastProbeMs));
    if (this.#probedMs === null && quietMs >= PROBE_AFTER_MS) {
      this.#probedMs = nowMs;
      this.#lastProbeMs = nowMs;
      return 'probe';
    }
    // Browsers report only whole frames, and no platform reports how much of a frame has left.
    const mayBeSlow = this.#isBehind || (askedMs !== null && receivedBytes === null);
    // A query counts as a probe, unless a large frame may delay its answer.
    const queriedMs = askedMs === null || mayBeSlow ? Infinity : Math.max(askedMs, this.#heardMs);
    const waitedMs = nowMs - Math.min(this.#probedMs ?? Infinity, queriedMs);
    // Each doubtful drop quadruples the timeout, so that a slow link delivers its frame after few attempts.
    if (waitedMs < backoffMs(ANSWER_TIMEOUT, mayBeSlow ? 2 * this.#doubtfulDrops : 0))
      return 'alive';
    this.#overdueMs ??= nowMs;
    if (nowMs - this.#overdueMs < SECOND_LOOK_MS) return 'alive';
    if (mayBeSlow) this.#doubtfulDrops++;
    return 'dead';
  }

  #endSilence(nowMs: number): void {
    this.#heardMs = nowMs;
    this.#probedMs = null;
    this.#overdueMs = null;
    this.#isBehind = false;
  }
}
