/** Exponential backoff, for pauses and timeouts. */

export interface Backoff {
  readonly minMs: number;
  readonly maxMs: number;
}

/** Starts at `minMs`, and doubles with each failure up to `maxMs`. */
export function backoffMs({ minMs, maxMs }: Backoff, failures: number): number {
  return Math.min(maxMs, minMs * 2 ** failures);
}
