/** Exponential backoff for nodes and clients that reconnect, and the timeout of each attempt. */
import { backoffMs } from './backoff.ts';
import { limits } from './limits.ts';

export const REDIAL_BACKOFF = {
  minMs: 50,
  maxMs: 1_000,
  /** The backoff is reset once a link has lasted this long. */
  stableMs: 5_000,
} as const;

/** Each rejected dial uses the quota of its address, which lasts for about 2.5 dials a second (L2). */
const REJECTED_BACKOFF = { minMs: 4_000, maxMs: 60_000 } as const;

/**
 * L6: the pause before the next dial. It doubles with each failure, and `random` in [0, 1) takes up to half of it off.
 * Rejects raise its bound, but only to a quarter of their duration, because the network can forge them. A proven
 * removal counts as `Infinity`.
 */
export function dialDelayMs(failures: number, random: number, rejectedForMs = 0): number {
  const { minMs } = rejectedForMs === Infinity ? REJECTED_BACKOFF : REDIAL_BACKOFF;
  const maxMs = Math.max(REDIAL_BACKOFF.maxMs, Math.min(rejectedForMs / 4, REJECTED_BACKOFF.maxMs));
  return backoffMs({ minMs, maxMs }, failures) * (0.5 + random / 2);
}

/**
 * L6: how long a check or a command waits for a name lookup. Each name server that is down usually costs 5 s, and the
 * system asks at most three.
 */
export const LOOKUP_WAIT_MS = 15_000;

/** The timeout doubles with every failure, up to a bound, so that even a slow computer eventually gets enough time. */
export function handshakeTimeoutMs(failures: number): number {
  return backoffMs({ minMs: limits.handshakeTimeoutMs, maxMs: limits.slowHandshakeMs }, failures);
}
