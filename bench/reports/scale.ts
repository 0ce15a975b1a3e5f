/** Measures how the figures change with the number of nodes. */
import { lineChart } from '../html/line-chart.ts';
import type { MeasuredRow } from '../run/result.ts';
import { formatTick } from '../text/format.ts';
import { IDLE_WORKLOAD } from '../workloads.ts';
import { makeRows, planRows, selectSubjects, selectWorkloads } from './plan.ts';
import type { BenchReport } from './plan.ts';
import { chartPoints, closedLoopInFlight, distinctSubjects, distinctXValues } from './plots.ts';
import { summarizeComparison } from './ratios.ts';
import { figureSections, omitAbsentSections } from './sections.ts';

const SUBJECTS = ['tangaroa:4', 'tangaroa:7', 'tangaroa:10', 'tangaroa:13'];
const QUICK_SUBJECTS = ['tangaroa:4', 'tangaroa:7'];
const IN_FLIGHT = [1, 64, 256];

const nodesOf = ({ subject }: MeasuredRow) => subject.nodes;

/** A plot with one line for each load. */
function byNodes(rows: readonly MeasuredRow[], key: string, title: string, log: boolean): string {
  const loads = [...new Set(rows.map(closedLoopInFlight))].sort((a, b) => (a ?? 0) - (b ?? 0));
  return lineChart({
    title: `${title} by nodes`,
    x: { title: 'nodes', log: true, ticks: distinctXValues(rows, nodesOf) },
    y: { title, log },
    series: loads.map((inFlight, color) => ({
      name: inFlight === null ? 'at rest' : `${formatTick(inFlight)} in flight`,
      color,
      points: chartPoints(
        rows.filter((row) => closedLoopInFlight(row) === inFlight),
        nodesOf,
        key,
      ),
    })),
  });
}

const PLOTS = [
  ['perSecond', 'Puts per second, by nodes', 'puts per second', false],
  ['p50Ms', 'How long a put takes, by nodes', 'latency, median, ms', true],
  ['cpuUs', 'CPU time of one put on all nodes, by nodes', 'CPU, µs per put', true],
  ['framesOut', 'Messages of one put, by nodes', 'frames sent per put', true],
  ['rssMib', 'Memory of a node, by nodes', 'RSS, MiB', false],
] as const;

export const scaleReport: BenchReport = {
  name: 'scale',
  summary: 'Tangaroa with 4, 7, 10 and 13 nodes',
  title: 'Clusters of different sizes',
  lead: ({ rows }) => {
    const loaded = rows.filter(({ workload }) => workload.id !== IDLE_WORKLOAD.id);
    const [base = '', ...others] = distinctSubjects(loaded).map(({ id }) => id);
    const pairs = others.map((other) => ({ base, other }));
    return `${summarizeComparison(loaded, pairs)} All nodes share one machine, so each further node also takes its part of the same cores.`;
  },
  plan: (options) => {
    const subjects = selectSubjects(options, options.quick ? QUICK_SUBJECTS : SUBJECTS);
    return planRows(
      makeRows(subjects, [IDLE_WORKLOAD, ...selectWorkloads(options, IN_FLIGHT)]),
      options,
    );
  },
  sections: ({ rows }) => {
    const resting = rows.filter(({ workload }) => workload.id === IDLE_WORKLOAD.id);
    const loaded = rows.filter((row) => !resting.includes(row));
    const canPlot = (of: readonly MeasuredRow[], key: string) =>
      distinctXValues(of, nodesOf).length > 1 &&
      of.some(({ figures }) => figures[key] !== undefined);
    return omitAbsentSections([
      ...PLOTS.map(
        ([key, title, unit, log]) =>
          canPlot(loaded, key) && { title, plot: () => byNodes(loaded, key, unit, log) },
      ),
      canPlot(resting, 'nodesCores') && {
        title: 'Cores that a cluster at rest keeps busy, by nodes',
        text: 'Heartbeats and their proofs, while no client sends anything.',
        plot: () => byNodes(resting, 'nodesCores', 'cores, all nodes together', false),
      },
      ...figureSections(rows),
    ]);
  },
};
