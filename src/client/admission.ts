/**
 * C14: decides which waiting calls a client sends. Like TCP's congestion window, the _window_ bounds the bytes that are
 * outstanding. It follows Little's law: it is the number of bytes that get answered within the target latency. The other
 * calls wait in the client, where giving up costs the cluster nothing.
 *
 * Only accepted answers and the clock change the window, so a node gains nothing by trickling bytes.
 */
import { limits } from '../base/limits.ts';
import { isReadCommand, type CommandType } from './answers.ts';
import type { WaitingCaller } from './deadlines.ts';
import type { ClientClock } from './ports.ts';

/**
 * The window shrinks below this only if calls miss their deadlines. Otherwise the many clients of a busy cluster would
 * stop batching small calls, and make it busier.
 */
const SMALL_WINDOW_BYTES = 8_192;
const FIRST_WINDOW_BYTES = 65_536;
/** Half of what a node queues for a client before it drops frames (L2). */
const WINDOW_BYTES_MAX: number = limits.clientQueueBytesMax / 2;
/** A read counts for at least this, because its answer may be much larger than the last ones. */
const READ_BYTES_MIN = 1_024;
/**
 * The target latency is the base latency times this factor, plus `QUEUEING_MS`. That is less than the shortest timeout
 * of a repeat (C4), and the factor lets the window grow quickly over a long distance.
 */
const BASE_FACTOR = 1.5;
const QUEUEING_MS = 150;
/** Clients that share a link take each other's queues for distance. The bound keeps their targets from rising forever. */
const TARGET_MS_MAX = 3_000;
/**
 * The target is at most the `usual` share of the calls' timeout. Over a long distance it may take up to `max`, because
 * the window grows only if the target exceeds the least latency.
 */
const TIMEOUT_SHARE = { usual: 0.5, max: 0.8, leastFactor: 1.25 } as const;
/**
 * A waiting call is sent only while the usual latency and four deviations remain until its deadline, but at least 1.5
 * latencies. Three targets always suffice, because a longer latency is a stall.
 */
const NEEDED = { deviations: 4, latenciesMin: 1.5, targetsMax: 3 } as const;
/** A call that has waited less than this share of its timeout is sent however slow the cluster is. */
const FRESH_SHARE = 0.1;
/** The bounds of the time for which a batch counts after its last caller has left. */
const ABANDONED = { targetsMin: 3, maxMs: 4_000 } as const;

/**
 * The most waiting calls once one has expired. Keeping tens of thousands for seconds, only to fail them, takes all of a
 * process's time. Refusing them at once takes little.
 */
const OVERLOADED_CALLS_MAX = 4_096;

export interface WaitingCall {
  readonly type: CommandType;
  readonly bytes: Uint8Array;
  readonly caller: Pick<WaitingCaller<never>, 'timeoutMs' | 'deadlineMs'>;
}

interface Backlog {
  readonly calls: number;
  readonly bytes: number;
}

/** Calls that were sent together. They occupy the window until they are answered, cancelled or presumed lost. */
export interface OutstandingBatch {
  readonly sentBytes: number;
  /** The sent bytes and the expected results. */
  readonly bytes: number;
  readonly resultBytesMin: number;
  /** The longest timeout and the latest deadline of the calls. */
  readonly timeoutMs: number;
  readonly deadlineMs: number;
  readonly sentMs: number;
  readonly answeredBytesBefore: number;
  readonly wasWindowSmall: boolean;
  readonly filledWindow: boolean;
}

interface AbandonedBatch {
  readonly untilMs: number;
  readonly onLost: () => void;
}

export class AdmissionWindow {
  readonly #clock: Pick<ClientClock, 'monotonicMs'>;
  readonly #outstanding = new Set<OutstandingBatch>();
  readonly #abandoned = new Map<OutstandingBatch, AbandonedBatch>();
  #windowBytes = FIRST_WINDOW_BYTES;
  #outstandingBytes = 0;
  /** The running total, from which each answer derives the throughput since its batch was sent. */
  #answeredBytes = 0;
  #answeredMs = -Infinity;
  #shrunkMs = -Infinity;
  /** The timeout of the last call that has expired unsent, and when the overload last showed. */
  #overload = { timeoutMs: 0, atMs: -Infinity };
  /** The latency without this client's queue; null before the first answer. */
  #baseMs: number | null = null;
  /** Like the base latency, but it does not rise with the queues of clients that fill a shared link. */
  #leastMs = Infinity;
  /** Moving averages of the latency and its deviation, and of the size of a call's result. */
  #latencyMs = 0;
  #deviationMs = 0;
  #resultBytes = 0;

  constructor(clock: Pick<ClientClock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** The number of outstanding batches. */
  get size(): number {
    return this.#outstanding.size;
  }

  get bytes(): number {
    return this.#windowBytes;
  }

  get hasRoom(): boolean {
    return this.#outstandingBytes < this.#windowBytes;
  }

  /** Two batches fill the window, so that one is transferred while the nodes work on the other. */
  get #batchBytes(): number {
    return Math.max(this.#smallBytes, this.#windowBytes / 2);
  }

  get #smallBytes(): number {
    return Math.min(SMALL_WINDOW_BYTES, this.#windowBytes);
  }

  get #targetMs(): number {
    return Math.min(TARGET_MS_MAX, BASE_FACTOR * (this.#baseMs ?? 0) + QUEUEING_MS);
  }

  /** The time that the outstanding bytes need, judging by the window, but at most a quarter of what the batch has left. */
  backlogMs({ deadlineMs }: OutstandingBatch): number {
    const neededMs = (this.#targetMs * this.#outstandingBytes) / this.#windowBytes;
    return Math.min(neededMs, (deadlineMs - this.#clock.monotonicMs()) / 4);
  }

  /** Whether so many calls of so many bytes make a full batch. */
  fillsBatch(calls: number, bytes: number): boolean {
    return bytes + calls * this.#resultBytes >= this.#batchBytes;
  }

  /** Whether answers have arrived while a caller waited. If not, the cluster has stalled, whatever the load. */
  hasAnsweredDuring({ deadlineMs, timeoutMs }: WaitingCall['caller']): boolean {
    return this.#answeredMs > deadlineMs - timeoutMs;
  }

  /** Called when a call has waited for its whole timeout. Returns whether the load is the cause. */
  onExpiry(caller: WaitingCall['caller']): boolean {
    if (!this.hasAnsweredDuring(caller)) return false;
    this.#overload = { timeoutMs: caller.timeoutMs, atMs: this.#clock.monotonicMs() };
    return true;
  }

  /**
   * Whether a new call must fail at once. The overload is over when no call has failed for one timeout, or when a call
   * finds the queue empty. Otherwise the refusals of each large burst would prolong it until the next one.
   */
  refuses(waitingCalls: number, timeoutMs: number): boolean {
    const overload = this.#overload;
    if (waitingCalls === 0) overload.atMs = -Infinity;
    if (waitingCalls < OVERLOADED_CALLS_MAX || timeoutMs > overload.timeoutMs) return false;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs > overload.atMs + overload.timeoutMs) return false;
    overload.atMs = nowMs;
    return true;
  }

  /** Yields the calls of the next batch. If the whole `backlog` fits into the window, it stays one batch. */
  *admit<C extends WaitingCall>(
    waiting: Iterable<C>,
    backlog: Backlog = { calls: 0, bytes: Infinity },
  ): Generator<C, void, undefined> {
    if (!this.hasRoom) return;
    const roomBytes = this.#windowBytes - this.#outstandingBytes;
    let bytes = 0;
    for (const call of this.#inTime(waiting)) {
      yield call;
      const resultBytes = Math.max(resultBytesMin(call), this.#resultBytes);
      bytes += call.bytes.length + resultBytes;
      const fits = backlog.bytes + backlog.calls * resultBytes <= roomBytes;
      if (bytes >= (fits ? this.#windowBytes : this.#batchBytes)) return;
    }
  }

  /**
   * Yields the calls with enough time left, oldest first. If there are none and nothing is outstanding, it yields the
   * newest call, whose answer corrects an outdated latency, and then the others that have a chance.
   */
  *#inTime<C extends WaitingCall>(waiting: Iterable<C>): Generator<C, void, undefined> {
    const nowMs = this.#clock.monotonicMs();
    const usualMs = this.#latencyMs + NEEDED.deviations * this.#deviationMs;
    const neededMs = Math.min(
      Math.max(usualMs, NEEDED.latenciesMin * this.#latencyMs),
      NEEDED.targetsMax * this.#targetMs,
    );
    let isIdle = this.size === 0;
    const skipped: C[] = [];
    for (const call of waiting) {
      const { deadlineMs, timeoutMs } = call.caller;
      if (deadlineMs - nowMs >= Math.min(neededMs, (1 - FRESH_SHARE) * timeoutMs)) {
        isIdle = false;
        yield call;
      } else if (isIdle && deadlineMs > nowMs) skipped.push(call);
    }
    if (!isIdle) return;
    for (const [at, call] of skipped.toReversed().entries())
      if (at === 0 || call.caller.deadlineMs - nowMs > this.#leastMs) yield call;
  }

  onSend(calls: readonly WaitingCall[]): OutstandingBatch {
    let [sentBytes, leastBytes, timeoutMs, deadlineMs] = [0, 0, 0, 0];
    for (const call of calls) {
      sentBytes += call.bytes.length;
      leastBytes += resultBytesMin(call);
      timeoutMs = Math.max(timeoutMs, call.caller.timeoutMs);
      deadlineMs = Math.max(deadlineMs, call.caller.deadlineMs);
    }
    const bytes = sentBytes + Math.max(leastBytes, Math.ceil(calls.length * this.#resultBytes));
    this.#outstandingBytes += bytes;
    const batch: OutstandingBatch = {
      sentBytes,
      bytes,
      resultBytesMin: leastBytes,
      timeoutMs,
      deadlineMs,
      sentMs: this.#clock.monotonicMs(),
      answeredBytesBefore: this.#answeredBytes,
      wasWindowSmall: this.#windowBytes <= SMALL_WINDOW_BYTES,
      filledWindow: !this.hasRoom,
    };
    this.#outstanding.add(batch);
    return batch;
  }

  onAnswer(batch: OutstandingBatch, results: readonly Uint8Array[]): void {
    if (!this.cancel(batch)) return;
    const resultBytes = results.reduce((sum, { length }) => sum + length, 0);
    const nowMs = this.#clock.monotonicMs();
    const tookMs = Math.max(1, nowMs - batch.sentMs);
    if (results.length > 0)
      this.#resultBytes += (resultBytes / results.length - this.#resultBytes) / 2;
    this.#answeredBytes += batch.sentBytes + Math.max(batch.resultBytesMin, resultBytes);
    this.#answeredMs = nowMs;
    this.#averageLatency(tookMs);
    const answeredBytes = this.#answeredBytes - batch.answeredBytesBefore;
    // Routes, leaders and disks change, so both latencies rise if this client's own load cannot explain the delay.
    const isLight = isLightLoad(answeredBytes, batch);
    this.#leastMs = isLight ? tookMs : Math.min(this.#leastMs, tookMs);
    this.#baseMs =
      isLight || batch.wasWindowSmall ? tookMs : Math.min(this.#baseMs ?? Infinity, tookMs);
    const ratio = this.#targetFor(batch) / tookMs;
    if (ratio < 1 && !isLight)
      return this.#shrink(batch, ratio * Math.min(this.#windowBytes, answeredBytes));
    const bytes = Math.max(this.#windowBytes, ratio * answeredBytes);
    this.#windowBytes = Math.min(WINDOW_BYTES_MAX, bytes);
  }

  #targetFor({ timeoutMs }: OutstandingBatch): number {
    const { usual, max, leastFactor } = TIMEOUT_SHARE;
    const allowedMs = Math.max(usual * timeoutMs, leastFactor * this.#leastMs);
    return Math.min(this.#targetMs, allowedMs, max * timeoutMs);
  }

  #averageLatency(tookMs: number): void {
    if (this.#baseMs === null) this.#latencyMs = tookMs;
    // An answer that has waited through an election says nothing about the next one.
    if (tookMs > NEEDED.targetsMax * this.#targetMs) return;
    const errorMs = tookMs - this.#latencyMs;
    this.#latencyMs += errorMs / 4;
    this.#deviationMs += (Math.abs(errorMs) - this.#deviationMs) / 8;
  }

  /** Frees the room of a batch that will get no answer. Returns whether it was outstanding. */
  cancel(batch: OutstandingBatch): boolean {
    if (!this.#outstanding.delete(batch)) return false;
    this.#abandoned.delete(batch);
    this.#outstandingBytes -= batch.bytes;
    return true;
  }

  /**
   * Called when the last caller of a batch has left. The nodes and the network still work on it, so it keeps its room
   * until its answer. After as long again as it has taken, it counts as lost, and the window calls `onLost`.
   */
  abandon(batch: OutstandingBatch, onLost: () => void): void {
    if (!this.#outstanding.has(batch)) return onLost();
    const nowMs = this.#clock.monotonicMs();
    const holdMs = Math.max(nowMs - batch.sentMs, ABANDONED.targetsMin * this.#targetMs);
    this.#abandoned.set(batch, { untilMs: nowMs + Math.min(holdMs, ABANDONED.maxMs), onLost });
  }

  /** Gives up all abandoned batches, because a lost connection or a new epoch may have ended the work on them. */
  forgetAbandoned(): void {
    for (const [batch, { onLost }] of this.#abandoned) {
      this.cancel(batch);
      onLost();
    }
  }

  tick(nowMs: number): void {
    for (const [batch, { untilMs, onLost }] of this.#abandoned) {
      if (nowMs < untilMs) continue;
      const isLight = isLightLoad(this.#outstandingBytes, batch);
      this.cancel(batch);
      if (!isLight) this.#shrink(batch, Math.min(this.#smallBytes, batch.bytes) / 2);
      onLost();
    }
  }

  /** Shrinks once for each round trip, because batches that were sent earlier show only the old window. */
  #shrink(batch: OutstandingBatch, bytes: number): void {
    if (batch.sentMs < this.#shrunkMs) return;
    this.#shrunkMs = this.#clock.monotonicMs();
    const wasTooLarge =
      batch.wasWindowSmall && batch.filledWindow && this.#shrunkMs > batch.deadlineMs;
    this.#windowBytes = Math.max(wasTooLarge ? 1 : this.#smallBytes, bytes);
  }
}

/** Whether this client's own load of so many bytes is too small to explain a batch's delay or loss. */
function isLightLoad(bytes: number, { filledWindow }: OutstandingBatch): boolean {
  return bytes <= SMALL_WINDOW_BYTES && !filledWindow;
}

function resultBytesMin({ type }: WaitingCall): number {
  return isReadCommand(type) ? READ_BYTES_MIN : 0;
}
