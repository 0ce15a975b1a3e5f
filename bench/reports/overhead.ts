/** The cost of tolerating traitors: compares Tangaroa with plain Raft, with everything else equal. */
import { pluralize } from '../../src/base/text.ts';
import type { BenchOptions } from '../arguments.ts';
import { systemOf, toleratedFaults } from '../cluster/subjects.ts';
import type { Workload } from '../contract.ts';
import { summarizeRounds, type MeasuredRow } from '../run/result.ts';
import { estimateMinutes } from '../run/rounds.ts';
import {
  COMPARISON_FLAGS,
  makeRows,
  MANY_CLIENTS,
  planRows,
  selectSubjectsOrClusters,
  selectWorkloads,
  type BenchReport,
  type MeasurementPlan,
} from './plan.ts';
import { distinctSubjects, hasCpuFigures, latencyPlot, throughputPlot } from './plots.ts';
import {
  describeClients,
  groupedBarChart,
  ratioSections,
  summarizeComparison,
  type SubjectPair,
} from './ratios.ts';
import { figureSections, omitAbsentSections, type ReportSection } from './sections.ts';
import { pairsBySize, protocolPairs, sectionsByFaults } from './sizes.ts';

const SUBJECTS = ['raft:3', 'raft:4', 'tangaroa:4', 'raft:5', 'raft:7', 'tangaroa:7'];
const QUICK_SUBJECTS = ['raft:3', 'tangaroa:4'];

const overheadPairs = (rows: readonly MeasuredRow[]): readonly SubjectPair[] =>
  pairsBySize(distinctSubjects(rows));

/**
 * The subjects that belong on one plot: those that tolerate the same number of traitors, and the ones to compare them
 * with.
 */
function comparisons(
  rows: readonly MeasuredRow[],
): { name: string; rows: readonly MeasuredRow[] }[] {
  const pairs = overheadPairs(rows);
  const others = [...new Set(pairs.map(({ other }) => other))];
  if (pairs.length === 0 || pairs.length > protocolPairs(distinctSubjects(rows)).length)
    return [{ name: '', rows }];
  return others.map((other) => {
    const bases = pairs.filter((pair) => pair.other === other).map(({ base }) => base);
    const of = rows.filter(({ subject }) => subject.id === other || bases.includes(subject.id));
    const faults = toleratedFaults(
      (of.find(({ subject }) => subject.id === other) as MeasuredRow).subject,
    );
    return {
      name: faults === 1 ? 'one fault tolerated: ' : `${faults} faults tolerated: `,
      rows: of,
    };
  });
}

function describeDifferences(rows: readonly MeasuredRow[]): string {
  const has = (system: string) => rows.some(({ subject }) => systemOf(subject) === system);
  if (!has('raft') || !has('tangaroa')) return describeClients(rows);
  return `${describeClients(rows)} Only Tangaroa hashes entries, takes snapshots, executes entries before their commit, and has every voter answer. In plain Raft one node answers, and reads use ReadIndex. docs/measurements.md lists the other differences.`;
}

const titled = (name: string, title: string) =>
  `${name}${title}`.replace(/^./u, (first) => first.toUpperCase());

const inFlightOf = ({ loop }: Workload): number => (loop.type === 'closed' ? loop.inFlight : 0);

function plotsOf({ name, rows }: { name: string; rows: readonly MeasuredRow[] }): ReportSection[] {
  // A quick run's row with many clients does not belong on the line of a single client.
  const onLine = rows.filter(
    ({ workload }) =>
      !rows.some(
        (later) =>
          later.workload.clients < workload.clients &&
          inFlightOf(later.workload) > inFlightOf(workload),
      ),
  );
  return omitAbsentSections([
    {
      title: titled(name, 'operations per second, by how many are in flight'),
      plot: () => throughputPlot(onLine),
    },
    {
      title: titled(name, 'how long an operation takes, by how many are in flight'),
      text: 'The median; of two subjects also, dotted, the 99th percentile.',
      plot: () => latencyPlot(onLine),
    },
    hasCpuFigures(rows) && {
      title: titled(name, 'CPU time of one operation, by how many are in flight'),
      text: 'User and system time of all nodes and the client together. Each group has its own scale.',
      plot: () => groupedBarChart(rows, 'cpuUs', 'CPU, µs per operation'),
    },
  ]);
}

/** A quick run has the loads of the README's headline. A running cluster may lack the keys for many clients. */
function overheadWorkloads(options: BenchOptions): Workload[] {
  const { quick, inFlight, clients, clusters } = options;
  if (!quick || (inFlight ?? clients ?? clusters) !== null)
    return selectWorkloads(options, [1, 64, 256]);
  return [
    ...selectWorkloads(options, [1, 256]),
    ...selectWorkloads({ ...options, clients: MANY_CLIENTS }, [MANY_CLIENTS]),
  ];
}

const summarize = (rows: readonly MeasuredRow[]): string =>
  summarizeComparison(rows, overheadPairs(rows));

/** Announces the duration, and prints each ratio as soon as its load is measured. */
function withProgress(plan: MeasurementPlan): MeasurementPlan {
  const duration = pluralize(estimateMinutes(plan.rows, plan.pace), 'minute');
  return {
    ...plan,
    measure: (context) => {
      context.log(
        `This takes about ${duration} on two idle cores, and longer on a slower machine.`,
      );
      return plan.measure({
        ...context,
        onMeasured: (planned, results) => {
          const { rows } = summarizeRounds(planned, results);
          if (rows.length > 0) context.log(`  ${summarize(rows)}`);
        },
      });
    },
  };
}

export const overheadReport: BenchReport = {
  name: 'overhead',
  summary:
    'plain Raft (3, 4, 5, 7 nodes) beside Tangaroa (4, 7 nodes): what tolerating traitors costs',
  title: 'What tolerating traitors costs',
  flags: [...COMPARISON_FLAGS, 'cluster', 'reads'],
  plan: async (options) => {
    const subjects = await selectSubjectsOrClusters(
      options,
      options.quick ? QUICK_SUBJECTS : SUBJECTS,
    );
    const plan = planRows(options, makeRows(subjects, overheadWorkloads(options)));
    return options.quick ? withProgress(plan) : plan;
  },
  lead: ({ rows }) => summarize(rows),
  sections: ({ rows }) => [
    ...comparisons(rows).flatMap(plotsOf),
    ...sectionsByFaults(rows),
    ...ratioSections(rows, overheadPairs(rows), describeDifferences(rows)),
    ...figureSections(rows),
  ],
};
