/**
 * Waits until the cost of an operation has settled. V8 optimizes a program while it runs, so a node's first operations
 * cost up to twice as much as later ones. The cost falls over about 10,000 operations.
 */

export interface CostSample {
  atMs: number;
  /** Both counts are cumulative. */
  operations: number;
  cost: number;
}

export interface WarmUpRule {
  /** Whether an interval of this length and with this many operations is over. */
  endsInterval: (ms: number, operations: number) => boolean;
  limitMs: number;
}

/** The cost has settled when it falls by at most this share. */
const FALL_MAX = 0.05;
/** Between shorter intervals the cost falls by less than its noise. */
const INTERVAL_OPERATIONS = 2_500;
/** A client that batches needs only a few requests for an interval's operations, and those vary too much. */
const INTERVAL_MS_MIN = 1_000;
/** A slow load, such as single puts, would otherwise need many minutes on every cluster. */
const INTERVAL_MS_MAX = 10_000;
/** The limit of a warm-up, as a multiple of `--warm-up`. */
export const WARM_UP_LIMIT_FACTOR = 120;

/** The rule for every subject and load. It takes at least `warmUpSeconds`, because `hasSettled` needs four intervals. */
export function warmUpRule(warmUpSeconds: number, msLeft = Infinity): WarmUpRule {
  const leastMs = Math.max(INTERVAL_MS_MIN, (1_000 * warmUpSeconds) / 4);
  return {
    endsInterval: (ms, operations) =>
      ms >= leastMs && (operations >= INTERVAL_OPERATIONS || ms >= INTERVAL_MS_MAX),
    limitMs: Math.min(msLeft, 1_000 * WARM_UP_LIMIT_FACTOR * warmUpSeconds),
  };
}

/** Compares the last two intervals with the two before them. `samples` has the boundaries of all intervals. */
function hasSettled(samples: readonly CostSample[]): boolean {
  const [first, middle, last] = [samples.at(-5), samples.at(-3), samples.at(-1)];
  if (first === undefined || middle === undefined || last === undefined) return false;
  const costPerOperation = (from: CostSample, to: CostSample) =>
    (to.cost - from.cost) / (to.operations - from.operations);
  return costPerOperation(middle, last) >= (1 - FALL_MAX) * costPerOperation(first, middle);
}

/** Returns false if the cost has not settled within the limit. The caller runs the load. */
export async function waitUntilSettled(
  nextSample: () => Promise<CostSample>,
  { endsInterval, limitMs }: WarmUpRule,
): Promise<boolean> {
  let from = await nextSample();
  const untilMs = from.atMs + limitMs;
  const samples = [from];
  while (!hasSettled(samples)) {
    const now = await nextSample();
    if (now.atMs > untilMs) return false;
    const operations = now.operations - from.operations;
    if (operations > 0 && endsInterval(now.atMs - from.atMs, operations))
      samples.push((from = now));
  }
  return true;
}
