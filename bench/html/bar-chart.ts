/**
 * Horizontal bars with their full names beside them, so that rows may have names of any length. The browser lays them
 * out.
 */
import { formatNumber } from '../../scripts/lib/text/format.ts';
import { element, htmlLegend } from '../../scripts/lib/html/svg.ts';

interface Segment {
  color: number;
  value: number;
  name: string;
}

interface Bar {
  name: string;
  segments: readonly Segment[];
  min?: number;
  max?: number;
}

interface Group {
  name: string | null;
  bars: readonly Bar[];
}

interface BarChart {
  unit: string;
  groups: readonly Group[];
  legend?: readonly { name: string; color: number }[];
  /** Gives each group its own scale, for groups whose values differ too much to share one. */
  ownScales?: boolean;
}

const totalOf = ({ segments }: Bar) => segments.reduce((sum, { value }) => sum + value, 0);

const longestOf = (bars: readonly Bar[]) =>
  Math.max(...bars.map((bar) => Math.max(totalOf(bar), bar.max ?? 0)));

/** The name, the bar with a line from the lowest to the highest round, and the value. */
function rowOf(bar: Bar, longest: number) {
  const total = totalOf(bar);
  const { min = total, max = total } = bar;
  const share = (value: number) => `${(longest === 0 ? 0 : (100 * value) / longest).toFixed(2)}%`;
  const parts = bar.segments.map(({ name, color, value }) => {
    const title = `${name}: ${formatNumber(value)}`;
    return element('i', { class: `series-${color}`, style: `width:${share(value)}`, title });
  });
  const whisker = element('s', { style: `left:${share(min)};width:${share(max - min)}` });
  return [
    element('span', {}, bar.name),
    element('div', {}, max > min ? [...parts, whisker] : parts),
    element('b', {}, formatNumber(total)),
  ];
}

/** Returns HTML. The chart needs at least one bar. */
export function barChart({ unit, groups, legend = [], ownScales = false }: BarChart): string {
  const longest = longestOf(groups.flatMap(({ bars }) => bars));
  const rows = groups.flatMap(({ name, bars }) => [
    ...(name === null ? [] : [element('h4', {}, name)]),
    ...bars.flatMap((bar) => rowOf(bar, ownScales ? longestOf(bars) : longest)),
  ]);
  const chart = element('div', { class: 'bars' }, [element('p', {}, unit), ...rows]);
  return htmlLegend(legend) + chart.markup;
}
