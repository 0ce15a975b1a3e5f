/** The cost and the benefits of snapshots: logs stay small, and nodes can return after a long absence. */
import { noSnapshotsSubject } from '../cluster/no-snapshots.ts';
import { parseSubject } from '../cluster/subjects.ts';
import type { Workload } from '../contract.ts';
import { lineChart } from '../html/line-chart.ts';
import { runNodeDowntime } from '../run/downtime.ts';
import type { NodeDowntimeResult } from '../run/downtime.ts';
import { summarizeRounds } from '../run/result.ts';
import { runRounds } from '../run/rounds.ts';
import { formatNumber, formatRatio } from '../text/format.ts';
import type { TextTable } from '../text/table.ts';
import { closedLoopWorkload } from '../workloads.ts';
import { DEFAULT_VALUE_BYTES, makeRows, refuseSubjectsFlag, selectTiming } from './plan.ts';
import type { BenchReport } from './plan.ts';
import { describeRatioTable, groupedBarChart, medianRatio, ratioTable } from './ratios.ts';
import { figureSections, omitAbsentSections } from './sections.ts';

const BASE = 'tangaroa:4';
const IN_FLIGHT = 256;
const KEYS = 100_000;
const PUTS = 1_000_000;
const QUICK_PUTS = 50_000;
/** Long enough for several snapshots in a row. */
const SECONDS = 30;

const shareOf = ({ perSecondBack, perSecondAfter }: NodeDowntimeResult) =>
  perSecondBack / perSecondAfter;

const keysOf = ([first]: readonly { workload: Workload }[]) =>
  formatNumber(first?.workload.keys ?? KEYS);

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
        meaning: 'until it was back, relative to those of the whole cluster afterwards',
      },
      { title: 'longest wait s', meaning: 'of a put, while the node was away and afterwards' },
      { title: 'own MiB', meaning: "highest memory of a node's program" },
      {
        title: 'mapped MiB',
        meaning: 'mapped files, whose memory the kernel reclaims under memory pressure',
      },
      { title: 'log MiB', meaning: 'highest value of any other node' },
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
        formatRatio(shareOf(one)),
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
    x: { title: 'seconds since a node was away' },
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
  lead: ({ rows, absences = [] }) => {
    const [without, base] = [noSnapshotsSubject.id, BASE].map((id) =>
      rows.find(({ subject }) => subject.id === id),
    );
    const ratio = medianRatio(without, base, 'perSecond');
    const cost =
      ratio === null
        ? []
        : [
            `A cluster with snapshots, compared with one without: puts per second ${formatRatio(ratio)}`,
          ];
    const returns = absences.map(
      (one) =>
        `After ${formatNumber(one.puts)} puts a node is back within ${formatNumber(one.backMs / 1000)} s, while the others go on at ${formatRatio(shareOf(one))}`,
    );
    return [...cost, ...returns].map((text) => `${text}.`).join(' ');
  },
  plan: (options) => {
    refuseSubjectsFlag(options, 'snapshots');
    const pace = {
      ...selectTiming(options),
      ...(options.seconds === null ? { seconds: SECONDS } : {}),
    };
    const puts = options.puts ?? (options.quick ? QUICK_PUTS : PUTS);
    const base = parseSubject(BASE);
    const loads = (options.inFlight ?? [IN_FLIGHT]).map((inFlight) => ({
      ...closedLoopWorkload('put', inFlight, options.valueBytes ?? DEFAULT_VALUE_BYTES),
      keys: options.keys ?? KEYS,
    }));
    const rows = makeRows([noSnapshotsSubject, base], loads);
    const [workload] = loads;
    return {
      pace,
      measure: async (context) => {
        const findings = summarizeRounds(rows, await runRounds(rows, pace, context));
        if (workload === undefined || context.isLate()) return findings;
        const { absences, failures } = await runNodeDowntime(base, { puts, workload }, context);
        return { ...findings, absences, failures: [...findings.failures, ...failures] };
      },
    };
  },
  sections: ({ rows, absences = [] }) =>
    omitAbsentSections([
      ...absences.map((absence) => ({ title: 'Disk', plot: () => diskPlot(absence) })),
      absences.length > 0 && {
        title: 'A node that was away',
        text: `A node that does not lead gets SIGKILL. Then clients put values under ${keysOf(absences)} keys, and go on when the node starts again. It is back when it has applied everything that the others had applied at its start.`,
        table: absenceTable(absences),
      },
      rows.length > 0 && {
        title: 'What snapshots cost',
        text: `Puts to ${keysOf(rows)} keys that all exist before. ${describeRatioTable(rows)}`,
        plot: () => groupedBarChart(rows, 'perSecond', 'puts per second'),
        table: ratioTable(rows, [{ base: noSnapshotsSubject.id, other: BASE }]),
      },
      ...figureSections(rows),
    ]),
};
