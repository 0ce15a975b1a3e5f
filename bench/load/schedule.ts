/**
 * Computes when the operations of an open loop are due: one every 1/rate seconds, whether or not earlier ones were
 * answered. Latency counts from then on, so a system that stalls is charged for every operation that had to wait (no
 * coordinated omission).
 */

/**
 * @param at number of the operation, from 0
 * @returns ms since the start
 */
export function dueAtMs(perSecond: number, at: number): number {
  return (at * 1000) / perSecond;
}

/** How many operations were due until then, including the one at 0. */
export function dueUntil(perSecond: number, elapsedMs: number): number {
  if (elapsedMs < 0) return 0;
  // The quotient may be slightly below the whole number that it stands for.
  const exact = (elapsedMs * perSecond) / 1000;
  const near = Math.round(exact);
  return (dueAtMs(perSecond, near) <= elapsedMs ? near : Math.floor(exact)) + 1;
}
