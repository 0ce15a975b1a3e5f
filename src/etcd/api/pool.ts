/**
 * Limits the memory that all calls hold together (`limits.apiRequestsBytesMax`, `limits.apiAnswersBytesMax`). A call
 * that needs more waits until other calls have ended. Meanwhile the server ends calls that hold memory while their
 * callers are idle, beginning with the longest idle one. The newest waiting call continues first, so a crowd of idle
 * callers does not delay others.
 */
import { limits } from '../../base/limits.ts';
import { etcdError, EtcdError } from './errors.ts';
import { REAL_TIME, TIMEOUT_MS, type Time } from './state/times.ts';

/** How long a caller may be idle while other calls wait. */
const IDLE_MS = 3_000;
const LOOK_MS = 250;
/**
 * The server must also have looked this often. So after a pause of the server, callers first get the time to be heard.
 */
const IDLE_LOOKS = 3;

/** Answers up to this size usually come from a single question to the state. */
export const SHORT_BYTES_MAX: number = limits.answerBytesMax / 2;
/**
 * The memory that a longer answer needs while it is sent: the parts that are being read, encoded and sent, of a megabyte
 * each.
 */
const LONG_BYTES = 4_194_304;
/** The part of the memory that long answers may use. */
const LONG_SHARE = 0.75;

/** The terms on which a call gets memory: how much may be used before, and how long it waits. */
interface Terms {
  readonly below: number;
  readonly waitMs: number;
}

/** Client libraries connect again after this status, and resume their watches. */
const TOO_SLOW = 'etcdserver: the connection is too slow, and other calls need the memory';

interface Waiting {
  readonly bytes: number;
  /** The call goes on once less than this is used. */
  readonly below: number;
  readonly untilMs: number;
  readonly resolve: () => void;
  readonly reject: (error: EtcdError) => void;
}

/** The memory that a call holds. */
export class Share {
  readonly #pool: Pool;
  /** Ends the call. */
  readonly end: (error: EtcdError) => void;
  #bytes = 0;
  #idleSinceMs = Infinity;
  #movedAtLook = 0;
  #isClosed = false;

  constructor(pool: Pool, end: (error: EtcdError) => void) {
    this.#pool = pool;
    this.end = end;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** When the caller last sent or took something; `Infinity` unless the call waits for it. */
  get idleSinceMs(): number {
    return this.#idleSinceMs;
  }

  /** Whether other calls wait for memory, or will soon have to. */
  get isScarce(): boolean {
    return !this.#pool.hasRoom;
  }

  /**
   * Takes the memory for a long answer, or resolves once there is room. Long answers leave a part of the memory to other
   * calls, which would otherwise wait for the slowest callers. A call may wait for as long as its caller does, because it
   * holds no memory meanwhile.
   */
  takeLong(): Promise<void> | null {
    return this.take(LONG_BYTES, { below: LONG_SHARE * this.#pool.bytesMax, waitMs: Infinity });
  }

  /** Resolves once there is room; null if there is. @throws EtcdError after `TIMEOUT_MS` */
  take(bytes: number, terms?: Terms): Promise<void> | null {
    const taken = (): void => {
      if (this.#isClosed) this.#pool.add(-bytes);
      else this.#change(bytes);
    };
    const waiting = this.#pool.take(bytes, terms);
    if (waiting !== null) return waiting.then(taken);
    taken();
    return null;
  }

  /** Counts bytes that are already in memory. */
  add(bytes: number): void {
    if (this.#isClosed) return;
    this.#pool.add(bytes);
    this.#change(bytes);
  }

  give(bytes: number): void {
    this.add(-bytes);
  }

  /** Called when the call begins to wait for its caller, and whenever the caller has sent or taken something. */
  awaitCaller(): void {
    this.#idleSinceMs = this.#pool.time.now();
    this.#movedAtLook = this.#pool.looks;
  }

  isIdle(nowMs: number): boolean {
    const looks = this.#pool.looks - this.#movedAtLook;
    return nowMs - this.#idleSinceMs >= IDLE_MS && looks >= IDLE_LOOKS;
  }

  /** The call no longer waits for its caller. */
  proceed(): void {
    this.#idleSinceMs = Infinity;
  }

  /** Releases everything, and counts nothing more. */
  close(): void {
    this.proceed();
    this.give(this.#bytes);
    this.#isClosed = true;
  }

  #change(bytes: number): void {
    this.#bytes += bytes;
    this.#pool.shares[this.#bytes > 0 ? 'add' : 'delete'](this);
  }
}

export class Pool {
  readonly bytesMax: number;
  readonly time: Time;
  /** The calls that hold memory. */
  readonly shares: Set<Share> = new Set();
  /** How often the pool has looked for idle callers. It only does so while calls wait. */
  looks = 0;
  #waiting: Waiting[] = [];
  #ticker: (() => void) | null = null;
  #used = 0;

  constructor(bytesMax: number, time: Time = REAL_TIME) {
    this.bytesMax = bytesMax;
    this.time = time;
  }

  get hasRoom(): boolean {
    return this.#used < this.bytesMax;
  }

  open(end: (error: EtcdError) => void): Share {
    return new Share(this, end);
  }

  /** Resolves once there is room; null if there is. @throws EtcdError after `waitMs` */
  take(
    bytes: number,
    { below, waitMs }: Terms = { below: this.bytesMax, waitMs: TIMEOUT_MS },
  ): Promise<void> | null {
    if (this.#used < below) {
      this.#used += bytes;
      return null;
    }
    return new Promise((resolve, reject) => {
      const untilMs = this.time.now() + waitMs;
      this.#waiting.push({ bytes, below, untilMs, resolve, reject });
      if (this.#ticker !== null) return;
      this.#ticker = this.time.every(LOOK_MS, () => this.#look());
      this.#look();
    });
  }

  add(bytes: number): void {
    this.#used += bytes;
    if (bytes < 0) this.#admit();
  }

  #admit(): void {
    for (;;) {
      const at = this.#waiting.findLastIndex(({ below }) => this.#used < below);
      const [newest] = at === -1 ? [] : this.#waiting.splice(at, 1);
      if (newest === undefined) break;
      this.#used += newest.bytes;
      newest.resolve();
    }
    if (this.#waiting.length === 0) this.#rest();
  }

  /** Stops looking for idle callers, because no call waits any more. */
  #rest(): void {
    this.#ticker?.();
    this.#ticker = null;
  }

  /** Ends idle callers until there is room for all waiting calls, and refuses calls that have waited too long. */
  #look(): void {
    this.looks++;
    const nowMs = this.time.now();
    const wanted = this.#waiting.reduce((sum, { bytes }) => sum + bytes, 0);
    const most = Math.min(...this.#waiting.map(({ below }) => below));
    let excess = this.#used + wanted - most;
    const idle = [...this.shares].filter((share) => share.isIdle(nowMs));
    for (const share of idle.toSorted((a, b) => a.idleSinceMs - b.idleSinceMs)) {
      if (excess < 0) break;
      excess -= share.bytes;
      share.end(new EtcdError('UNAVAILABLE', TOO_SLOW));
    }
    const late = this.#waiting.filter(({ untilMs }) => untilMs <= nowMs);
    if (late.length > 0) this.#waiting = this.#waiting.filter((one) => !late.includes(one));
    for (const { reject } of late) reject(etcdError('busy'));
    this.#admit();
  }

  close(): void {
    this.#rest();
  }
}

/**
 * The pools for requests and for answers. With a common pool, calls would wait for memory that only their own answers
 * could free.
 */
export class Pools {
  readonly requests: Pool;
  readonly answers: Pool;

  constructor(time: Time = REAL_TIME) {
    this.requests = new Pool(limits.apiRequestsBytesMax, time);
    this.answers = new Pool(limits.apiAnswersBytesMax, time);
  }

  close(): void {
    this.requests.close();
    this.answers.close();
  }
}
