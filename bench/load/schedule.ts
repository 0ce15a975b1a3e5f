/**
 * Computes when the operations of an open loop are due: one every 1/rate seconds, whether or not earlier ones were
 * answered. Latency counts from then on, so a system that stalls is charged for every operation that had to wait (no
 * coordinated omission).
 */

/** When operation number `at` is due, in ms since the start. The first operation has number 0. */
export function operationDueMs(perSecond: number, at: number): number {
  return (at * 1000) / perSecond;
}

/** The number of operations that are due within `elapsedMs`, including the one at time 0. */
export function countOperationsDue(perSecond: number, elapsedMs: number): number {
  if (elapsedMs < 0) return 0;
  // Rounding errors can put the quotient slightly below an integer.
  const exact = (elapsedMs * perSecond) / 1000;
  const near = Math.round(exact);
  return (operationDueMs(perSecond, near) <= elapsedMs ? near : Math.floor(exact)) + 1;
}
