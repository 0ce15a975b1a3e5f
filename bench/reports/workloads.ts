/** The workloads on this project's own cluster. */
import { existsSync } from 'node:fs';
import type { BenchOptions } from '../arguments.ts';
import type { MeasuredRow } from '../run/result.ts';
import { formatFigure } from '../text/format.ts';
import {
  closedLoopWorkload,
  IDLE_WORKLOAD,
  importWorkload,
  openLoopWorkload,
} from '../workloads.ts';
import { DEFAULT_VALUE_BYTES, makeRows, planRows, selectSubjects } from './plan.ts';
import type { BenchReport } from './plan.ts';
import {
  closedLoopInFlight,
  cpuBarChart,
  cpuPlot,
  hasCpuFigures,
  latencyDistributionPlot,
  latencyPlot,
  openLoopLatencyPlot,
  openLoopRate,
  throughputBarChart,
  throughputPlot,
} from './plots.ts';
import { figureSections, omitAbsentSections } from './sections.ts';
import type { ReportSection } from './sections.ts';

const SUBJECTS = ['tangaroa:4'];
const IN_FLIGHT = [1, 16, 64, 256, 1_000];
const RATES = [500, 1_000, 2_000, 4_000, 6_000];
/** The number of other operations than puts in flight, which keeps the machine busy without overloading it. */
const MIDDLE = 64;
const LARGE_BYTES = 4_096;

/** The workloads that the flags select, or all of them without such a flag. */
function workloadsFor({ valueBytes, inFlight, rates, data }: BenchOptions) {
  const bytes = valueBytes ?? DEFAULT_VALUE_BYTES;
  const isChosen = inFlight !== null || rates !== null;
  if (data !== null && !existsSync(data))
    throw new RangeError(`${data} does not exist, so it cannot be imported`);
  return [
    ...(isChosen ? [] : [IDLE_WORKLOAD]),
    ...(inFlight ?? (isChosen ? [] : IN_FLIGHT)).map((many) =>
      closedLoopWorkload('put', many, bytes),
    ),
    ...(isChosen
      ? []
      : [
          closedLoopWorkload('get', MIDDLE, bytes),
          closedLoopWorkload('get-local', MIDDLE, bytes),
          closedLoopWorkload('mixed', MIDDLE, bytes),
          closedLoopWorkload('put', MIDDLE, LARGE_BYTES),
        ]),
    ...(rates ?? (isChosen ? [] : RATES)).map((rate) => openLoopWorkload(rate, bytes)),
    ...(data === null ? [] : [importWorkload(data)]),
  ];
}

/** The rows with puts of the usual size. */
function putsByLoad(rows: readonly MeasuredRow[]): MeasuredRow[] {
  const puts = rows.filter(
    (row) => row.workload.operation === 'put' && closedLoopInFlight(row) !== null,
  );
  const [first] = puts;
  return puts.filter(({ workload }) => workload.valueBytes === first?.workload.valueBytes);
}

function putSections(rows: readonly MeasuredRow[]): ReportSection[] {
  if (rows.length === 0) return [];
  return omitAbsentSections([
    {
      title: 'Puts per second, by how many are in flight',
      text: 'Closed loop: each acknowledged put is followed by the next. With more in flight, puts are signed and synced together.',
      plot: () => throughputPlot(rows),
    },
    {
      title: 'How long a put takes, by how many are in flight',
      text: 'The solid line is the median, the dotted one the 99th percentile.',
      plot: () => latencyPlot(rows),
    },
    hasCpuFigures(rows) && {
      title: 'CPU time of one put, by how many are in flight',
      text: 'User and system time of every process, the nodes and the client alike.',
      plot: () => cpuPlot(rows),
    },
    {
      title: 'Share of puts answered within a time',
      plot: () => latencyDistributionPlot(rows.slice(-4)),
    },
  ]);
}

function sections(rows: readonly MeasuredRow[]): ReportSection[] {
  const puts = putsByLoad(rows);
  const opens = rows.filter((row) => openLoopRate(row) !== null);
  const others = rows.filter((row) => closedLoopInFlight(row) !== null);
  const middle = others.filter((row) => closedLoopInFlight(row) === MIDDLE);
  return omitAbsentSections([
    ...putSections(puts),
    opens.length > 1 && {
      title: 'How long a put takes, by how many are due each second',
      text: 'The solid line is the median, the dotted one the 99th percentile. In this open loop, puts become due at a fixed rate, whether or not earlier ones were answered, and their time counts from then on. Where the line turns up, the machine is at its limit.',
      plot: () => openLoopLatencyPlot(opens),
    },
    others.length > puts.length && {
      title: 'Operations per second, by what is asked',
      plot: () => throughputBarChart(others, ({ workload }) => workload.label),
    },
    hasCpuFigures(others) &&
      middle.length > 1 && {
        title: 'CPU time of one operation, by what is asked',
        text: `With ${MIDDLE} in flight.`,
        plot: () => cpuBarChart(middle),
      },
    ...figureSections(rows),
  ]);
}

export const workloadsReport: BenchReport = {
  name: 'workloads',
  summary:
    'an idle cluster, puts, gets, open loops and large values on Tangaroa, 4 nodes (the default)',
  title: 'Tangaroa under load',
  lead: ({ rows }) => {
    const puts = putsByLoad(rows);
    const best = puts.toSorted(
      (a, b) => (b.figures['perSecond']?.median ?? 0) - (a.figures['perSecond']?.median ?? 0),
    )[0];
    if (best === undefined) return 'The performance of a cluster on one machine.';
    const { subject, figures } = best;
    return `${subject.label} on one machine acknowledge up to ${formatFigure(figures['perSecond'])} puts each second, signed by their clients in requests of up to 256, synced by a quorum and confirmed by f+1 signed replies.`;
  },
  plan: (options) =>
    planRows(makeRows(selectSubjects(options, SUBJECTS), workloadsFor(options)), options),
  sections: ({ rows }) => sections(rows),
};
