/** Maps values to positions on an axis, and chooses its ticks. */

interface Range {
  type: 'linear' | 'log';
  from: number;
  to: number;
}

/**
 * Maps `from` to the position `start`, and `to` to `end`, which may be less than `start`. A logarithmic range must
 * begin above 0.
 */
export function makeAxisScale(
  { type, from, to }: Range,
  start: number,
  end: number,
): (value: number) => number {
  if (!(to > from) || (type === 'log' && !(from > 0)))
    throw new RangeError(`no ${type} axis from ${from} to ${to}`);
  const at = type === 'log' ? Math.log : (value: number) => value;
  const [low, high] = [at(from), at(to)];
  return (value) => start + ((at(value) - low) / (high - low)) * (end - start);
}

const STEPS = [1, 2, 2.5, 5, 10];

/**
 * The smallest number of the form 1, 2, 2.5 or 5 times a power of ten that is at least `least`, which must be positive.
 */
export function roundTickStep(least: number): number {
  const power = 10 ** Math.floor(Math.log10(least));
  const step = STEPS.find((one) => one * power >= least * (1 - 1e-9));
  return (step ?? 10) * power;
}

/** Ticks from 0 to at least `max`, in about `count` equal steps. `max` must not be negative. */
export function linearTicks(max: number, count = 5): number[] {
  const step = roundTickStep(Math.max(max, 1e-9) / count);
  const steps = Math.max(1, Math.ceil(max / step - 1e-9));
  return Array.from({ length: steps + 1 }, (_, at) => Number((at * step).toPrecision(12)));
}

/**
 * Ticks of the form 1, 2 and 5 times a power of ten, or only the powers on a long axis. They begin with the last one
 * that is not above `min`, and end with the first one that is not below `max`. `min` must be positive.
 */
export function logTicks(min: number, max: number): number[] {
  const [first, last] = [Math.floor(Math.log10(min)), Math.ceil(Math.log10(max))];
  const heads = Math.log10(max / min) > 3 ? [1] : [1, 2, 5];
  const all = [];
  for (let power = first; power <= last; power++)
    for (const head of heads) all.push(Number((head * 10 ** power).toPrecision(6)));
  const from = all.findLastIndex((tick) => tick <= min * (1 + 1e-9));
  const to = all.findIndex((tick) => tick >= max * (1 - 1e-9));
  const ticks = all.slice(Math.max(0, from), to < 0 ? undefined : to + 1);
  return ticks.length > 1 ? ticks : [...ticks, (ticks[0] ?? 1) * 10];
}
