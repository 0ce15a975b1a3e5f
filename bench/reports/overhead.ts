/** The cost of tolerating traitors: compares Tangaroa with plain Raft, with everything else equal. */
import { systemOf } from '../cluster/subjects.ts';
import type { MeasuredRow } from '../run/result.ts';
import {
  COMPARISON_FLAGS,
  makeRows,
  planRows,
  selectSubjectsOrClusters,
  selectWorkloads,
  type BenchReport,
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

const SUBJECTS = ['raft:3', 'raft:4', 'tangaroa:4', 'raft:5', 'raft:7', 'tangaroa:7'];
const QUICK_SUBJECTS = ['raft:3', 'tangaroa:4'];

/**
 * Pairs that tolerate the same number of faults, and pairs with the same number of nodes: Byzantine with n = 3f+1,
 * beside crash faults with 2f+1 and 3f+1.
 */
const PAIRS: readonly SubjectPair[] = [
  { base: 'raft:3', other: 'tangaroa:4' },
  { base: 'raft:4', other: 'tangaroa:4' },
  { base: 'raft:5', other: 'tangaroa:7' },
  { base: 'raft:7', other: 'tangaroa:7' },
];

/** The pairs that were measured. Subjects without a pair are compared with the first one. */
function overheadPairs(rows: readonly MeasuredRow[]): readonly SubjectPair[] {
  const ids = distinctSubjects(rows).map(({ id }) => id);
  const known = PAIRS.filter(({ base, other }) => ids.includes(base) && ids.includes(other));
  const paired = new Set(known.flatMap(({ base, other }) => [base, other]));
  const base = known[0]?.base ?? ids[0] ?? '';
  const others = ids.filter((id) => id !== base && !paired.has(id));
  return [...known, ...others.map((other) => ({ base, other }))];
}

/**
 * The subjects that belong on one plot: those that tolerate the same number of traitors, and the ones to compare them
 * with.
 */
function comparisons(
  rows: readonly MeasuredRow[],
): { name: string; rows: readonly MeasuredRow[] }[] {
  const pairs = overheadPairs(rows);
  const others = [...new Set(pairs.map(({ other }) => other))];
  if (pairs.length === 0 || !pairs.every((pair) => PAIRS.includes(pair)))
    return [{ name: '', rows }];
  return others.map((other) => {
    const bases = pairs.filter((pair) => pair.other === other).map(({ base }) => base);
    const of = rows.filter(({ subject }) => subject.id === other || bases.includes(subject.id));
    const nodes = of.find(({ subject }) => subject.id === other)?.subject.nodes ?? 0;
    const faults = Math.floor((nodes - 1) / 3);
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

function plotsOf({ name, rows }: { name: string; rows: readonly MeasuredRow[] }): ReportSection[] {
  return omitAbsentSections([
    {
      title: titled(name, 'operations per second, by how many are in flight'),
      plot: () => throughputPlot(rows),
    },
    {
      title: titled(name, 'how long an operation takes, by how many are in flight'),
      text: 'The median; of two subjects also, dotted, the 99th percentile.',
      plot: () => latencyPlot(rows),
    },
    hasCpuFigures(rows) && {
      title: titled(name, 'CPU time of one operation, by how many are in flight'),
      text: 'User and system time of all nodes and the client together. Each group has its own scale.',
      plot: () => groupedBarChart(rows, 'cpuUs', 'CPU, µs per operation'),
    },
  ]);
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
    return planRows(options, makeRows(subjects, selectWorkloads(options, [1, 64, 256])));
  },
  lead: ({ rows }) => summarizeComparison(rows, overheadPairs(rows)),
  sections: ({ rows }) => [
    ...comparisons(rows).flatMap(plotsOf),
    ...ratioSections(rows, overheadPairs(rows), describeDifferences(rows)),
    ...figureSections(rows),
  ],
};
