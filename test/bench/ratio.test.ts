/** @module-tag long */
import { expect, test } from 'vitest';
import {
  isSignificant,
  pairedRatio,
  tQuantile,
  unpairedRatio,
  type Ratio,
} from '../../scripts/lib/figures/ratio.ts';
import { Random } from '../../src/base/random.ts';

test.for([
  [1, 12.706],
  [4.9, 2.776],
  [11, 2.201],
  [29, 2.045],
  [120, 1.98],
] as const)('with %d degrees of freedom, t is %d', ([degrees, t]) => {
  expect(tQuantile(degrees)).toBeCloseTo(t, 2);
});

test('a paired ratio is the geometric mean, with the interval of the t-test', () => {
  // The logarithms to base 2 have the mean 1 and the standard error 1 / √3.
  const { value, interval } = pairedRatio([1, 2, 4])!;
  expect(value).toBeCloseTo(2);
  expect(interval!.map(Math.log2)[0]).toBeCloseTo(1 - 4.303 / Math.sqrt(3));
  expect(interval!.map(Math.log2)[1]).toBeCloseTo(1 + 4.303 / Math.sqrt(3));
});

test('one round shows no difference, however large', () => {
  expect(isSignificant(pairedRatio([100])!)).toBe(false);
  expect(isSignificant(unpairedRatio([1], [100, 101, 102])!)).toBe(false);
});

test('a figure of 0 has no ratio', () => {
  expect([
    pairedRatio([]),
    pairedRatio([1, 0]),
    pairedRatio([1, NaN]),
    unpairedRatio([0], [1]),
  ]).toEqual([null, null, null, null]);
});

/** The share of 2,000 runs of five rounds, with 5 % noise, in which a test finds a difference. */
function shareOfSignificant(
  factor: number,
  compare: (base: number[], other: number[]) => Ratio | null,
): number {
  const random = new Random(1);
  const noise = () =>
    Array.from({ length: 12 }, () => random.below(1_001) / 1_000 - 0.5).reduce((a, b) => a + b);
  const rounds = (level: number) =>
    Array.from({ length: 5 }, () => level * Math.exp(0.05 * noise()));
  const runs = Array.from({ length: 2_000 }, () => compare(rounds(100), rounds(100 * factor))!);
  return runs.filter(isSignificant).length / runs.length;
}

test.for([
  [
    'paired',
    (base: number[], other: number[]) => pairedRatio(other.map((value, at) => value / base[at]!)),
  ],
  ['unpaired', unpairedRatio],
] as const)(
  'the %s test errs in about 5 % of equal runs, and finds a loss of a fifth',
  ([, compare]) => {
    expect(shareOfSignificant(1, compare)).toBeGreaterThan(0.02);
    expect(shareOfSignificant(1, compare)).toBeLessThan(0.065);
    expect(shareOfSignificant(0.8, compare)).toBeGreaterThan(0.98);
  },
);
