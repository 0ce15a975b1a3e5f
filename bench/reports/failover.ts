/** Measures how long writes stop when the leader is killed, and how many remain when it is throttled. */
import { pluralize } from '../../src/cli/output/text.ts';
import { refuseSystems } from '../cluster/subjects.ts';
import { pairedRatio } from '../../scripts/lib/figures/ratio.ts';
import { hasEnoughSamples, median, percentile } from '../../scripts/lib/figures/statistics.ts';
import { lineChart } from '../../scripts/lib/html/line-chart.ts';
import {
  LEADER_CHANGE_TIMEOUT_MS,
  THROTTLE_RUNNING_MS,
  THROTTLE_STOPPED_MS,
} from '../load/throttle.ts';
import { FAILOVER_IN_FLIGHT, runFailovers } from '../run/failovers.ts';
import type { FailoverResult } from '../run/result.ts';
import {
  describeRatio,
  formatNumber,
  formatRatio,
  RATIO_LEGEND,
} from '../../scripts/lib/text/format.ts';
import type { TextTable } from '../../scripts/lib/text/table.ts';
import { closedLoopWorkload, DEFAULT_VALUE_BYTES } from '../workloads.ts';
import { requireEtcd } from './peers.ts';
import {
  makeRows,
  selectSubjects,
  selectTiming,
  SUBJECT_FLAGS,
  TIMING_FLAGS,
  type BenchReport,
} from './plan.ts';
import { describeClients } from './ratios.ts';
import type { ReportSection } from './sections.ts';

const SUBJECTS = ['raft:3', 'tangaroa:4'];
const QUICK_SUBJECTS = ['tangaroa:4'];
const KILLS = 30;
const QUICK_KILLS = 6;

const withKills = (measured: readonly FailoverResult[]): FailoverResult[] =>
  measured.filter(({ kills }) => kills.length > 0);

function sortedOutagesMs({ kills }: FailoverResult): number[] {
  return kills.map(({ outageMs }) => outageMs).sort((a, b) => a - b);
}

function table(measured: readonly FailoverResult[]): TextTable {
  const percents = [50, 90, 100].filter((percent) =>
    measured.every(({ kills }) => hasEnoughSamples(kills.length, percent)),
  );
  return {
    columns: [
      { title: '', left: true },
      { title: 'kills' },
      { title: 'shortest ms' },
      ...percents.map((percent) => ({ title: percent === 100 ? 'longest ms' : `p${percent} ms` })),
      { title: 'catch-up p50 ms' },
    ],
    rows: measured.map((one) => {
      const outages = sortedOutagesMs(one);
      const catchUps = one.kills.map(({ catchUpMs }) => catchUpMs).sort((a, b) => a - b);
      return [
        one.subject.label,
        String(outages.length),
        formatNumber(outages[0] ?? 0),
        ...percents.map((percent) => formatNumber(percentile(outages, percent))),
        formatNumber(percentile(catchUps, 50)),
      ];
    }),
  };
}

/** The medians over the rounds with a throttled leader; null if there were none. */
function summarizeThrottles({ throttles = [] }: FailoverResult) {
  if (throttles.length === 0) return null;
  const replaced = throttles.flatMap(({ replacedMs }) => replacedMs ?? []);
  return {
    before: median(throttles.map((one) => one.beforePerSecond)),
    after: median(throttles.map((one) => one.afterPerSecond)),
    kept: pairedRatio(throttles.map((one) => one.afterPerSecond / one.beforePerSecond)),
    stalled: throttles.filter(({ afterPerSecond }) => afterPerSecond === 0).length,
    replaced: `${replaced.length} of ${throttles.length}`,
    replacedMs: replaced.length === 0 ? null : median(replaced),
  };
}

function throttleSections(measured: readonly FailoverResult[]): ReportSection[] {
  const titles = ['puts/s before', 'puts/s after', 'kept', 'replaced', 'after ms'];
  const rows = measured.flatMap((one) => {
    const throttled = summarizeThrottles(one);
    if (throttled === null) return [];
    const { before, after, kept, replaced, replacedMs } = throttled;
    const when = replacedMs === null ? '' : formatNumber(replacedMs);
    return [
      [
        one.subject.label,
        formatNumber(before),
        formatNumber(after),
        formatRatio(kept),
        replaced,
        when,
      ],
    ];
  });
  if (rows.length === 0) return [];
  return [
    {
      title: 'A throttled leader',
      text: `The leader is stopped for ${THROTTLE_STOPPED_MS} ms of every ${THROTTLE_STOPPED_MS + THROTTLE_RUNNING_MS}. The second measurement begins when a majority names another leader, or after ${LEADER_CHANGE_TIMEOUT_MS / 1_000} s. The throttled node leaves its processor time to the others, so the ratio may exceed 1. ${RATIO_LEGEND}`,
      table: { columns: [{ title: '', left: true }, ...titles.map((title) => ({ title }))], rows },
    },
  ];
}

function describeLoad(measured: readonly FailoverResult[]): string {
  const rows = measured.flatMap(({ subject, workload }) =>
    workload === undefined ? [] : [{ subject, workload }],
  );
  return `The load: ${rows[0]?.workload.label ?? 'puts'}. ${describeClients(rows)}`.trimEnd();
}

function conclusionOf(measured: readonly FailoverResult[]): string {
  const pauses = withKills(measured).map(
    (one) => `${formatNumber(percentile(sortedOutagesMs(one), 50))} ms (${one.subject.label})`,
  );
  const shares = measured.flatMap((one) => {
    const { kept = null, stalled = 0 } = summarizeThrottles(one) ?? {};
    if (stalled > 0) return [`none in ${pluralize(stalled, 'round')} on ${one.subject.label}`];
    return kept === null ? [] : [`${describeRatio(kept)} on ${one.subject.label}`];
  });
  const kept =
    shares.length === 0 ? '' : ` Throughput with a throttled leader: ${shares.join('; ')}.`;
  return `Median outage after the leader is killed: ${pauses.join(', ') || 'not measured'}.${kept}`;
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
  flags: [...TIMING_FLAGS, ...SUBJECT_FLAGS, 'kills', 'value-bytes', 'csv'],
  plan: (options) => {
    const subjects = selectSubjects(options, options.quick ? QUICK_SUBJECTS : SUBJECTS);
    refuseSystems(subjects, ['cometbft'], 'has no leader to kill');
    requireEtcd(subjects);
    const kills = options.kills ?? (options.quick ? QUICK_KILLS : KILLS);
    if (options.rounds !== null && options.rounds > kills)
      throw new RangeError(
        `--rounds ${options.rounds} needs at least as many --kills, not ${kills}`,
      );
    const timing = selectTiming(options);
    const pace = { ...timing, rounds: Math.min(timing.rounds, kills) };
    const settings = { ...pace, kills, valueBytes: options.valueBytes ?? DEFAULT_VALUE_BYTES };
    return {
      pace,
      rows: makeRows(subjects, [
        closedLoopWorkload('put', FAILOVER_IN_FLIGHT, settings.valueBytes),
      ]),
      settings,
      notes: [],
      measure: (context) => runFailovers(subjects, settings, context),
    };
  },
  lead: ({ outages }) => conclusionOf(outages),
  sections: ({ outages }) => [
    {
      title: 'Share of outages over within a time',
      text: 'Each time, the leader gets SIGKILL at another moment between two heartbeats, under a steady load of puts. The outage ends when the cluster acknowledges a put that was requested after the kill. Then the node restarts and catches up. Timeouts are the defaults.',
      plot: () => distributionPlot(withKills(outages)),
    },
    {
      title: 'Outages',
      text: describeLoad(outages),
      table: table(withKills(outages)),
    },
    ...throttleSections(outages),
  ],
};
