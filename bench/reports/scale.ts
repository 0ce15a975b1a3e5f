/** Measures how the figures change with the number of nodes. */
import { systemOf } from '../cluster/subjects.ts';
import { lineChart } from '../../scripts/lib/html/line-chart.ts';
import type { MeasuredRow } from '../run/result.ts';
import { IDLE_WORKLOAD } from '../workloads.ts';
import {
  COMPARISON_FLAGS,
  makeRows,
  planRows,
  selectSubjectsOrClusters,
  selectWorkloads,
  type BenchReport,
} from './plan.ts';
import { chartPoints, distinctWorkloads, distinctXValues, throughputBarChart } from './plots.ts';
import { pairWithFirstSubject, ratioSections, summarizeComparison } from './ratios.ts';
import { figureSections, omitAbsentSections } from './sections.ts';

const SUBJECTS = ['tangaroa:4', 'tangaroa:7', 'tangaroa:10', 'tangaroa:13'];
const QUICK_SUBJECTS = ['tangaroa:4', 'tangaroa:7'];
const IN_FLIGHT = [1, 64, 256];

const nodesOf = ({ subject }: MeasuredRow) => subject.nodes;

/** A plot with one line for each load. */
function byNodes(rows: readonly MeasuredRow[], key: string, title: string, log: boolean): string {
  return lineChart({
    title: `${title} by nodes`,
    x: { title: 'nodes', log: true, ticks: distinctXValues(rows, nodesOf) },
    y: { title, log },
    series: distinctWorkloads(rows).map(({ id, label }, color) => ({
      name: label,
      color,
      points: chartPoints(
        rows.filter(({ workload }) => workload.id === id),
        nodesOf,
        key,
      ),
    })),
  });
}

const PLOTS = [
  ['perSecond', 'Operations per second, by nodes', 'operations per second', false],
  ['p50Ms', 'How long an operation takes, by nodes', 'latency, median, ms', true],
  [
    'cpuUs',
    'CPU time of one operation on all nodes and the client, by nodes',
    'CPU, µs per operation',
    true,
  ],
  ['framesOut', 'Messages of one operation, by nodes', 'frames sent per operation', true],
  ['rssMib', 'Memory of a node, by nodes', 'RSS, MiB', false],
] as const;

export const scaleReport: BenchReport = {
  name: 'scale',
  summary: 'Tangaroa with 4, 7, 10 and 13 nodes',
  title: 'Clusters of different sizes',
  flags: [...COMPARISON_FLAGS, 'cluster', 'reads'],
  plan: async (options) => {
    const subjects = await selectSubjectsOrClusters(
      options,
      options.quick ? QUICK_SUBJECTS : SUBJECTS,
    );
    const loads = [IDLE_WORKLOAD, ...selectWorkloads(options, IN_FLIGHT)];
    return planRows(options, makeRows(subjects, loads));
  },
  lead: ({ rows }) => summarizeComparison(rows, pairWithFirstSubject(rows)),
  sections: ({ rows }) => {
    const resting = rows.filter(({ workload }) => workload.id === IDLE_WORKLOAD.id);
    const loaded = rows.filter((row) => !resting.includes(row));
    const canPlot = (of: readonly MeasuredRow[], key: string) =>
      new Set(of.map(({ subject }) => systemOf(subject))).size === 1 &&
      distinctXValues(of, nodesOf).length > 1 &&
      of.some(({ figures }) => figures[key] !== undefined);
    return omitAbsentSections([
      !canPlot(loaded, 'perSecond') && {
        title: 'Operations per second',
        plot: () => throughputBarChart(loaded),
      },
      ...PLOTS.map(
        ([key, title, unit, log]) =>
          canPlot(loaded, key) && { title, plot: () => byNodes(loaded, key, unit, log) },
      ),
      canPlot(resting, 'nodesCores') && {
        title: 'Cores that a cluster at rest keeps busy, by nodes',
        text: 'Heartbeats, while no client sends anything.',
        plot: () => byNodes(resting, 'nodesCores', 'cores, all nodes together', false),
      },
      ...ratioSections(rows, pairWithFirstSubject(rows)),
      ...figureSections(rows),
    ]);
  },
};
