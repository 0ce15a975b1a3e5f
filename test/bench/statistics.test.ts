/** @module-tag long */
import { expect, test } from 'vitest';
import {
  hasEnoughSamples,
  LATENCY_CURVE_PERCENTILES,
  median,
  medianAndRange,
  percentile,
  summarizeLatency,
} from '../../scripts/lib/figures/statistics.ts';

test('a percentile is one of the values, by nearest rank', () => {
  const ascending = Array.from({ length: 100 }, (_, at) => at + 1);
  expect(percentile(ascending, 50)).toBe(50);
  expect(percentile(ascending, 99)).toBe(99);
  expect(percentile(ascending, 100)).toBe(100);
  expect(percentile([7], 1)).toBe(7);
});

test('the median does not depend on the order of the rounds', () => {
  expect(median([30, 10, 20])).toBe(20);
  expect(median([4, 1, 3, 2])).toBe(2.5);
  expect(median([7])).toBe(7);
});

test('a figure has the median, the minimum and the maximum', () => {
  expect(medianAndRange([5, 100, 20])).toEqual({ median: 20, min: 5, max: 100 });
});

test('latencies are sorted as numbers, and the curve ends with the slowest', () => {
  const latency = summarizeLatency([100, 20, 3]);
  expect(latency).toMatchObject({ p50: 20, p90: 100, p99: 100, p999: 100, max: 100 });
  expect(latency.curve).toHaveLength(LATENCY_CURVE_PERCENTILES.length);
  expect(latency.curve[0]).toBe(3);
  expect(latency.curve.at(-1)).toBe(100);
});

test.for([
  [50, 1],
  [90, 50],
  [99, 500],
  [99.9, 5_000],
] as const)('p%d needs %d samples', ([percent, samples]) => {
  expect([samples - 1, samples].map((count) => hasEnoughSamples(count, percent))).toEqual([
    false,
    true,
  ]);
});
