/** Plots of measured rows. Plots by operations in flight take only rows with a closed loop. */
import type { Workload } from '../contract.ts';
import { latencySamples } from '../figures/figures.ts';
import {
  hasEnoughSamples,
  LATENCY_CURVE_PERCENTILES,
  median,
} from '../../scripts/lib/figures/statistics.ts';
import { barChart } from '../html/bar-chart.ts';
import {
  lineChart,
  type ChartPoint,
  type ChartSeries,
  type LineChart,
} from '../../scripts/lib/html/line-chart.ts';
import { SERIES_COLOR_COUNT } from '../../scripts/lib/html/style.ts';
import type { MeasuredRow } from '../run/result.ts';
import { formatTick } from '../../scripts/lib/text/format.ts';

/** Subjects in the order of the rows, each with its colour. */
export function distinctSubjects(rows: readonly MeasuredRow[]) {
  const byId = new Map(rows.map(({ subject }) => [subject.id, subject]));
  return [...byId.values()].map((subject, at) => ({ ...subject, color: at % SERIES_COLOR_COUNT }));
}

export function distinctWorkloads(rows: readonly MeasuredRow[]): Workload[] {
  return [...new Map(rows.map(({ workload }) => [workload.id, workload])).values()];
}

export const findRow = (rows: readonly MeasuredRow[], subject: string, workload: string) =>
  rows.find((row) => row.subject.id === subject && row.workload.id === workload);

export const closedLoopInFlight = ({ workload: { loop } }: MeasuredRow) =>
  loop.type === 'closed' ? loop.inFlight : null;

export const openLoopRate = ({ workload: { loop } }: MeasuredRow) =>
  loop.type === 'open' ? loop.perSecond : null;

export function chartPoints(
  rows: readonly MeasuredRow[],
  xOf: (row: MeasuredRow) => number | null,
  key: string,
): ChartPoint[] {
  return rows
    .flatMap((row) => {
      const [x, figure] = [xOf(row), row.figures[key]];
      if (x === null || figure === undefined) return [];
      return [{ x, y: figure.median, min: figure.min, max: figure.max }];
    })
    .sort((a, b) => a.x - b.x);
}

function seriesBySubject(
  rows: readonly MeasuredRow[],
  key: string,
  xOf = closedLoopInFlight,
): ChartSeries[] {
  return distinctSubjects(rows).map(({ id, label, color }) => {
    const own = rows.filter(({ subject }) => subject.id === id);
    return { name: label, color, points: chartPoints(own, xOf, key) };
  });
}

export function distinctXValues(
  rows: readonly MeasuredRow[],
  xOf: (row: MeasuredRow) => number | null,
): number[] {
  const values = rows.map(xOf).filter((x) => x !== null);
  return [...new Set(values)].sort((a, b) => a - b);
}

/** Draws bars if no series has more than one point, which would be a dot without a line. */
function lineOrBarChart(chart: LineChart): string {
  if (chart.series.some(({ points }) => points.length > 1)) return lineChart(chart);
  const bars = chart.series.flatMap(({ name, color, points }) =>
    points.map(({ x, y, ...range }) => ({
      name: `${name}, ${formatTick(x)} ${chart.x.title}`,
      ...range,
      segments: [{ name, color, value: y }],
    })),
  );
  return barChart({ unit: chart.y.title, groups: [{ name: null, bars }] });
}

function byLoad(
  rows: readonly MeasuredRow[],
  y: { title: string; log?: boolean },
  series: readonly ChartSeries[],
): string {
  const x = { title: 'in flight', log: true, ticks: distinctXValues(rows, closedLoopInFlight) };
  return lineOrBarChart({ title: `${y.title}, by operations in flight`, x, y, series });
}

export function throughputPlot(rows: readonly MeasuredRow[]): string {
  return byLoad(rows, { title: 'operations per second' }, seriesBySubject(rows, 'perSecond'));
}

/** Plots the median and the 99th percentile of the latency. */
export function latencyPlot(rows: readonly MeasuredRow[]): string {
  const p50 = seriesBySubject(rows, 'p50Ms');
  const p99 = seriesBySubject(rows, 'p99Ms').map((one) => ({ ...one, dashed: true }));
  const named = (series: readonly ChartSeries[], name: string) =>
    series.map((one) => ({ ...one, name: p50.length === 1 ? name : `${one.name}, ${name}` }));
  const series = p50.length > 2 ? p50 : [...named(p50, 'p50'), ...named(p99, 'p99')];
  return byLoad(rows, { title: 'latency, ms', log: true }, series);
}

export function openLoopThroughputPlot(rows: readonly MeasuredRow[]): string {
  return lineOrBarChart({
    title: 'successful operations by operations due each second',
    x: { title: 'operations due each second', ticks: [0, ...distinctXValues(rows, openLoopRate)] },
    y: { title: 'successful operations per second' },
    series: seriesBySubject(rows, 'perSecond', openLoopRate),
  });
}

export function openLoopLatencyPlot(rows: readonly MeasuredRow[]): string {
  return lineOrBarChart({
    title: 'latency by operations due each second',
    x: { title: 'operations due each second', ticks: [0, ...distinctXValues(rows, openLoopRate)] },
    y: { title: 'latency since due, ms', log: true },
    series: [
      { name: 'p50', color: 0, points: chartPoints(rows, openLoopRate, 'p50Ms') },
      { name: 'p99', color: 0, dashed: true, points: chartPoints(rows, openLoopRate, 'p99Ms') },
    ],
  });
}

/** Plots the share of operations that were answered within a time, as the median over the rounds. */
export function latencyDistributionPlot(rows: readonly MeasuredRow[]): string {
  return lineChart({
    title: 'share of operations answered within a time',
    x: { title: 'latency, ms' },
    y: { title: '% answered', max: 100 },
    dots: false,
    series: rows.map((row, color) => ({
      name: `${formatTick(closedLoopInFlight(row) ?? 0)} in flight`,
      color: color % SERIES_COLOR_COUNT,
      points: LATENCY_CURVE_PERCENTILES.filter(
        (percent) =>
          percent <= 99.9 &&
          row.rounds.every((round) => hasEnoughSamples(latencySamples(round), percent)),
      ).map((percent, at) => ({
        x: median(row.rounds.map(({ latency }) => latency?.curve[at] ?? 0)),
        y: percent,
      })),
    })),
  });
}

const fullName = ({ subject, workload }: MeasuredRow) => `${subject.label}: ${workload.label}`;

export function throughputBarChart(rows: readonly MeasuredRow[], nameOf = fullName): string {
  const bars = rows.map((row) => makeChartBar(nameOf(row), row, 'perSecond', 0));
  const unit = 'operations per second';
  return barChart({ unit, groups: [{ name: null, bars }] });
}

export function makeChartBar(name: string, row: MeasuredRow, key: string, color: number) {
  const { median: value, min, max } = row.figures[key] ?? { median: 0, min: 0, max: 0 };
  return { name, min, max, segments: [{ name, color, value }] };
}

/** The parts of the CPU time that the bars distinguish. */
const PARTS = [
  { key: 'nodesCpuUs', name: 'all nodes', color: 0 },
  { key: 'loadCpuUs', name: 'load generator', color: 1 },
];

/** All rows must belong to one subject. */
export function cpuPlot(rows: readonly MeasuredRow[]): string {
  const series = PARTS.map((part) => ({
    ...part,
    points: chartPoints(rows, closedLoopInFlight, part.key),
  }));
  return byLoad(rows, { title: 'CPU, µs per operation', log: true }, series);
}

/** Bars of CPU time, with separate parts for the nodes and the load. */
export function cpuBarChart(rows: readonly MeasuredRow[]): string {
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

export function hasCpuFigures(rows: readonly MeasuredRow[]): boolean {
  return rows.some(({ figures }) => figures['cpuUs'] !== undefined);
}
