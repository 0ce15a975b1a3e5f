/**
 * L2: closes a connection whose TLS input delivers too little data. OpenSSL reads the socket natively, so no other limit
 * sees such input, and this one sees it only afterwards. A runtime that lacks one of the events or counters loses that
 * bound, and closes nothing.
 */
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { limits } from '../../../base/limits.ts';
import { TokenBucket } from '../../../base/token-bucket.ts';
import { monotonicMs, SharedInterval } from '../../../platform/clock.ts';
import {
  interceptReads,
  onTlsMessage,
  recordsInRead,
  reportsTickets,
} from '../../../platform/internals.ts';

/** What a record adds to its data (RFC 8446, 5.2). */
const RECORD_OVERHEAD_BYTES = 22;
/** Data explains this many times its records, because a sender may pad them. */
const DATA_CREDIT = 3;

/** Anybody can begin many connections, so these are checked often. Open links may be thousands. */
export const OPENING_CHECKS: SharedInterval = new SharedInterval(20);
const OPEN_CHECKS = new SharedInterval(250);

export class TlsFloodError extends Error {
  constructor() {
    super('it sent too much TLS input without data');
  }
}

export class TlsInputGuard {
  readonly #tcp: Socket;
  #secure: TLSSocket | null = null;
  readonly #allowance = new TokenBucket({
    max: limits.tlsExcessBytesMax,
    perSecond: limits.tlsExcessBytesPerSecond,
  });
  #stopChecks: () => void;
  #isFlooded = false;
  /** An upper bound on the size of the records that have delivered data. */
  #dataBytes = 0;
  /** The factor by which `#dataBytes` explain input. */
  #dataCredit = 0;
  #isDataReported = true;
  #chargedBytes = 0;

  /** Must be created before TLS reads from `tcp`. */
  constructor(tcp: Socket) {
    this.#tcp = tcp;
    this.#stopChecks = OPENING_CHECKS.add(() => this.#check());
  }

  get isFlooded(): boolean {
    return this.#isFlooded;
  }

  /** The input so far that no data explains, including the handshake; 0 if the runtime does not count it. */
  get excessBytes(): number {
    const bytes = this.#tcp.bytesRead - this.#dataCredit * this.#dataBytes;
    return this.#isDataReported && Number.isFinite(bytes) ? bytes : 0;
  }

  /** Counts key updates and session tickets, which cost far more than their bytes. */
  watch(secure: TLSSocket): void {
    this.#secure = secure;
    const messages = new TokenBucket({
      max: limits.tlsMessagesMax,
      perSecond: limits.tlsMessagesPerSecond,
    });
    onTlsMessage(secure, () => {
      messages.take(1, monotonicMs());
      if (messages.left(monotonicMs()) < 0) this.#closeFlooded();
    });
    const push = interceptReads(secure, (chunk): boolean => {
      if (chunk !== null)
        this.#dataBytes += chunk.length + RECORD_OVERHEAD_BYTES * recordsInRead(chunk.length);
      return push(chunk);
    });
  }

  /** Called when the HTTP head has arrived. Until then data explains nothing, because a parser skips blank lines forever. */
  expectData(): void {
    this.#stopChecks();
    // The head was data. A runtime that has not reported it will report no other data either.
    this.#isDataReported = this.#dataBytes > 0;
    if (this.#secure === null || !this.#isDataReported) return;
    // If Node.js reports no tickets, only their bytes show them, so data explains only its own records.
    this.#dataCredit = reportsTickets(this.#secure) ? DATA_CREDIT : 1;
    this.#stopChecks = OPEN_CHECKS.add(() => this.#check());
  }

  #check(): void {
    if ((this.#secure ?? this.#tcp).destroyed) return this.#stopChecks();
    const nowMs = monotonicMs();
    const bytes = this.excessBytes - this.#chargedBytes;
    this.#chargedBytes += bytes;
    if (bytes > 0) this.#allowance.take(bytes, nowMs);
    else this.#allowance.refund(-bytes);
    if (!this.#allowance.has(nowMs)) this.#closeFlooded();
  }

  /** The socket may be destroyed already, because TLS finishes a read that it has begun. That is a flood all the same. */
  #closeFlooded(): void {
    if (this.#isFlooded) return;
    this.#isFlooded = true;
    (this.#secure ?? this.#tcp).destroy(new TlsFloodError());
  }
}
