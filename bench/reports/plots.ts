/** Plots of measured rows. */
import { barChart } from '../html/bar-chart.ts';
import { lineChart } from '../html/line-chart.ts';
import type { Point, Series } from '../html/line-chart.ts';
import { COLORS } from '../html/style.ts';
import { CURVE_PERCENTS, median } from '../figures/statistics.ts';
import type { MeasuredRow } from '../run/result.ts';
import { formatTick } from '../text/format.ts';

/** Subjects in the order of the rows, each with its colour. */
export function subjectsOf(rows: readonly MeasuredRow[]) {
  const byId = new Map(rows.map(({ subject }) => [subject.id, subject]));
  return [...byId.values()].map((subject, at) => ({ ...subject, color: at % COLORS }));
}

export const inFlightOf = ({ workload: { loop } }: MeasuredRow) =>
  loop.type === 'closed' ? loop.inFlight : null;

export const rateOf = ({ workload: { loop } }: MeasuredRow) =>
  loop.type === 'open' ? loop.perSecond : null;

export function pointsOf(
  rows: readonly MeasuredRow[],
  xOf: (row: MeasuredRow) => number | null,
  key: string,
): Point[] {
  return rows
    .flatMap((row) => {
      const [x, figure] = [xOf(row), row.figures[key]];
      if (x === null || figure === undefined) return [];
      return [{ x, y: figure.median, min: figure.min, max: figure.max }];
    })
    .sort((a, b) => a.x - b.x);
}

function seriesBySubject(rows: readonly MeasuredRow[], key: string): Series[] {
  return subjectsOf(rows).map(({ id, label, color }) => ({
    name: label,
    color,
    points: pointsOf(
      rows.filter(({ subject }) => subject.id === id),
      inFlightOf,
      key,
    ),
  }));
}

export function ticksOf(
  rows: readonly MeasuredRow[],
  xOf: (row: MeasuredRow) => number | null,
): number[] {
  const values = rows.map(xOf).filter((x) => x !== null);
  return [...new Set(values)].sort((a, b) => a - b);
}

/** @param rows closed loops */
function byLoad(
  rows: readonly MeasuredRow[],
  y: { title: string; log?: boolean },
  series: readonly Series[],
): string {
  const x = { title: 'in flight', log: true, ticks: ticksOf(rows, inFlightOf) };
  return lineChart({ title: `${y.title}, by operations in flight`, x, y, series });
}

/** @param rows closed loops */
export function throughputPlot(rows: readonly MeasuredRow[]): string {
  return byLoad(rows, { title: 'operations per second' }, seriesBySubject(rows, 'perSecond'));
}

/**
 * Plots the median and the 99th percentile of the latency.
 *
 * @param rows closed loops
 */
export function latencyPlot(rows: readonly MeasuredRow[]): string {
  const p50 = seriesBySubject(rows, 'p50Ms');
  const p99 = seriesBySubject(rows, 'p99Ms').map((one) => ({ ...one, dashed: true }));
  const named = (series: readonly Series[], name: string) =>
    series.map((one) => ({ ...one, name: p50.length === 1 ? name : `${one.name}, ${name}` }));
  const series = p50.length > 2 ? p50 : [...named(p50, 'p50'), ...named(p99, 'p99')];
  return byLoad(rows, { title: 'latency, ms', log: true }, series);
}

/** @param rows open loops */
export function openPlot(rows: readonly MeasuredRow[]): string {
  return lineChart({
    title: 'latency by operations due each second',
    x: { title: 'operations due each second', ticks: [0, ...ticksOf(rows, rateOf)] },
    y: { title: 'latency since due, ms', log: true },
    series: [
      { name: 'p50', color: 0, points: pointsOf(rows, rateOf, 'p50Ms') },
      { name: 'p99', color: 0, dashed: true, points: pointsOf(rows, rateOf, 'p99Ms') },
    ],
  });
}

/**
 * Plots the share of operations that were answered within a time, as the median over the rounds.
 *
 * @param rows closed loops
 */
export function latencyCurvePlot(rows: readonly MeasuredRow[]): string {
  return lineChart({
    title: 'share of operations answered within a time',
    x: { title: 'latency, ms' },
    y: { title: '% answered', max: 100 },
    dots: false,
    series: rows.map((row, color) => ({
      name: `${formatTick(inFlightOf(row) ?? 0)} in flight`,
      color: color % COLORS,
      points: CURVE_PERCENTS.filter((percent) => percent <= 99.9).map((percent, at) => ({
        x: median(row.rounds.map(({ latency }) => latency?.curve[at] ?? 0)),
        y: percent,
      })),
    })),
  });
}

const fullName = ({ subject, workload }: MeasuredRow) => `${subject.label}: ${workload.label}`;

export function rateBars(rows: readonly MeasuredRow[], nameOf = fullName): string {
  const bars = rows.map((row) => barOf(nameOf(row), row, 'perSecond', 0));
  const unit = 'operations per second';
  return barChart({ unit, groups: [{ name: null, bars }] });
}

export function barOf(name: string, row: MeasuredRow, key: string, color: number) {
  const figure = row.figures[key] ?? { median: 0, min: 0, max: 0 };
  return {
    name,
    min: figure.min,
    max: figure.max,
    segments: [{ name, color, value: figure.median }],
  };
}

/** The parts of the CPU time that the bars distinguish. */
const PARTS = [
  { key: 'nodesCpuUs', name: 'all nodes', color: 0 },
  { key: 'loadCpuUs', name: 'load generator', color: 1 },
];

/** @param rows closed loops on one subject */
export function cpuPlot(rows: readonly MeasuredRow[]): string {
  const series = PARTS.map((part) => ({ ...part, points: pointsOf(rows, inFlightOf, part.key) }));
  return byLoad(rows, { title: 'CPU, µs per operation', log: true }, series);
}

/** Bars of CPU time, with separate parts for the nodes and the load. */
export function cpuBars(rows: readonly MeasuredRow[]): string {
  const bars = rows.flatMap(({ workload, figures }) => {
    const total = figures['cpuUs'];
    if (total === undefined) return [];
    const segments = PARTS.map((part) => ({ ...part, value: figures[part.key]?.median ?? 0 }));
    return [{ name: workload.label, min: total.min, max: total.max, segments }];
  });
  return barChart({
    unit: 'CPU, µs per operation',
    legend: PARTS,
    groups: [{ name: null, bars }],
  });
}

export function tellCpu(rows: readonly MeasuredRow[]): boolean {
  return rows.some(({ figures }) => figures['cpuUs'] !== undefined);
}
