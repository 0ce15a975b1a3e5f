/** Several kinds of load on one subject. */
import { basename } from 'node:path';
import { pluralize } from '../../src/base/text.ts';
import type { BenchOptions } from '../arguments.ts';
import type { Workload } from '../contract.ts';
import { readDataFile } from '../load/data-file.ts';
import { OPEN_LOOP_TIMEOUT_MS } from '../load/open.ts';
import { rowName, type MeasuredRow } from '../run/result.ts';
import {
  closedLoopWorkload,
  DEFAULT_VALUE_BYTES,
  IDLE_WORKLOAD,
  importWorkload,
  openLoopWorkload,
} from '../workloads.ts';
import {
  adjustWorkloads,
  COMPARISON_FLAGS,
  makeRows,
  planRows,
  selectSubjectsOrClusters,
  type BenchReport,
} from './plan.ts';
import {
  closedLoopInFlight,
  cpuBarChart,
  cpuPlot,
  distinctSubjects,
  hasCpuFigures,
  latencyDistributionPlot,
  latencyPlot,
  openLoopLatencyPlot,
  openLoopRate,
  openLoopThroughputPlot,
  throughputBarChart,
  throughputPlot,
} from './plots.ts';
import { pairWithFirstSubject, ratioSections, summarizeComparison } from './ratios.ts';
import { figureSections, omitAbsentSections, type ReportSection } from './sections.ts';

const SUBJECTS = ['tangaroa:4'];
const IN_FLIGHT = [1, 16, 64, 256, 1_000];
const RATES = [500, 1_000, 2_000, 4_000, 6_000];
/** The number of other operations than puts in flight, which keeps the machine busy without overloading it. */
const MIDDLE = 64;
const LARGE_BYTES = 4_096;

function defaultWorkloads(bytes: number): Workload[] {
  return [
    IDLE_WORKLOAD,
    ...IN_FLIGHT.map((many) => closedLoopWorkload('put', many, bytes)),
    ...(['get', 'get-local', 'mixed'] as const).map((operation) =>
      closedLoopWorkload(operation, MIDDLE, bytes),
    ),
    closedLoopWorkload('put', MIDDLE, LARGE_BYTES),
    ...RATES.map((rate) => openLoopWorkload(rate, bytes)),
  ];
}

/** The workloads that the flags select, or all of them without such a flag. */
async function workloadsFor(options: BenchOptions): Promise<Workload[]> {
  const { valueBytes, inFlight, rates, data, readPercent, keys } = options;
  const bytes = valueBytes ?? DEFAULT_VALUE_BYTES;
  const chosen = [
    ...(inFlight ?? []).map((many) => closedLoopWorkload('put', many, bytes)),
    ...(rates ?? []).map((rate) => openLoopWorkload(rate, bytes)),
  ];
  // A cluster is prepared with keys of one size only.
  const needsKeys = readPercent !== null || keys !== null;
  const all = defaultWorkloads(bytes).filter(
    (one) => !needsKeys || [0, bytes].includes(one.valueBytes),
  );
  const workloads = chosen.length > 0 ? chosen : all;
  if (data !== null) {
    const { length } = await readDataFile(data);
    workloads.push(importWorkload(data, `${basename(data)} (${pluralize(length, 'record')})`));
  }
  return adjustWorkloads(options, workloads);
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
      text: 'Closed loop: each acknowledged put is followed by the next.',
      plot: () => throughputPlot(rows),
    },
    {
      title: 'How long a put takes, by how many are in flight',
      text: 'The solid line is the median, the dotted one the 99th percentile.',
      plot: () => latencyPlot(rows),
    },
    hasCpuFigures(rows) &&
      distinctSubjects(rows).length === 1 && {
        title: 'CPU time of one put, by how many are in flight',
        text: 'User and system time of every process, the nodes and the client alike.',
        plot: () => cpuPlot(rows),
      },
    distinctSubjects(rows).length === 1 && {
      title: 'Share of puts answered within a time',
      plot: () => latencyDistributionPlot(rows.slice(-4)),
    },
  ]);
}

function sections(rows: readonly MeasuredRow[]): ReportSection[] {
  const puts = putsByLoad(rows);
  const isOneSubject = distinctSubjects(rows).length === 1;
  const opens = rows.filter((row) => openLoopRate(row) !== null);
  const others = rows.filter((row) => closedLoopInFlight(row) !== null);
  const middle = others.filter((row) => closedLoopInFlight(row) === MIDDLE);
  return omitAbsentSections([
    ...putSections(puts),
    opens.length > distinctSubjects(opens).length && {
      title: 'Successful operations per second, by how many are due',
      text: `An operation succeeds if it is answered within ${OPEN_LOOP_TIMEOUT_MS / 1_000} s. Beyond the capacity, the line should stay level.`,
      plot: () => openLoopThroughputPlot(opens),
    },
    isOneSubject &&
      opens.length > 1 && {
        title: 'How long an operation takes, by how many are due each second',
        text: 'The solid line is the median, the dotted one the 99th percentile. In this open loop, operations become due at a fixed rate, whether or not earlier ones were answered, and their time counts from then on. Where the line turns up, the machine is at its limit.',
        plot: () => openLoopLatencyPlot(opens),
      },
    others.length > puts.length && {
      title: 'Operations per second, by what is asked',
      plot: () =>
        throughputBarChart(others, isOneSubject ? ({ workload }) => workload.label : rowName),
    },
    isOneSubject &&
      hasCpuFigures(others) &&
      middle.length > 1 && {
        title: 'CPU time of one operation, by what is asked',
        text: `With ${MIDDLE} in flight.`,
        plot: () => cpuBarChart(middle),
      },
    ...ratioSections(rows, pairWithFirstSubject(rows)),
    ...figureSections(rows),
  ]);
}

export const workloadsReport: BenchReport = {
  name: 'workloads',
  summary:
    'an idle cluster, puts, gets, open loops and large values on Tangaroa, 4 nodes (the default)',
  title: 'Workloads',
  flags: [...COMPARISON_FLAGS, 'cluster', 'reads', 'rates', 'data'],
  plan: async (options) => {
    const loads = await workloadsFor(options);
    const subjects = await selectSubjectsOrClusters(options, SUBJECTS);
    return planRows(options, makeRows(subjects, loads));
  },
  lead: ({ rows }) => summarizeComparison(rows, pairWithFirstSubject(rows)),
  sections: ({ rows }) => sections(rows),
};
