/** Exponential backoff for nodes and clients that reconnect, and the timeout of each attempt. */
import { backoffMs } from './backoff.ts';
import { limits } from './limits.ts';

export const REDIAL_BACKOFF = {
  minMs: 50,
  maxMs: 1_000,
  /** The backoff is reset once a link has lasted this long. */
  stableMs: 5_000,
} as const;

/** The timeout doubles with every failure, up to a bound, so that even a slow computer eventually gets enough time. */
export function handshakeTimeoutMs(failures: number): number {
  return backoffMs({ minMs: limits.handshakeTimeoutMs, maxMs: limits.slowHandshakeMs }, failures);
}
