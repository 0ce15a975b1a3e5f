/**
 * C14: decides which waiting calls a client sends. Like TCP's congestion window, the _window_ bounds the bytes that are
 * outstanding. It follows Little's law: it is the number of bytes that get answered within the target latency. The other
 * calls wait in the client, where giving up costs the cluster nothing.
 *
 * Only accepted answers and the clock change the window, so a node gains nothing by trickling bytes.
 *
 * 1. The _base_ is the latency without this client's queue (`#base`). Any answer can lower it. Only an answer under a
 *    light load or a small window can raise it.
 * 2. The _target_ is one and a half times the base, plus `QUEUEING_MS`. Short timeouts lower it, and pauses of the
 *    program (`#tickedMs`) raise it. An answer is _late_ if it misses the target, unless the load was light.
 * 3. Any other answer **grows** the window to what gets answered within the target. That follows from the throughput
 *    (`#answeredBytes`), or from the bandwidth that the last two batches prove (`#lastAnswered`).
 * 4. Late answers **shrink** it by the ratio of the target to their latency, once they have lasted for a base latency
 *    (`#lateSinceMs`) or missed a deadline. A lost batch counts as very late. The window shrinks once in a round trip
 *    (`#shrunkMs`), and below `SMALL_WINDOW_BYTES` only if a full small window has missed its deadline.
 * 5. After `IDLE_MS` without calls (`#freedMs`), it **returns** to at least its first size.
 *
 * A call takes room for its bytes and its expected result (`#resultBytes`). If more calls wait than the window holds,
 * the client skips those with less than twice the expected latency left (`#latencyMs`). Once calls expire unsent although
 * answers arrive (`#answeredMs`), it also limits how many may wait (`#overload`).
 */
import { maxOf } from '../base/collections.ts';
import { limits } from '../base/limits.ts';
import { isReadCommand, type CommandType } from './answers.ts';
import { TICK_MS, type WaitingCaller } from './deadlines.ts';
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
/** A batch may queue for this time, which is less than the shortest timeout of a repeat (C4), and half of the base latency. */
const QUEUEING_MS = 150;
/** A program that blocks its event loop sends one window for each pause. This factor lets that window grow quickly. */
const PAUSE_FACTOR = 3;
/** The most that one answer multiplies the window. */
const GROWTH_MAX = 32;
/** After this time without calls, the client forgets what has held it back. */
const IDLE_MS = 1_000;
/** The longest time for which a batch counts after its last caller has left. */
const ABANDONED_MS_MAX = 4_000;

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
  /**
   * The most that this batch can raise the expected latency to. Without this bound, one stall would make the client skip
   * waiting calls as too late (`#inTime`), although the next batch would be answered in time.
   */
  readonly usualMsMax: number;
  readonly wasWindowSmall: boolean;
  readonly filledWindow: boolean;
  /** The longest time for which the program has kept the client from reading the answer. */
  pausedMs: number;
}

/** The latency without this client's queue, and the bytes whose transfer it may include. */
interface BaseLatency {
  readonly ms: number;
  readonly bytes: number;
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
  #freedMs = -Infinity;
  #tickedMs = -Infinity;
  /** Since when all answers were late; Infinity if the last one was not. */
  #lateSinceMs = Infinity;
  /** The timeout of the last call that has expired unsent, and when the overload last showed. */
  #overload = { timeoutMs: 0, atMs: -Infinity };
  /** The window that the last answer calls for, if it was late. */
  #lateWindowBytes = Infinity;
  /** Null before the first answer. */
  #base: BaseLatency | null = null;
  /** The expected latency of the next batch. */
  #latencyMs = 0;
  #lastTookMs = 0;
  #lastAnswered = { sentMs: -Infinity, bytes: 0 };
  /** The expected size of a call's result, and the sizes in the last answer. */
  #resultBytes = 0;
  #lastResultSizes: readonly number[] = [];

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
    return 1.5 * (this.#base?.ms ?? 0) + QUEUEING_MS;
  }

  /** The time that the outstanding bytes need, judging by the window, but at most a quarter of the batch's timeout. */
  backlogMs({ timeoutMs }: OutstandingBatch): number {
    const neededMs =
      (this.#targetMs * this.#outstandingBytes) /
      Math.min(this.#windowBytes, this.#lateWindowBytes);
    return Math.min(neededMs, timeoutMs / 4);
  }

  /** Whether so many calls of so many bytes make a full batch. */
  fillsBatch(calls: number, bytes: number): boolean {
    return bytes + calls * this.#resultBytes >= this.#batchBytes;
  }

  /** Whether answers have arrived while a caller waited. If not, the cluster has stalled, whatever the load. */
  hasAnsweredDuring(caller: WaitingCall['caller']): boolean {
    return this.#answeredMs > beganMs(caller);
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
    if (this.size === 0 && this.#clock.monotonicMs() - this.#freedMs > IDLE_MS) {
      this.#windowBytes = Math.max(this.#windowBytes, FIRST_WINDOW_BYTES);
      this.#resultBytes = 0;
    }
    const roomBytes = this.#windowBytes - this.#outstandingBytes;
    // A request beyond the room would queue until it is repeated (C4). Polls stay whole, because each costs all voters.
    const writeBytes = Math.min(this.#batchBytes, Math.max(this.#smallBytes, roomBytes));
    // If one window holds all calls, a call with little time left displaces no other.
    const isCrowded = backlog.bytes + backlog.calls * this.#resultBytes > this.#windowBytes;
    let bytes = 0;
    for (const call of this.#inTime(waiting, isCrowded ? 2 * this.#latencyMs : 0)) {
      yield call;
      const resultBytes = Math.max(resultBytesMin(call), this.#resultBytes);
      bytes += call.bytes.length + resultBytes;
      const fits = backlog.bytes + backlog.calls * resultBytes <= roomBytes;
      const batchBytes = isReadCommand(call.type) ? this.#batchBytes : writeBytes;
      if (bytes >= (fits ? this.#windowBytes : batchBytes)) return;
    }
  }

  /**
   * Yields the calls with enough time left, oldest first. Under overload, the oldest ones would all be answered just too
   * late, so they need a margin. If no call has the time, an idle client tries them anyway.
   */
  *#inTime<C extends WaitingCall>(
    waiting: Iterable<C>,
    neededMs: number,
  ): Generator<C, void, undefined> {
    const nowMs = this.#clock.monotonicMs();
    let isIdle = this.size === 0;
    const skipped: C[] = [];
    for (const call of waiting) {
      const { deadlineMs } = call.caller;
      // Without an answer since the call began, the latency is that of an outage, and predicts nothing.
      if (deadlineMs - nowMs > (this.hasAnsweredDuring(call.caller) ? neededMs : 0)) {
        isIdle = false;
        yield call;
      } else if (isIdle && deadlineMs > nowMs) skipped.push(call);
    }
    if (!isIdle) return;
    const likely = skipped.filter(({ caller }) => caller.deadlineMs - nowMs > this.#latencyMs);
    yield* likely.length > 0 ? likely : skipped;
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
    // If all earlier calls had ended before these began, no queue has lasted.
    if (this.size === 0 && calls.every(({ caller }) => beganMs(caller) >= this.#freedMs))
      this.#lateSinceMs = Infinity;
    this.#outstandingBytes += bytes;
    const batch: OutstandingBatch = {
      sentBytes,
      bytes,
      resultBytesMin: leastBytes,
      timeoutMs,
      deadlineMs,
      sentMs: this.#clock.monotonicMs(),
      answeredBytesBefore: this.#answeredBytes,
      usualMsMax: Math.max(this.#targetMs, this.#lastTookMs),
      wasWindowSmall: this.#windowBytes <= SMALL_WINDOW_BYTES,
      filledWindow: !this.hasRoom,
      pausedMs: 0,
    };
    this.#outstanding.add(batch);
    return batch;
  }

  onAnswer(batch: OutstandingBatch, results: readonly Uint8Array[]): void {
    if (!this.cancel(batch)) return;
    const nowMs = this.#clock.monotonicMs();
    const sizes = results.map(({ length }) => length);
    this.#expectResults(sizes);
    const bytes = batch.sentBytes + Math.max(batch.resultBytesMin, sumOf(sizes));
    this.#answeredBytes += bytes;
    this.#answeredMs = nowMs;
    this.#notePause(batch, nowMs);
    this.#lastTookMs = Math.max(1, nowMs - batch.sentMs);
    this.#resize(batch, bytes, this.#lastTookMs);
    this.#lastAnswered = { sentMs: batch.sentMs, bytes };
  }

  #resize(batch: OutstandingBatch, bytes: number, tookMs: number): void {
    const { pausedMs, timeoutMs } = batch;
    const answeredBytes = this.#answeredBytes - batch.answeredBytesBefore;
    const base = this.#nextBase(batch, tookMs, answeredBytes);
    this.#base = base;
    // Queueing takes at most half of the time that the calls can spare.
    const spareMs = Math.max(0, timeoutMs - base.ms - pausedMs);
    const queueingMs = Math.min(this.#targetMs - base.ms + PAUSE_FACTOR * pausedMs, spareMs / 2);
    const ratio = Math.min(base.ms + pausedMs + queueingMs, timeoutMs) / tookMs;
    if (ratio < 1 && !isLightLoad(answeredBytes, batch))
      return this.#onLate(batch, ratio * Math.min(this.#windowBytes, answeredBytes));
    this.#lateSinceMs = this.#lateWindowBytes = Infinity;
    this.#latencyMs = Math.min(tookMs, batch.usualMsMax);
    // The bytes beyond those of the base took at most the time beyond it, which bounds the bandwidth from below.
    const prove = (transferred: number, ms: number): number =>
      Math.min(GROWTH_MAX, queueingMs / (ms - base.ms + 1)) *
      (transferred - base.bytes - SMALL_WINDOW_BYTES);
    // The same holds for two batches together, as for a packet pair. So the first window shows the bandwidth already.
    const last = this.#lastAnswered;
    const pairMs = tookMs + Math.max(0, batch.sentMs - last.sentMs);
    const provenBytes = Math.max(prove(bytes, tookMs), prove(bytes + last.bytes, pairMs));
    const windowBytes = Math.max(this.#windowBytes, ratio * answeredBytes, provenBytes);
    this.#windowBytes = Math.min(WINDOW_BYTES_MAX, windowBytes);
  }

  /** Takes the mean of two answers without their largest result, because one large value says nothing about the next. */
  #expectResults(sizes: readonly number[]): void {
    const recent = [...this.#lastResultSizes, ...sizes];
    const bytes = sumOf(recent);
    this.#resultBytes = recent.length > 1 ? (bytes - maxOf(recent)) / (recent.length - 1) : bytes;
    this.#lastResultSizes = sizes;
  }

  /** Routes, leaders and disks change, so the base rises if this client's own load cannot explain a latency. */
  #nextBase(batch: OutstandingBatch, ms: number, bytes: number): BaseLatency {
    const base = this.#base;
    if (base === null || isLightLoad(bytes, batch) || ms < 0.9 * base.ms) return { ms, bytes };
    // Under a small window, the delay may be the queue of other clients on the same link. If each took it for its base,
    // all would raise their targets and windows until calls time out. So the base rises only to a quarter of the timeout.
    const boundMs = batch.wasWindowSmall ? Math.max(base.ms, batch.timeoutMs / 4) : base.ms;
    return { ms: Math.min(ms, boundMs), bytes: batch.wasWindowSmall ? bytes : base.bytes };
  }

  #notePause(batch: OutstandingBatch, nowMs: number): void {
    const dueMs = Math.max(this.#tickedMs, batch.sentMs) + TICK_MS;
    batch.pausedMs = Math.max(batch.pausedMs, nowMs - dueMs);
  }

  /** Frees the room of a batch that will get no answer. Returns whether it was outstanding. */
  cancel(batch: OutstandingBatch): boolean {
    if (!this.#outstanding.delete(batch)) return false;
    this.#abandoned.delete(batch);
    this.#outstandingBytes -= batch.bytes;
    this.#freedMs = this.#clock.monotonicMs();
    return true;
  }

  /**
   * Called when the last caller of a batch has left. The nodes and the network still work on it, so it keeps its room
   * until its answer. After its deadline, and as long again as it has taken, it counts as lost: the window calls `onLost`.
   */
  abandon(batch: OutstandingBatch, onLost: () => void): void {
    if (!this.#outstanding.has(batch)) return onLost();
    const nowMs = this.#clock.monotonicMs();
    const holdMs = Math.min(
      Math.max(nowMs - batch.sentMs, batch.deadlineMs - nowMs),
      ABANDONED_MS_MAX,
    );
    this.#abandoned.set(batch, { untilMs: nowMs + holdMs, onLost });
  }

  /** Gives up all abandoned batches, because a lost connection or a new epoch may have ended the work on them. */
  forgetAbandoned(): void {
    for (const [batch, { onLost }] of this.#abandoned) {
      this.cancel(batch);
      onLost();
    }
  }

  tick(nowMs: number): void {
    for (const batch of this.#outstanding) this.#notePause(batch, nowMs);
    this.#tickedMs = nowMs;
    for (const [batch, { untilMs, onLost }] of this.#abandoned) {
      if (nowMs < untilMs) continue;
      const isLight = isLightLoad(this.#outstandingBytes, batch);
      this.cancel(batch);
      if (!isLight) this.#onLate(batch, Math.min(this.#smallBytes, batch.bytes) / 2);
      onLost();
    }
  }

  /**
   * As in CoDel, a delay must last, unless calls have failed: the answers that a stall has held back arrive within one
   * round trip. It shrinks once for each round trip, because batches that were sent earlier show only the old window.
   */
  #onLate(batch: OutstandingBatch, bytes: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#lateSinceMs = Math.min(this.#lateSinceMs, nowMs);
    this.#lateWindowBytes = bytes;
    if (nowMs <= Math.min(this.#lateSinceMs + (this.#base?.ms ?? 0), batch.deadlineMs)) return;
    // The latency returns to the target, unless the window is small already.
    this.#latencyMs = Math.min(
      nowMs - batch.sentMs,
      batch.wasWindowSmall ? Infinity : Math.min(this.#targetMs, batch.usualMsMax),
    );
    if (batch.sentMs < this.#shrunkMs) return;
    this.#shrunkMs = nowMs;
    const wasTooLarge = batch.wasWindowSmall && batch.filledWindow && nowMs > batch.deadlineMs;
    this.#windowBytes = Math.max(wasTooLarge ? 1 : this.#smallBytes, bytes);
  }
}

/** Whether this client's own load of so many bytes is too small to explain a batch's delay or loss. */
function isLightLoad(bytes: number, { filledWindow }: OutstandingBatch): boolean {
  return bytes <= SMALL_WINDOW_BYTES && !filledWindow;
}

function beganMs({ deadlineMs, timeoutMs }: WaitingCall['caller']): number {
  return deadlineMs - timeoutMs;
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, each) => sum + each, 0);
}

function resultBytesMin({ type }: WaitingCall): number {
  return isReadCommand(type) ? READ_BYTES_MIN : 0;
}
