/** The cost and the benefits of snapshots: logs stay small, and nodes can return after a long absence. */
import { parseSubject } from '../cluster/subjects.ts';
import { tangaroaStarter } from '../cluster/tangaroa.ts';
import type { BenchSubject, Workload } from '../contract.ts';
import { lineChart } from '../../scripts/lib/html/line-chart.ts';
import { compiledModuleUrl } from '../paths.ts';
import { runNodeDowntime, type NodeDowntimeResult } from '../run/downtime.ts';
import { formatFactor, formatNumber } from '../../scripts/lib/text/format.ts';
import type { TextTable } from '../../scripts/lib/text/table.ts';
import { makeRows, planRows, ROW_FLAGS, selectWorkloads, type BenchReport } from './plan.ts';
import { groupedBarChart, ratioSections, summarizeComparison } from './ratios.ts';
import { figureSections, omitAbsentSections } from './sections.ts';

/** Nodes that take no snapshots, and so keep their whole log. */
const noSnapshotsSubject: BenchSubject = {
  id: 'uncut:4',
  label: 'Tangaroa without snapshots, 4 nodes',
  nodes: 4,
  start: tangaroaStarter({ program: compiledModuleUrl('cluster/no-snapshots-node') }),
};

const BASE = 'tangaroa:4';
const PAIR = { base: noSnapshotsSubject.id, other: BASE };
const IN_FLIGHT = 256;
const KEYS = 100_000;
const PUTS = 1_000_000;
const QUICK_PUTS = 50_000;
/** Long enough for several snapshots in a row. */
const TIMING = { seconds: 30, windowSeconds: 2.5 };

const shareOf = ({ perSecondBack, perSecondAfter }: NodeDowntimeResult) =>
  perSecondBack / perSecondAfter;

const mib = (bytes: number) => formatNumber(bytes / 2 ** 20);

const formatOrDash = (value: number | undefined, format: (value: number) => string): string =>
  value === undefined ? '–' : format(value);

function absenceTable(absences: readonly NodeDowntimeResult[]): TextTable {
  return {
    columns: [
      { title: '', left: true },
      { title: 'puts' },
      { title: 'away s' },
      { title: 'back after s' },
      {
        title: 'puts/s meanwhile',
        meaning: 'throughput until the node was back, relative to the throughput afterwards',
      },
      { title: 'longest wait s', meaning: 'of a put, while the node was away and afterwards' },
      { title: 'own MiB', meaning: 'peak resident memory of any node, without mapped files' },
      {
        title: 'mapped MiB',
        meaning: 'mapped files, whose memory the kernel reclaims under memory pressure',
      },
      { title: 'log MiB', meaning: 'peak size on disk among the nodes that stayed up' },
      { title: 'state MiB' },
      { title: 'snapshots MiB' },
    ],
    rows: absences.map((one) => {
      const most = (part: 'log' | 'state' | 'snapshots') =>
        mib(Math.max(...one.disk.map((disk) => disk[part])));
      return [
        one.subject.label,
        formatNumber(one.puts),
        formatNumber(one.awaySeconds),
        formatNumber(one.backMs / 1000),
        formatFactor(shareOf(one)),
        formatOrDash(one.longestMs, (ms) => formatNumber(ms / 1000)),
        ...[formatOrDash(one.memory?.ownBytes, mib), formatOrDash(one.memory?.mappedBytes, mib)],
        ...[most('log'), most('state'), most('snapshots')],
      ];
    }),
  };
}

function diskPlot({ disk, awaySeconds }: NodeDowntimeResult): string {
  const parts = ['log', 'state', 'snapshots'] as const;
  return lineChart({
    title: 'disk of the largest of the other nodes',
    x: { title: 'seconds since the node was killed' },
    y: { title: 'MiB' },
    dots: false,
    series: parts.map((part, color) => ({
      name: part,
      color,
      points: disk.map((each, at) => ({
        x: (awaySeconds * (at + 1)) / disk.length,
        y: each[part] / 2 ** 20,
      })),
    })),
  });
}

export const snapshotsReport: BenchReport = {
  name: 'snapshots',
  summary: 'their cost, the disk that they save, and the return of a node that was away for long',
  title: 'Snapshots',
  flags: [...ROW_FLAGS, 'puts'],
  plan: (options) => {
    const base = parseSubject(BASE);
    const loads = selectWorkloads({ ...options, keys: options.keys ?? KEYS }, [IN_FLIGHT]);
    const plan = planRows(options, makeRows([noSnapshotsSubject, base], loads), TIMING);
    const settings = {
      puts: options.puts ?? (options.quick ? QUICK_PUTS : PUTS),
      workload: loads[0] as Workload,
    };
    return {
      ...plan,
      settings,
      measure: async (context) => {
        const findings = await plan.measure(context);
        if (context.isLate()) return findings;
        const { absences, failures } = await runNodeDowntime(base, settings, context);
        return { ...findings, absences, failures: [...findings.failures, ...failures] };
      },
    };
  },
  lead: ({ rows, absences = [] }) => {
    const returns = absences.map(
      (one) =>
        `In one trial, a node that had missed ${formatNumber(one.puts)} puts caught up in ${formatNumber(one.backMs / 1000)} s.`,
    );
    return [summarizeComparison(rows, [PAIR]), ...returns].join(' ');
  },
  sections: ({ rows, absences = [] }) =>
    omitAbsentSections([
      ...absences.map((absence) => ({ title: 'Disk', plot: () => diskPlot(absence) })),
      absences.length > 0 && {
        title: 'A node that was away',
        text: `One trial, so its ratio has no confidence interval. A follower gets SIGKILL, and the load (${absences[0]?.workload.label}) goes on, also after its restart. The follower is back when it has applied everything that the others had applied at its start.`,
        table: absenceTable(absences),
      },
      rows.length > 0 && {
        title: 'What snapshots cost',
        plot: () => groupedBarChart(rows, 'perSecond', 'puts per second'),
      },
      ...ratioSections(rows, [PAIR], ''),
      ...figureSections(rows),
    ]),
};
