/** How much a backup slows writers down, and how long it takes to make one, and to restore a cluster from it. */
import { pluralize } from '../../src/base/text.ts';
import { parseSubject } from '../cluster/subjects.ts';
import { median } from '../../scripts/lib/figures/statistics.ts';
import { lineChart } from '../../scripts/lib/html/line-chart.ts';
import { runBackupAndRestore, type BackupRestoreResult } from '../run/backups.ts';
import { EMPTY_REPORT_DATA } from '../run/result.ts';
import { formatFactor, formatNumber } from '../../scripts/lib/text/format.ts';
import type { TextTable } from '../../scripts/lib/text/table.ts';
import { closedLoopWorkload, DEFAULT_VALUE_BYTES } from '../workloads.ts';
import { selectTiming, type BenchReport } from './plan.ts';

const BASE = 'tangaroa:4';
const IN_FLIGHT = 256;
/** A state of 1 GB. Its values are large, because a million small ones would take much longer to write. */
const KEYS = 16_000;
const QUICK_KEYS = 1_000;
const STATE_VALUE_BYTES = 65_536;

const megabytes = (bytes: number) => formatNumber(bytes / 1e6);

/** The ratio of puts per second during a backup to those without one. */
const shareOf = ({ before, between, ...backups }: BackupRestoreResult, which: 'first' | 'next') =>
  median(backups[which].puts) / median([...before, ...between]);

const tableOf = (copies: readonly BackupRestoreResult[]): TextTable => ({
  columns: [
    { title: '', left: true },
    { title: 'state MB' },
    { title: 'backup s', meaning: 'of the whole state, while no client writes' },
    { title: 'under load s', meaning: 'a backup of the whole state, while clients write' },
    { title: 'puts/s meanwhile', meaning: 'relative to the throughput without a backup' },
    { title: 'next s', meaning: 'a backup into the same directory, while the load goes on' },
    { title: 'new MB', meaning: 'data that the next backup copied' },
    { title: 'puts/s then', meaning: 'relative to the throughput without a backup' },
    { title: 'unchanged s', meaning: 'a backup without any write since the last one' },
    { title: 'restore s', meaning: 'until the files of the new cluster exist' },
    { title: 'serves after s', meaning: 'from the start of the new nodes to their first put' },
  ],
  rows: copies.map((one) => [
    one.subject.label,
    megabytes(one.first.bytes),
    formatNumber(one.atRest.seconds),
    formatNumber(one.first.seconds),
    formatFactor(shareOf(one, 'first')),
    formatNumber(one.next.seconds),
    megabytes(one.next.newBytes),
    formatFactor(shareOf(one, 'next')),
    formatNumber(one.unchanged.seconds),
    ...[one.restoreSeconds, one.serveSeconds].map((seconds) =>
      seconds === undefined ? '–' : formatNumber(seconds),
    ),
  ]),
});

function describeTrial({ workload, state }: BackupRestoreResult): string {
  const values =
    state === undefined
      ? ''
      : ` The state: ${pluralize(state.keys, 'value')} of ${pluralize(state.valueBytes, 'byte')}.`;
  return `One trial, so the ratios have no confidence intervals. The load: ${workload.label}.${values}`;
}

function ratePlot({ before, first, between, next }: BackupRestoreResult): string {
  const parts = Object.entries({ before, first: first.puts, between, next: next.puts });
  let from = 0;
  return lineChart({
    title: 'puts per second before, during and between two backups',
    x: { title: 'interval of 2 s' },
    y: { title: 'puts per second' },
    series: parts.map(([name, rates], color) => {
      const points = rates.map((y, at) => ({ x: from + at + 1, y }));
      from += rates.length;
      return { name, color, points };
    }),
  });
}

export const backupsReport: BenchReport = {
  name: 'backups',
  summary: 'a backup under load, the next one, and a restore into a new cluster',
  title: 'Backups',
  flags: ['quick', 'in-flight', 'value-bytes', 'keys'],
  plan: (options) => {
    const [inFlight = IN_FLIGHT, ...others] = options.inFlight ?? [];
    if (others.length > 0)
      throw new RangeError('the report backups takes one number for --in-flight');
    if (options.quick && options.keys !== null)
      throw new RangeError('--quick only lowers the --keys of backups: give one of them');
    const subject = parseSubject(BASE);
    const settings = {
      workload: closedLoopWorkload('put', inFlight, DEFAULT_VALUE_BYTES),
      state: {
        valueBytes: options.valueBytes ?? STATE_VALUE_BYTES,
        keys: options.keys ?? (options.quick ? QUICK_KEYS : KEYS),
      },
    };
    return {
      pace: { ...selectTiming(options), rounds: 1 },
      rows: [],
      notes: [],
      settings,
      measure: async (context) => ({
        ...EMPTY_REPORT_DATA,
        ...(await runBackupAndRestore(subject, settings, context)),
      }),
    };
  },
  lead: ({ copies = [] }) =>
    copies
      .map(
        (one) =>
          `In one trial, a backup of ${megabytes(one.first.bytes)} MB took ${formatNumber(one.atRest.seconds)} s, and ${formatNumber(one.first.seconds)} s under load. The next backup took ${formatNumber(one.next.seconds)} s${one.restoreSeconds === undefined ? '' : `, and a restore ${formatNumber(one.restoreSeconds)} s`}.`,
      )
      .join(' '),
  sections: ({ copies = [] }) => [
    ...copies.map((one) => ({ title: 'Puts meanwhile', plot: () => ratePlot(one) })),
    {
      title: 'Backup and restore',
      text: copies.map(describeTrial).join(' '),
      table: tableOf(copies),
    },
  ],
};
