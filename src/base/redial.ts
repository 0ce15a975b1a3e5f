/** Exponential backoff for nodes and clients that reconnect, and the timeout of each attempt. */
import { backoffMs } from './backoff.ts';
import { limits } from './limits.ts';

export const REDIAL_BACKOFF = {
  minMs: 50,
  maxMs: 1_000,
  /** The backoff is reset once a link has lasted this long. */
  stableMs: 5_000,
} as const;

/**
 * L6: the pauses of a client whose removal is proven. It dials only to learn whether it is listed again. Each rejected
 * dial uses the quota of its address, which lasts for about 2.5 dials a second (L2), or a thousand such clients.
 */
export const REMOVED_BACKOFF = { minMs: 60_000, maxMs: 900_000 } as const;
/** L6: the pauses between the further dials that a removed client makes for its calls, each to one node. */
export const REMOVED_CALL_BACKOFF = { minMs: 4_000, maxMs: 60_000 } as const;

/**
 * L6: the pause of a client that a node has been rejecting for `rejectedForMs`. The network can forge Rejects, so their
 * effect outlasts them only by a fraction of their duration.
 */
export function rejectedPauseMs(rejectedForMs: number): number {
  return Math.min(rejectedForMs / 4, 60_000);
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
