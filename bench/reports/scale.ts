/** Measures how the figures change with the number of nodes. */
import { lineChart } from '../html/line-chart.ts';
import type { MeasuredRow } from '../run/result.ts';
import { formatTick } from '../text/format.ts';
import { AT_REST } from '../workloads.ts';
import { loadsFor, planRows, rowsOf, subjectsFor } from './plan.ts';
import type { Report } from './plan.ts';
import { inFlightOf, pointsOf, subjectsOf, ticksOf } from './plots.ts';
import { comparisonText } from './ratios.ts';
import { figureSections, present } from './sections.ts';

const SUBJECTS = ['tangaroa:4', 'tangaroa:7', 'tangaroa:10', 'tangaroa:13'];
const QUICK_SUBJECTS = ['tangaroa:4', 'tangaroa:7'];
const IN_FLIGHT = [1, 64, 256];

const nodesOf = ({ subject }: MeasuredRow) => subject.nodes;

/** A plot with one line for each load. */
function byNodes(rows: readonly MeasuredRow[], key: string, title: string, log: boolean): string {
  const loads = [...new Set(rows.map(inFlightOf))].sort((a, b) => (a ?? 0) - (b ?? 0));
  return lineChart({
    title: `${title} by nodes`,
    x: { title: 'nodes', log: true, ticks: ticksOf(rows, nodesOf) },
    y: { title, log },
    series: loads.map((inFlight, color) => ({
      name: inFlight === null ? 'at rest' : `${formatTick(inFlight)} in flight`,
      color,
      points: pointsOf(
        rows.filter((row) => inFlightOf(row) === inFlight),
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

export const scale: Report = {
  name: 'scale',
  summary: 'Tangaroa with 4, 7, 10 and 13 nodes',
  title: 'Clusters of different sizes',
  lead: ({ rows }) => {
    const loaded = rows.filter(({ workload }) => workload.id !== AT_REST.id);
    const [base = '', ...others] = subjectsOf(loaded).map(({ id }) => id);
    const pairs = others.map((other) => ({ base, other }));
    return `${comparisonText(loaded, pairs)} All nodes share one machine, so each further node also takes its part of the same cores.`;
  },
  plan: (options) => {
    const subjects = subjectsFor(options, options.quick ? QUICK_SUBJECTS : SUBJECTS);
    return planRows(rowsOf(subjects, [AT_REST, ...loadsFor(options, IN_FLIGHT)]), options);
  },
  sections: ({ rows }) => {
    const resting = rows.filter(({ workload }) => workload.id === AT_REST.id);
    const loaded = rows.filter((row) => !resting.includes(row));
    const tells = (of: readonly MeasuredRow[], key: string) =>
      ticksOf(of, nodesOf).length > 1 && of.some(({ figures }) => figures[key] !== undefined);
    return present([
      ...PLOTS.map(
        ([key, title, unit, log]) =>
          tells(loaded, key) && { title, plot: () => byNodes(loaded, key, unit, log) },
      ),
      tells(resting, 'nodesCores') && {
        title: 'Cores that a cluster at rest keeps busy, by nodes',
        text: 'Heartbeats and their proofs, while no client sends anything.',
        plot: () => byNodes(resting, 'nodesCores', 'cores, all nodes together', false),
      },
      ...figureSections(rows),
    ]);
  },
};
