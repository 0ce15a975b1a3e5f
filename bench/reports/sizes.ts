/** Compares clusters by the number of faults that they tolerate. */
import { systemLabelOf, systemOf, toleratedFaults } from '../cluster/subjects.ts';
import type { SubjectInfo } from '../contract.ts';
import { BUSIEST_THREAD_CAVEAT } from '../figures/figures.ts';
import { lineChart, type LineChart } from '../../scripts/lib/html/line-chart.ts';
import type { MeasuredRow } from '../run/result.ts';
import { chartPoints, distinctSubjects, distinctWorkloads, distinctXValues } from './plots.ts';
import type { SubjectPair } from './ratios.ts';
import type { ReportSection } from './sections.ts';

/** Pairs each cluster of Tangaroa with those of plain Raft that tolerate as many faults, or that have as many nodes. */
export function protocolPairs(subjects: readonly SubjectInfo[]): SubjectPair[] {
  const of = (system: string) => subjects.filter((subject) => systemOf(subject) === system);
  return of('tangaroa').flatMap((other) =>
    of('raft')
      .filter((base) => toleratesAsMany(base, other) || base.nodes === other.nodes)
      .map((base) => ({ base: base.id, other: other.id })),
  );
}

/**
 * The pairs of the two protocols. Each other subject is compared with the first that tolerates as many faults. If there
 * is none, it is compared with the first of all.
 */
export function pairsBySize(subjects: readonly SubjectInfo[]): SubjectPair[] {
  const pairs = protocolPairs(subjects);
  const first = pairs[0]?.base ?? subjects[0]?.id ?? '';
  const isPaired = ({ id }: SubjectInfo) =>
    id === first || pairs.some(({ base, other }) => id === base || id === other);
  for (const subject of subjects) {
    const equal = subjects.find((one) => toleratesAsMany(one, subject));
    if (equal !== undefined && equal !== subject && !isPaired(subject))
      pairs.push({ base: equal.id, other: subject.id });
  }
  const rest = subjects.filter((subject) => !isPaired(subject));
  return [...pairs, ...rest.map(({ id }) => ({ base: first, other: id }))];
}

const toleratesAsMany = (a: SubjectInfo, b: SubjectInfo): boolean =>
  toleratedFaults(a) === toleratedFaults(b);

const faultsOf = ({ subject }: MeasuredRow): number => toleratedFaults(subject);

/** Of several clusters of a system that tolerate equally many faults, only the smallest belongs on its line. */
function smallestClusters(rows: readonly MeasuredRow[]): MeasuredRow[] {
  const subjects = distinctSubjects(rows).sort((a, b) => a.nodes - b.nodes);
  return rows.filter(
    ({ subject }) =>
      subjects.find((one) => systemOf(one) === systemOf(subject) && toleratesAsMany(one, subject))
        ?.id === subject.id,
  );
}

/** One figure of rows that have the same load, with a line for each system. */
export function chartByFaults(rows: readonly MeasuredRow[], key: string, unit: string): LineChart {
  const shown = smallestClusters(rows);
  const systems = [...new Set(shown.map(({ subject }) => systemOf(subject)))];
  return {
    title: `${unit}, by tolerated faults`,
    x: { title: 'faults tolerated', ticks: distinctXValues(shown, faultsOf) },
    y: { title: unit },
    series: systems.map((system, color) => {
      const own = shown.filter(({ subject }) => systemOf(subject) === system);
      return { name: systemLabelOf(system), color, points: chartPoints(own, faultsOf, key) };
    }),
  };
}

type Plot = readonly [key: string, title: string, unit: string, text?: string];

const LOADED_PLOTS: readonly Plot[] = [
  ['perSecond', 'Throughput', 'operations per second'],
  ['p50Ms', 'Latency', 'median latency, ms'],
  ['cpuUs', 'CPU time', 'µs per operation, on all nodes and the client'],
  ['threadUs', 'The busiest thread', 'µs per operation', BUSIEST_THREAD_CAVEAT],
  ['framesOut', 'Frames', 'frames per operation, of all nodes'],
];

const IDLE_PLOTS: readonly Plot[] = [
  [
    'nodesCores',
    'CPU time',
    'cores, all nodes together',
    'Heartbeats, while no client sends anything.',
  ],
  ['rssMib', 'Memory of a node', 'RSS, MiB'],
];

/** A plot for each figure and load. There is none unless some system was measured with several numbers of faults. */
export function sectionsByFaults(rows: readonly MeasuredRow[]): ReportSection[] {
  return distinctWorkloads(rows).flatMap(({ id, label, loop }) => {
    const own = rows.filter(({ workload }) => workload.id === id);
    return (loop.type === 'rest' ? IDLE_PLOTS : LOADED_PLOTS).flatMap(
      ([key, title, unit, text]) => {
        const chart = chartByFaults(own, key, unit);
        if (chart.series.every(({ points }) => points.length < 2)) return [];
        const plot = () => lineChart(chart);
        return { title: `${title}, by tolerated faults: ${label}`, ...(text && { text }), plot };
      },
    );
  });
}
