/**
 * Ratios with confidence intervals. Noise multiplies rates and times, so both tests work on logarithms: a ratio is a
 * geometric mean, and its interval follows from Student's t distribution.
 */

export interface Ratio {
  value: number;
  /** The 95 % confidence interval; null with fewer than two rounds. */
  interval: readonly [low: number, high: number] | null;
}

/** The 97.5th percentile of Student's t distribution, for 1 to 10 degrees of freedom. */
const T_QUANTILES = [12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228];

/** Rounds `degrees` down, which widens the interval. Beyond the table, the series is within 0.1 %. */
export function tQuantile(degrees: number): number {
  const whole = Math.max(1, Math.floor(degrees));
  return T_QUANTILES[whole - 1] ?? 1.96 + 2.372 / whole + 3.05 / whole ** 2;
}

function meanOfLogarithms(values: readonly number[]): { mean: number; variance: number } {
  const { length } = values;
  const logarithms = values.map((value) => Math.log(value));
  const mean = logarithms.reduce((sum, value) => sum + value, 0) / length;
  const squares = logarithms.reduce((sum, value) => sum + (value - mean) ** 2, 0);
  // This is the variance of the mean, not of the values.
  return { mean, variance: squares / (length - 1) / length };
}

function ratioOf(mean: number, variance: number, degrees: number): Ratio {
  if (degrees < 1) return { value: Math.exp(mean), interval: null };
  const margin = tQuantile(degrees) * Math.sqrt(variance);
  return { value: Math.exp(mean), interval: [Math.exp(mean - margin), Math.exp(mean + margin)] };
}

const hasLogarithms = (values: readonly number[]): boolean =>
  values.length > 0 && values.every((value) => value > 0 && Number.isFinite(value));

/**
 * The paired t-test. `ratios` has one ratio for each round, so a change of the machine's speed between rounds cancels
 * out. Returns null if there is no ratio, or if a figure was 0.
 */
export function pairedRatio(ratios: readonly number[]): Ratio | null {
  if (!hasLogarithms(ratios)) return null;
  const { mean, variance } = meanOfLogarithms(ratios);
  return ratioOf(mean, variance, ratios.length - 1);
}

/** Welch's t-test, for the rounds of two separate runs. Returns null like `pairedRatio`. */
export function unpairedRatio(base: readonly number[], other: readonly number[]): Ratio | null {
  if (!hasLogarithms(base) || !hasLogarithms(other)) return null;
  const [a, b] = [meanOfLogarithms(base), meanOfLogarithms(other)];
  if (base.length < 2 || other.length < 2) return ratioOf(b.mean - a.mean, 0, 0);
  const variance = a.variance + b.variance;
  const spread = a.variance ** 2 / (base.length - 1) + b.variance ** 2 / (other.length - 1);
  return ratioOf(b.mean - a.mean, variance, spread === 0 ? 1 : Math.max(1, variance ** 2 / spread));
}

/** Whether the interval excludes 1. Only then does a report claim a difference. */
export function isSignificant({ interval }: Ratio): boolean {
  return interval !== null && (interval[0] > 1 || interval[1] < 1);
}
