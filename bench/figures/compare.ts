/** Compares a run with an earlier one: computes ratios, and says whether the rounds of both overlap. */
import { FIGURES } from './figures.ts';
import type { Figure } from './statistics.ts';

interface Measured {
  id: string;
  figures: Readonly<Record<string, Figure>>;
}

/** `other` moved, where neither way is better */
export type Mark = 'better' | 'worse' | 'other' | 'within';

interface Comparison {
  /** of the row */
  id: string;
  /** of the figure */
  key: string;
  before: Figure;
  now: Figure;
  /** of the medians, now to before; null where there was nothing before */
  ratio: number | null;
  mark: Mark;
}

/** Whether the ranges of both figures do not overlap. */
export function areApart(a: Figure, b: Figure): boolean {
  return a.min > b.max || a.max < b.min;
}

/**
 * How rarely two equal systems look different: one in this many comparisons has all rounds of one run below all rounds
 * of the other. Only two of the possible orders of all rounds are like this.
 *
 * @param a rounds of one
 * @param b rounds of the other
 */
export function oddsApart(a: number, b: number): number {
  let orders = 1;
  for (let at = 1; at <= a; at++) orders = (orders * (b + at)) / at;
  return orders / 2;
}

export function markOf(before: Figure, now: Figure, better: 'higher' | 'lower' | null): Mark {
  if (!areApart(before, now)) return 'within';
  if (better === null) return 'other';
  return now.median > before.median === (better === 'higher') ? 'better' : 'worse';
}

/** Compares every figure of every row that both runs have. */
export function compareRuns(earlier: readonly Measured[], rows: readonly Measured[]): Comparison[] {
  return rows.flatMap(({ id, figures }) => {
    const old = earlier.find((row) => row.id === id);
    return FIGURES.flatMap(({ key, better }) => {
      const [before, now] = [old?.figures[key], figures[key]];
      if (before === undefined || now === undefined) return [];
      const ratio = before.median === 0 ? null : now.median / before.median;
      return [{ id, key, before, now, ratio, mark: markOf(before, now, better) }];
    });
  });
}
