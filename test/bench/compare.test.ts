import { describe, expect, test } from 'vitest';
import {
  areRangesDisjoint,
  classifyChange,
  compareRuns,
  falsePositiveOdds,
} from '../../bench/figures/compare.ts';

const figure = (min: number, median: number, max: number) => ({ min, median, max });

describe('whether the ranges of two runs are disjoint', () => {
  test('they are not disjoint if they overlap or touch', () => {
    expect(areRangesDisjoint(figure(1, 2, 3), figure(2, 3, 4))).toBe(false);
    expect(areRangesDisjoint(figure(1, 2, 3), figure(3, 4, 5))).toBe(false);
    expect(areRangesDisjoint(figure(1, 5, 9), figure(4, 5, 6))).toBe(false);
  });

  test('they are disjoint if one lies above or below the other', () => {
    expect(areRangesDisjoint(figure(1, 2, 3), figure(4, 5, 6))).toBe(true);
    expect(areRangesDisjoint(figure(4, 5, 6), figure(1, 2, 3))).toBe(true);
  });
});

test('the ranges of equal systems are disjoint by chance in two of all possible orders', () => {
  expect(falsePositiveOdds(1, 1)).toBe(1);
  expect(falsePositiveOdds(2, 2)).toBe(3);
  expect(falsePositiveOdds(3, 3)).toBe(10);
  expect(falsePositiveOdds(3, 2)).toBe(5);
  expect(falsePositiveOdds(5, 5)).toBe(126);
});

test('the verdict says whether the change is better or worse', () => {
  const [low, high] = [figure(1, 2, 3), figure(4, 5, 6)];
  expect(classifyChange(low, high, 'higher')).toBe('better');
  expect(classifyChange(high, low, 'higher')).toBe('worse');
  expect(classifyChange(low, high, 'lower')).toBe('worse');
  expect(classifyChange(high, low, 'lower')).toBe('better');
  expect(classifyChange(low, high, null)).toBe('other');
  expect(classifyChange(low, low, 'higher')).toBe('within');
});

test('only rows and figures that both runs have are compared', () => {
  const earlier = [
    { id: 'a', figures: { perSecond: figure(90, 100, 110), p50Ms: figure(0, 0, 0) } },
    { id: 'gone', figures: { perSecond: figure(1, 1, 1) } },
  ];
  const rows = [
    { id: 'a', figures: { perSecond: figure(190, 200, 210), p50Ms: figure(1, 1, 1) } },
    { id: 'new', figures: { perSecond: figure(1, 1, 1) } },
  ];
  expect(compareRuns(earlier, rows)).toEqual([
    expect.objectContaining({ id: 'a', key: 'perSecond', ratio: 2, mark: 'better' }),
    expect.objectContaining({ id: 'a', key: 'p50Ms', ratio: null, mark: 'worse' }),
  ]);
});
