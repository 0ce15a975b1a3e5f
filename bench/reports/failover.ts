/** Measures how long writes stop when the leader is killed, and how many remain when it is throttled. */
import { etcdVersion } from '../cluster/etcd.ts';
import { percentile } from '../figures/statistics.ts';
import { lineChart } from '../html/line-chart.ts';
import {
  LEADER_CHANGE_TIMEOUT_MS,
  THROTTLE_RUNNING_MS,
  THROTTLE_STOPPED_MS,
} from '../load/throttle.ts';
import { runFailovers } from '../run/failovers.ts';
import type { FailoverResult } from '../run/result.ts';
import { formatNumber } from '../text/format.ts';
import type { TextTable } from '../text/table.ts';
import { ETCD_MISSING_MESSAGE } from './peers.ts';
import { DEFAULT_VALUE_BYTES, selectSubjects, selectTiming } from './plan.ts';
import type { BenchReport } from './plan.ts';
import type { ReportSection } from './sections.ts';

const SUBJECTS = ['raft:3', 'tangaroa:4'];
const QUICK_SUBJECTS = ['tangaroa:4'];
const KILLS = 30;
const QUICK_KILLS = 6;
const PERCENTS = [50, 90, 100];

function sortedOutagesMs({ kills }: FailoverResult): number[] {
  return kills.map(({ outageMs }) => outageMs).sort((a, b) => a - b);
}

function table(measured: readonly FailoverResult[]): TextTable {
  return {
    columns: [
      { title: '', left: true },
      { title: 'kills' },
      { title: 'shortest ms' },
      ...PERCENTS.map((percent) => ({ title: percent === 100 ? 'longest ms' : `p${percent} ms` })),
      { title: 'catch-up p50 ms' },
    ],
    rows: measured.map((one) => {
      const outages = sortedOutagesMs(one);
      const catchUps = one.kills.map(({ catchUpMs }) => catchUpMs).sort((a, b) => a - b);
      return [
        one.subject.label,
        String(outages.length),
        formatNumber(outages[0] ?? 0),
        ...PERCENTS.map((percent) => formatNumber(percentile(outages, percent))),
        formatNumber(percentile(catchUps, 50)),
      ];
    }),
  };
}

function median(values: readonly number[]): number {
  return percentile(
    values.toSorted((a, b) => a - b),
    50,
  );
}

/** The medians over the rounds with a throttled leader; null if there were none. */
function summarizeThrottles({ throttles = [] }: FailoverResult) {
  if (throttles.length === 0) return null;
  const replaced = throttles.flatMap(({ replacedMs }) => replacedMs ?? []);
  return {
    before: median(throttles.map((one) => one.beforePerSecond)),
    after: median(throttles.map((one) => one.afterPerSecond)),
    percent: Math.round(
      100 * median(throttles.map((one) => one.afterPerSecond / one.beforePerSecond)),
    ),
    replaced: `${replaced.length} of ${throttles.length}`,
    replacedMs: replaced.length === 0 ? null : median(replaced),
  };
}

function throttleSections(measured: readonly FailoverResult[]): ReportSection[] {
  const titles = ['puts/s before', 'puts/s after', 'kept', 'replaced', 'after ms'];
  const rows = measured.flatMap((one) => {
    const throttled = summarizeThrottles(one);
    if (throttled === null) return [];
    const { before, after, percent, replaced, replacedMs } = throttled;
    const when = replacedMs === null ? '' : formatNumber(replacedMs);
    return [
      [
        one.subject.label,
        formatNumber(before),
        formatNumber(after),
        `${percent} %`,
        replaced,
        when,
      ],
    ];
  });
  if (rows.length === 0) return [];
  return [
    {
      title: 'A throttled leader',
      text: `The leader is stopped for ${THROTTLE_STOPPED_MS} ms of every ${THROTTLE_STOPPED_MS + THROTTLE_RUNNING_MS}. The second measurement begins when a majority names another leader, or after ${LEADER_CHANGE_TIMEOUT_MS / 1_000} s. The throttled node leaves its processor time to the others, so more than 100 % may remain. Medians of the rounds.`,
      table: { columns: [{ title: '', left: true }, ...titles.map((title) => ({ title }))], rows },
    },
  ];
}

function conclusionOf(measured: readonly FailoverResult[]): string {
  if (measured.length === 0) return 'No outage was measured.';
  const pauses = measured.map(
    (one) => `${formatNumber(percentile(sortedOutagesMs(one), 50))} ms (${one.subject.label})`,
  );
  const shares = measured.flatMap((one) => {
    const throttled = summarizeThrottles(one);
    return throttled === null ? [] : [`${throttled.percent} % (${one.subject.label})`];
  });
  const kept =
    shares.length === 0 ? '' : ` Throughput with a throttled leader: ${shares.join(', ')}.`;
  return `Median outage after the leader is killed: ${pauses.join(', ')}.${kept}`;
}

/** A curve that rises by one step at the length of each outage. */
function distributionPlot(measured: readonly FailoverResult[]): string {
  return lineChart({
    title: 'share of outages that were over within a time',
    x: { title: 'ms from the kill to the next acknowledged put' },
    y: { title: '% over', max: 100 },
    dots: false,
    series: measured.map((one, color) => {
      const outages = sortedOutagesMs(one);
      const share = (count: number) => (100 * count) / outages.length;
      return {
        name: one.subject.label,
        color,
        points: outages.flatMap((ms, at) => [
          { x: ms, y: share(at) },
          { x: ms, y: share(at + 1) },
        ]),
      };
    }),
  });
}

export const failoverReport: BenchReport = {
  name: 'failover',
  summary: 'the outage when the leader is killed, and the throughput when it is throttled',
  title: 'When the leader is killed or throttled',
  lead: ({ outages }) => conclusionOf(outages),
  plan: (options) => {
    const pace = selectTiming(options);
    const kills = options.kills ?? (options.quick ? QUICK_KILLS : KILLS);
    const subjects = selectSubjects(options, options.quick ? QUICK_SUBJECTS : SUBJECTS);
    const valueBytes = options.valueBytes ?? DEFAULT_VALUE_BYTES;
    if (subjects.some(({ id }) => id.startsWith('etcd:')) && etcdVersion() === null)
      return { unavailable: ETCD_MISSING_MESSAGE };
    return {
      pace,
      measure: (context) => runFailovers(subjects, { ...pace, kills, valueBytes }, context),
    };
  },
  sections: ({ outages }) => [
    {
      title: 'Share of outages over within a time',
      text: 'Each time, the leader gets SIGKILL at another moment between two heartbeats, under a steady load of puts. The outage ends when the cluster acknowledges a put that was requested after the kill. Then the node restarts and catches up. Timeouts are the defaults.',
      plot: () => distributionPlot(outages),
    },
    { title: 'Outages', table: table(outages) },
    ...throttleSections(outages),
  ],
};
