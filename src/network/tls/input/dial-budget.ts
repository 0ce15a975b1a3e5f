/**
 * L2: bounds the share of a dialer's time that one node can take through TLS. Closing a connection is not enough, because
 * the node can answer each dial with the same input. So costly input pauses the dials for a hundred times its cost.
 */
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { limits } from '../../../base/limits.ts';
import { TokenBucket } from '../../../base/token-bucket.ts';
import { cpuMs, monotonicMs } from '../../../platform/clock.ts';
import { OPENING_CHECKS, TlsInputGuard } from './guard.ts';
import { TlsRecordLimiter } from './record-limiter.ts';

const PAUSE_FACTOR = 100;
/** Honest costs are rare and small, so this much of a pause is forgiven. */
const FORGIVEN_PAUSE_MS = 16_000;

/** A handshake is costly only if it is both large and slow. A company's chain is large, and a busy program is slow. */
const FREE_BYTES = 4_096;
const FREE_TURN_MS = 40;
/** OpenSSL verifies every signature of a chain, even if no certificate is needed. The worst 100 KiB take a second. */
const CHAIN_MS_PER_BYTE = 0.01;
/** After the handshake, the costliest bytes are session tickets. */
const TICKET_MS_PER_BYTE = 0.001;

export const DIALS_PAUSED: string = `its TLS input was too costly, so it is not dialed for up to ${limits.tlsDialPauseMsMax / 1_000} s`;

/** Belongs to one dialer and one node. */
export class TlsDialBudget {
  readonly #pauseMs = new TokenBucket({ max: FORGIVEN_PAUSE_MS, perSecond: 1_000 });
  readonly #nowMs: () => number;

  constructor(nowMs: () => number = monotonicMs) {
    this.#nowMs = nowMs;
  }

  get isPaused(): boolean {
    return !this.#pauseMs.has(this.#nowMs());
  }

  /** Bounds the input of a connection on which TLS has just begun, and charges its cost when it closes. */
  guard(tcp: Socket, secure: TLSSocket): TlsInputGuard {
    const beganMs = this.#nowMs();
    const guard = new TlsInputGuard(tcp);
    guard.watch(secure);
    new TlsRecordLimiter().add(secure);
    const endHandshake = measureHandshake(secure, guard);
    secure.prependListener('close', () => {
      const { bytes, turnMs } = endHandshake();
      if (guard.isFlooded) return this.#charge(Infinity);
      const chainMs = Math.min(CHAIN_MS_PER_BYTE * (bytes - FREE_BYTES), turnMs - FREE_TURN_MS);
      const ticketsMs = TICKET_MS_PER_BYTE * (guard.excessBytes - bytes - FREE_BYTES);
      const costMs = Math.max(0, chainMs) + Math.max(0, ticketsMs);
      // No dial was needed while the connection lasted, so that time counts as a pause.
      this.#charge(PAUSE_FACTOR * costMs - (this.#nowMs() - beganMs));
    });
    return guard;
  }

  /** Clients that share a transport are charged together, so the sum is bounded, too. */
  #charge(pauseMs: number): void {
    const nowMs = this.#nowMs();
    const mostMs = limits.tlsDialPauseMsMax + Math.min(0, this.#pauseMs.left(nowMs));
    if (pauseMs > 0) this.#pauseMs.take(Math.min(pauseMs, mostMs), nowMs);
  }
}

interface HandshakeCost {
  readonly bytes: number;
  /** OpenSSL verifies a chain within one turn of the event loop, so it took no longer than the longest one. */
  readonly turnMs: number;
}

/** Returns a function that ends the measurement, unless the handshake has ended it, and returns the result. */
function measureHandshake(secure: TLSSocket, guard: TlsInputGuard): () => HandshakeCost {
  let endTurns = (): number => 0;
  // The first secret follows the node's hello, and precedes its chain.
  secure.once('keylog', () => (endTurns = measureLongestTurn()));
  let cost: HandshakeCost | undefined;
  const end = (): HandshakeCost => (cost ??= { bytes: guard.excessBytes, turnMs: endTurns() });
  secure.prependListener('secureConnect', end).prependListener('error', end);
  return end;
}

/**
 * Returns a function that ends the measurement, and returns the longest turn since this call. A turn counts only as far
 * as the process has computed, so waits for the network or for a processor cost nothing.
 */
function measureLongestTurn(): () => number {
  let last = { clockMs: monotonicMs(), cpuMs: cpuMs() };
  let longestMs = 0;
  const sample = (): void => {
    const now = { clockMs: monotonicMs(), cpuMs: cpuMs() };
    // The CPU time includes that of other threads.
    longestMs = Math.max(longestMs, Math.min(now.clockMs - last.clockMs, now.cpuMs - last.cpuMs));
    last = now;
  };
  const stop = OPENING_CHECKS.add(sample);
  return () => {
    stop();
    sample();
    return longestMs;
  };
}
