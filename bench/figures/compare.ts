/** Compares a run with an earlier one: computes ratios, and says whether the rounds of both overlap. */
import { FIGURE_KINDS } from './figures.ts';
import type { MedianAndRange } from './statistics.ts';

interface Measured {
  id: string;
  figures: Readonly<Record<string, MedianAndRange>>;
}

/** `other`: the figure changed, but no direction counts as better. `within`: the rounds of both runs overlap. */
export type ChangeVerdict = 'better' | 'worse' | 'other' | 'within';

interface Comparison {
  /** The id of the row. */
  id: string;
  /** The key of the figure. */
  key: string;
  before: MedianAndRange;
  now: MedianAndRange;
  /** The new median divided by the earlier one, or null if that was 0. */
  ratio: number | null;
  mark: ChangeVerdict;
}

export function areRangesDisjoint(a: MedianAndRange, b: MedianAndRange): boolean {
  return a.min > b.max || a.max < b.min;
}

/**
 * For two equal systems with `a` and `b` rounds: in one of this many comparisons, all rounds of one lie below all
 * rounds of the other. Only two of the possible orders of all rounds are like this.
 */
export function falsePositiveOdds(a: number, b: number): number {
  let orders = 1;
  for (let at = 1; at <= a; at++) orders = (orders * (b + at)) / at;
  return orders / 2;
}

export function classifyChange(
  before: MedianAndRange,
  now: MedianAndRange,
  better: 'higher' | 'lower' | null,
): ChangeVerdict {
  if (!areRangesDisjoint(before, now)) return 'within';
  if (better === null) return 'other';
  return now.median > before.median === (better === 'higher') ? 'better' : 'worse';
}

/** Compares every figure of every row that both runs have. */
export function compareRuns(earlier: readonly Measured[], rows: readonly Measured[]): Comparison[] {
  return rows.flatMap(({ id, figures }) => {
    const old = earlier.find((row) => row.id === id);
    return FIGURE_KINDS.flatMap(({ key, better }) => {
      const [before, now] = [old?.figures[key], figures[key]];
      if (before === undefined || now === undefined) return [];
      const ratio = before.median === 0 ? null : now.median / before.median;
      return [{ id, key, before, now, ratio, mark: classifyChange(before, now, better) }];
    });
  });
}
