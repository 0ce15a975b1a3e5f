/** Measures how long writes stop when the leader is killed or hangs, and how many remain when it is throttled. */
import { pluralize } from '../../src/base/text.ts';
import type { BenchOptions } from '../arguments.ts';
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
  type MeasurementPlan,
} from './plan.ts';
import { describeClients } from './ratios.ts';
import type { ReportSection } from './sections.ts';

const SUBJECTS = ['raft:3', 'tangaroa:4'];
const QUICK_SUBJECTS = ['tangaroa:4'];
const KILLS = 30;
const QUICK_KILLS = 6;
/** After each fault, Tangaroa's timeouts need tens of seconds to return to their base. */
const MINUTES = 90;

/** Must stand beside the figures, because the kill alone would flatter Tangaroa. */
const CLOSED_LINK_CAVEAT =
  'Only Tangaroa reacts to the closed links of a killed leader (S1). Plain Raft and etcd wait for their election timeout, as all three do if the leader hangs or its machine fails.';

/** The outages of one subject after one kind of fault. */
interface OutageSeries {
  readonly name: string;
  readonly color: number;
  readonly isHang: boolean;
  readonly outagesMs: readonly number[];
  readonly catchUpsMs: readonly number[];
}

function outageSeries(measured: readonly FailoverResult[]): OutageSeries[] {
  return measured.flatMap(({ subject, kills, hangs = [] }, color) =>
    Object.entries({ killed: kills, hung: hangs })
      .filter(([, trials]) => trials.length > 0)
      .map(([fault, trials]) => ({
        name: `${subject.label}, ${fault}`,
        color,
        isHang: trials === hangs,
        outagesMs: trials.map(({ outageMs }) => outageMs).sort((a, b) => a - b),
        catchUpsMs: trials.map(({ catchUpMs }) => catchUpMs).sort((a, b) => a - b),
      })),
  );
}

export function outageTable(measured: readonly FailoverResult[]): TextTable {
  const series = outageSeries(measured);
  const percents = [50, 90, 100].filter((percent) =>
    series.every(({ outagesMs }) => hasEnoughSamples(outagesMs.length, percent)),
  );
  return {
    columns: [
      { title: '', left: true },
      { title: 'trials' },
      { title: 'shortest ms' },
      ...percents.map((percent) => ({ title: percent === 100 ? 'longest ms' : `p${percent} ms` })),
      { title: 'catch-up p50 ms' },
    ],
    rows: series.map(({ name, outagesMs, catchUpsMs }) => [
      name,
      String(outagesMs.length),
      formatNumber(outagesMs[0] ?? 0),
      ...percents.map((percent) => formatNumber(percentile(outagesMs, percent))),
      formatNumber(percentile(catchUpsMs, 50)),
    ]),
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
  const titles = ['puts/s before', 'puts/s after', '× before', 'replaced', 'after ms'];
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
  const medians = (kind: 'kills' | 'hangs'): string =>
    measured
      .flatMap(({ subject, [kind]: trials = [] }) => {
        const sorted = trials.map(({ outageMs }) => outageMs).sort((a, b) => a - b);
        return sorted.length === 0
          ? []
          : `${formatNumber(percentile(sorted, 50))} ms (${subject.label})`;
      })
      .join(', ') || 'not measured';
  const shares = measured.flatMap((one) => {
    const { kept = null, stalled = 0 } = summarizeThrottles(one) ?? {};
    if (stalled > 0) return [`none in ${pluralize(stalled, 'round')} on ${one.subject.label}`];
    return kept === null ? [] : [`${describeRatio(kept)} on ${one.subject.label}`];
  });
  const kept =
    shares.length === 0 ? '' : ` Throughput with a throttled leader: ${shares.join('; ')}.`;
  return `Median outage after the leader is killed: ${medians('kills')}; after it hangs: ${medians('hangs')}.${kept}`;
}

/** A curve that rises by one step at the length of each outage. */
function distributionPlot(measured: readonly FailoverResult[]): string {
  return lineChart({
    title: 'share of outages that were over within a time',
    x: { title: 'ms from the fault to the next acknowledged put' },
    y: { title: '% over', max: 100 },
    dots: false,
    series: outageSeries(measured).map(({ name, color, isHang, outagesMs: outages }) => {
      const share = (count: number) => (100 * count) / outages.length;
      return {
        name,
        color,
        dashed: isHang,
        points: outages.flatMap((ms, at) => [
          { x: ms, y: share(at) },
          { x: ms, y: share(at + 1) },
        ]),
      };
    }),
  });
}

/** `names` and `defaultKills` apply unless the options give others. */
export function planFailovers(
  options: BenchOptions,
  names: readonly string[],
  defaultKills: number,
): MeasurementPlan {
  const subjects = selectSubjects(options, names);
  refuseSystems(subjects, ['cometbft'], 'has no leader to kill');
  requireEtcd(subjects);
  const kills = options.kills ?? defaultKills;
  if (options.rounds !== null && options.rounds > kills)
    throw new RangeError(`--rounds ${options.rounds} needs at least as many --kills, not ${kills}`);
  const timing = selectTiming(options);
  const pace = { ...timing, rounds: Math.min(timing.rounds, kills) };
  const settings = { ...pace, kills, valueBytes: options.valueBytes ?? DEFAULT_VALUE_BYTES };
  return {
    pace,
    rows: makeRows(subjects, [closedLoopWorkload('put', FAILOVER_IN_FLIGHT, settings.valueBytes)]),
    settings,
    notes: [],
    minutes: MINUTES,
    measure: (context) => runFailovers(subjects, settings, context),
  };
}

export const failoverReport: BenchReport = {
  name: 'failover',
  summary: 'the outage when the leader is killed or hangs, and the throughput when it is throttled',
  title: 'When the leader is killed, hangs or is throttled',
  flags: [...TIMING_FLAGS, ...SUBJECT_FLAGS, 'kills', 'value-bytes', 'csv'],
  plan: (options) =>
    planFailovers(
      options,
      options.quick ? QUICK_SUBJECTS : SUBJECTS,
      options.quick ? QUICK_KILLS : KILLS,
    ),
  lead: ({ outages }) => conclusionOf(outages),
  sections: ({ outages }) => [
    {
      title: 'Share of outages over within a time',
      text: 'Each time, the leader gets SIGKILL or SIGSTOP at another moment between two heartbeats, under a steady load of puts. The outage ends when the cluster acknowledges a put that was requested after the signal. After the signal, etcd also gets puts at its other nodes. Then the node restarts or continues, and catches up. Timeouts are the defaults.',
      plot: () => distributionPlot(outages),
    },
    {
      title: 'Outages',
      text: `${CLOSED_LINK_CAVEAT} ${describeLoad(outages)}`,
      table: outageTable(outages),
    },
    ...throttleSections(outages),
  ],
};
