/**
 * The cost of each mechanism between plain Raft and the whole protocol. `ablation/` assembles the programs of nodes and
 * clients from the project's own parts.
 */
import { ABLATION_SUBJECTS } from '../ablation/index.ts';
import { parseSubject } from '../cluster/subjects.ts';
import { areRangesDisjoint } from '../figures/compare.ts';
import { findFigureKind } from '../figures/figures.ts';
import type { MedianAndRange } from '../figures/statistics.ts';
import { barChart } from '../html/bar-chart.ts';
import { costChart } from '../html/cost-chart.ts';
import type { MeasuredRow } from '../run/result.ts';
import { formatFigure, formatNumber, formatRatio, formatTick } from '../text/format.ts';
import type { TextTable } from '../text/table.ts';
import { makeRows, planRows, selectWorkloads } from './plan.ts';
import type { BenchReport } from './plan.ts';
import { closedLoopInFlight, distinctXValues } from './plots.ts';
import {
  describeBatching,
  describeNoise,
  medianRatio,
  pairWithLastSubject,
  summarizeComparison,
} from './ratios.ts';
import { figureSections } from './sections.ts';

const IN_FLIGHT = [1, 64, 256];
const PRICED = ['cpuUs', 'nodesCpuUs', 'loadCpuUs', 'writtenKib', 'syncs', 'p50Ms'];

/** Accepts a step of the ablation, or any other subject. */
const findSubject = (id: string) =>
  ABLATION_SUBJECTS.find((step) => step.id === id) ?? parseSubject(id);

/** Pairs of each row and the one before it, at one load. */
function steps(rows: readonly MeasuredRow[], inFlight: number) {
  const same = rows.filter((row) => closedLoopInFlight(row) === inFlight);
  return same.map((row, at) => ({ row, before: same[at - 1] }));
}

const noise = (before: MedianAndRange, now: MedianAndRange) =>
  areRangesDisjoint(before, now) ? ' ' : '~';

function priceOf(row: MeasuredRow, before: MeasuredRow | undefined, key: string): string {
  const [a, b] = [before?.figures[key], row.figures[key]];
  if (b === undefined) return '–  ';
  if (a === undefined) return `${formatFigure(b)}  `;
  const delta = b.median - a.median;
  return `${delta < 0 ? '−' : '+'}${formatNumber(Math.abs(delta))} ${noise(a, b)}`;
}

function priceTable(rows: readonly MeasuredRow[], inFlight: number): TextTable {
  return {
    columns: [
      { title: '', left: true },
      { title: 'ops/s' },
      { title: 'to the row above' },
      ...PRICED.map((key) => ({
        title: findFigureKind(key).title,
        meaning: findFigureKind(key).meaning,
      })),
    ],
    rows: steps(rows, inFlight).map(({ row, before }) => {
      const ratio = medianRatio(before, row, 'perSecond');
      return [
        row.subject.label,
        formatFigure(row.figures['perSecond']),
        ratio === null ? '' : formatRatio(ratio),
        ...PRICED.map((key) => priceOf(row, before, key)),
      ];
    }),
  };
}

/** A chart of steps: the cost so far, and what each mechanism adds. */
function pricePlot(rows: readonly MeasuredRow[], inFlight: number): string {
  return barChart({
    unit: 'CPU of all processes, µs per put',
    legend: [
      { name: 'before', color: 0 },
      { name: 'added', color: 1 },
    ],
    groups: [
      {
        name: null,
        bars: steps(rows, inFlight).flatMap(({ row, before }) => {
          const now = row.figures['cpuUs'];
          if (now === undefined) return [];
          const base = Math.min(before?.figures['cpuUs']?.median ?? now.median, now.median);
          return [
            {
              name: row.subject.label,
              min: now.min,
              max: now.max,
              segments: [
                { name: 'before', color: 0, value: base },
                { name: 'added', color: 1, value: now.median - base },
              ],
            },
          ];
        }),
      },
    ],
  });
}

/** Names the step that adds most processor time at the lowest load. */
function describeCostliestStep(rows: readonly MeasuredRow[]): string {
  const [inFlight = 1] = distinctXValues(rows, closedLoopInFlight);
  const cpuUs = ({ figures }: MeasuredRow) => figures['cpuUs']?.median ?? 0;
  const [costliest] = steps(rows, inFlight)
    .flatMap(({ row, before }) =>
      before === undefined ? [] : [{ row, addedUs: cpuUs(row) - cpuUs(before) }],
    )
    .toSorted((a, b) => b.addedUs - a.addedUs);
  if (costliest === undefined || costliest.addedUs <= 0) return '';
  return `With ${formatTick(inFlight)} in flight, '${costliest.row.subject.label}' adds most: ${formatNumber(costliest.addedUs)} µs for a put. `;
}

export const ablationReport: BenchReport = {
  name: 'ablation',
  summary:
    'from plain Raft to the whole protocol, one mechanism after the other, each with its price',
  title: 'What each mechanism costs',
  lead: ({ rows }) => {
    const pairs = pairWithLastSubject(rows).slice(0, 1);
    const total = summarizeComparison(rows, pairs, 'cpuUs', 'processor time');
    // The label of the last step ends with the name of the whole program.
    return `${total.replace(/^\+ [^:]*: (?=Tangaroa)/u, '')} ${describeCostliestStep(rows)}Each program has one mechanism more than the one before. Only the second phase comes with a different core.`;
  },
  chart: ({ rows }) =>
    costChart(
      'Processor time of one put on all nodes and the client, in µs',
      distinctXValues(rows, closedLoopInFlight).map((inFlight) => ({
        name: `${formatTick(inFlight)} in flight`,
        steps: steps(rows, inFlight).map(({ row }) => ({
          name: row.subject.label,
          value: row.figures['cpuUs']?.median ?? 0,
        })),
      })),
    ),
  plan: (options) => {
    const selected = options.subjects?.map(findSubject) ?? ABLATION_SUBJECTS;
    return planRows(makeRows(selected, selectWorkloads(options, IN_FLIGHT)), options);
  },
  sections: ({ rows }) => [
    ...distinctXValues(rows, closedLoopInFlight).map((inFlight) => ({
      title: `Price of each mechanism, ${formatTick(inFlight)} in flight`,
      text: `The figures of the first row, then what each row adds to the one above it; ~ where the rounds of the two overlap, so that it may be noise. ${describeNoise(rows)} ${describeBatching(rows.filter((row) => closedLoopInFlight(row) === inFlight))}`,
      ...(rows.some(({ figures }) => figures['cpuUs'] !== undefined)
        ? { plot: () => pricePlot(rows, inFlight) }
        : {}),
      table: priceTable(rows, inFlight),
    })),
    ...figureSections(rows),
  ],
};
