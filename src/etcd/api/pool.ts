/**
 * Limits the memory that all calls hold together (`limits.apiRequestsBytesMax`, `limits.apiAnswersBytesMax`). A call
 * that needs more waits until other calls have ended. Meanwhile the server ends calls that hold memory while their
 * callers are idle, longest idle first. Waiting calls are admitted newest first, so that many idle callers do not delay
 * others.
 */
import { minOf } from '../../base/collections.ts';
import { limits } from '../../base/limits.ts';
import { etcdError, EtcdError } from './errors.ts';
import { REAL_SERVER_CLOCK, CALL_TIMEOUT_MS, type ServerClock } from './state/clock.ts';

/** How long a caller may be idle while other calls wait. */
const IDLE_MS = 3_000;
const CHECK_INTERVAL_MS = 250;
/**
 * A caller is idle only once this many checks have also passed. So a server that was itself paused gets time to read
 * what callers have sent.
 */
const IDLE_CHECKS = 3;

/** Responses up to this size usually need only one query to the state. */
export const SHORT_RESPONSE_BYTES_MAX: number = limits.answerBytesMax / 2;
/**
 * The memory to reserve for a long response. It covers the parts, of a megabyte each, that are being read, encoded and
 * sent.
 */
const LONG_BYTES = 4_194_304;
/** The fraction of the pool that long responses may use. */
const LONG_SHARE = 0.75;

/** W23: a request of this size, such as a renewal, never waits for memory, even if it arrives in parts. */
export const SHORT_MESSAGE_BYTES_MAX = 64;
/** Most requests take less memory than this, and need not wait behind larger ones. */
export const SMALL_REQUEST_BYTES = 131_072;

/** A call gets memory once less than `below` bytes are in use, and waits at most `waitMs` for that. */
interface AdmissionLimits {
  readonly below: number;
  readonly waitMs: number;
}

/**
 * The error text for a call that is ended because its caller is idle. It is sent with the status UNAVAILABLE, so that
 * client libraries reconnect and resume their watches.
 */
const TOO_SLOW = 'etcdserver: response dropped to free memory, because the client reads too slowly';

interface PendingReservation {
  readonly bytes: number;
  readonly below: number;
  readonly untilMs: number;
  readonly resolve: () => void;
  readonly reject: (error: EtcdError) => void;
}

export class MemoryReservation {
  readonly #pool: MemoryPool;
  readonly end: (error: EtcdError) => void;
  #bytes = 0;
  #idleSinceMs = Infinity;
  #activeAtCheck = 0;
  #isClosed = false;

  constructor(pool: MemoryPool, end: (error: EtcdError) => void) {
    this.#pool = pool;
    this.end = end;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** When the caller last sent or read something; `Infinity` unless the call is waiting for the caller. */
  get idleSinceMs(): number {
    return this.#idleSinceMs;
  }

  /** Whether other calls wait for memory, or will soon have to. */
  get isScarce(): boolean {
    return !this.#pool.hasCapacity;
  }

  /**
   * Reserves memory for a long response, like `take`. Long responses may use only a part of the pool, or other calls
   * would have to wait for the slowest callers. There is no timeout, because a waiting call holds no memory.
   */
  takeLong(): Promise<void> | null {
    return this.take(LONG_BYTES, { below: LONG_SHARE * this.#pool.bytesMax, waitMs: Infinity });
  }

  /**
   * Reserves memory. Returns null if it is free now, and otherwise a promise. @throws EtcdError after `CALL_TIMEOUT_MS`
   */
  take(bytes: number, admission?: AdmissionLimits): Promise<void> | null {
    const taken = (): void => {
      if (this.#isClosed) this.#pool.add(-bytes);
      else this.#change(bytes);
    };
    const waiting = this.#pool.take(bytes, admission);
    if (waiting !== null) return waiting.then(taken);
    taken();
    return null;
  }

  /**
   * Charges a request of unknown length that takes `bytes` so far, like `take`. Small ones may fill half of the pool.
   * Any other reserves `bytesMax` at once, so that incomplete requests cannot wait for each other forever.
   */
  growTo(bytes: number, bytesMax: number, waitersMax: number = Infinity): Promise<void> | null {
    this.awaitCaller();
    if (this.#bytes >= Math.min(bytes, bytesMax)) return null;
    const isHalfFull = this.#pool.smallBytes >= this.#pool.bytesMax / 2;
    if (bytes <= (isHalfFull ? SHORT_MESSAGE_BYTES_MAX : SMALL_REQUEST_BYTES)) {
      this.add(bytes - this.#bytes);
      return null;
    }
    if (this.#pool.waiters >= waitersMax) return Promise.reject(etcdError('busy'));
    const waiting = this.take(bytesMax - this.#bytes);
    if (waiting !== null) this.proceed();
    return waiting?.then(() => this.awaitCaller()) ?? null;
  }

  /** Charges bytes that are already in memory, without waiting. */
  add(bytes: number): void {
    if (this.#isClosed) return;
    this.#pool.add(bytes);
    this.#change(bytes);
  }

  give(bytes: number): void {
    this.add(-bytes);
  }

  /**
   * Restarts the idle timer. Called when the call begins to wait for its caller, and whenever the caller has sent or
   * read something.
   */
  awaitCaller(): void {
    this.#idleSinceMs = this.#pool.time.now();
    this.#activeAtCheck = this.#pool.checks;
  }

  isIdle(nowMs: number): boolean {
    const checks = this.#pool.checks - this.#activeAtCheck;
    return nowMs - this.#idleSinceMs >= IDLE_MS && checks >= IDLE_CHECKS;
  }

  /** Stops the idle timer, because the call no longer waits for its caller. */
  proceed(): void {
    this.#idleSinceMs = Infinity;
  }

  /** Releases all memory, and ignores later charges. */
  close(): void {
    this.proceed();
    this.give(this.#bytes);
    this.#isClosed = true;
  }

  #change(bytes: number): void {
    if (this.#bytes <= SMALL_REQUEST_BYTES) this.#pool.smallBytes -= this.#bytes;
    this.#bytes += bytes;
    if (this.#bytes <= SMALL_REQUEST_BYTES) this.#pool.smallBytes += this.#bytes;
    this.#pool.reservations[this.#bytes > 0 ? 'add' : 'delete'](this);
  }
}

export class MemoryPool {
  readonly bytesMax: number;
  readonly time: ServerClock;
  readonly reservations: Set<MemoryReservation> = new Set();
  /** How often the pool has checked for idle callers. It only checks while calls are waiting. */
  checks = 0;
  /** The sum of the reservations of up to `SMALL_REQUEST_BYTES`. */
  smallBytes = 0;
  #waiting: PendingReservation[] = [];
  #ticker: (() => void) | null = null;
  #used = 0;

  constructor(bytesMax: number, time: ServerClock = REAL_SERVER_CLOCK) {
    this.bytesMax = bytesMax;
    this.time = time;
  }

  get usedBytes(): number {
    return this.#used;
  }

  get waiters(): number {
    return this.#waiting.length;
  }

  get hasCapacity(): boolean {
    return this.#used < this.bytesMax;
  }

  open(end: (error: EtcdError) => void): MemoryReservation {
    return new MemoryReservation(this, end);
  }

  /** Reserves memory. Returns null if it is free now, and otherwise a promise. @throws EtcdError after `waitMs` */
  take(
    bytes: number,
    { below, waitMs }: AdmissionLimits = { below: this.bytesMax, waitMs: CALL_TIMEOUT_MS },
  ): Promise<void> | null {
    if (this.#used < below) {
      this.#used += bytes;
      return null;
    }
    return new Promise((resolve, reject) => {
      const untilMs = this.time.now() + waitMs;
      this.#waiting.push({ bytes, below, untilMs, resolve, reject });
      if (this.#ticker !== null) return;
      this.#ticker = this.time.every(CHECK_INTERVAL_MS, () => this.#check());
      this.#check();
    });
  }

  add(bytes: number): void {
    this.#used += bytes;
    if (bytes < 0) this.#admit();
  }

  #admit(): void {
    while (this.hasCapacity) {
      const at = this.#waiting.findLastIndex(({ below }) => this.#used < below);
      const [newest] = at === -1 ? [] : this.#waiting.splice(at, 1);
      if (newest === undefined) break;
      this.#used += newest.bytes;
      newest.resolve();
    }
    if (this.#waiting.length === 0) this.#stopChecking();
  }

  #stopChecking(): void {
    this.#ticker?.();
    this.#ticker = null;
  }

  /** Ends the calls of idle callers until all waiting calls fit, and rejects calls that have waited too long. */
  #check(): void {
    this.checks++;
    const nowMs = this.time.now();
    const waitingBytes = this.#waiting.reduce((sum, { bytes }) => sum + bytes, 0);
    const most = minOf(this.#waiting.map(({ below }) => below));
    let excess = this.#used + waitingBytes - most;
    const idle = [...this.reservations].filter((reservation) => reservation.isIdle(nowMs));
    for (const reservation of idle.toSorted((a, b) => a.idleSinceMs - b.idleSinceMs)) {
      if (excess < 0) break;
      excess -= reservation.bytes;
      reservation.end(new EtcdError('UNAVAILABLE', TOO_SLOW));
    }
    const late = this.#waiting.filter(({ untilMs }) => untilMs <= nowMs);
    if (late.length > 0) this.#waiting = this.#waiting.filter(({ untilMs }) => untilMs > nowMs);
    for (const { reject } of late) reject(etcdError('busy'));
    this.#admit();
  }

  close(): void {
    this.#stopChecking();
  }
}

/**
 * Requests and answers have separate pools. In a common pool, requests could take all memory, and their calls would
 * wait forever for memory to answer.
 */
export class MemoryPools {
  readonly requests: MemoryPool;
  readonly answers: MemoryPool;

  constructor(time: ServerClock = REAL_SERVER_CLOCK) {
    this.requests = new MemoryPool(limits.apiRequestsBytesMax, time);
    this.answers = new MemoryPool(limits.apiAnswersBytesMax, time);
  }

  close(): void {
    this.requests.close();
    this.answers.close();
  }
}
