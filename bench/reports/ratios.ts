/** Compares subjects at the same load. */
import { clientKindOf, type ClientKind } from '../cluster/subjects.ts';
import type { WorkloadOperation } from '../contract.ts';
import { BUSIEST_THREAD_CAVEAT, figureOfRound, findFigureKind } from '../figures/figures.ts';
import { isSignificant, pairedRatio, type Ratio } from '../../scripts/lib/figures/ratio.ts';
import { barChart } from '../html/bar-chart.ts';
import type { RoundMeasurement } from '../load/measurement.ts';
import type { MeasuredRow } from '../run/result.ts';
import {
  describeRatio,
  formatFigure,
  formatNumber,
  formatRatio,
  RATIO_LEGEND,
} from '../../scripts/lib/text/format.ts';
import type { TextTable } from '../../scripts/lib/text/table.ts';
import { canBatch, loadName, makeWorkload, mixName } from '../workloads.ts';
import { distinctSubjects, distinctWorkloads, findRow, makeChartBar } from './plots.ts';
import type { ReportSection } from './sections.ts';

/** The ids of two subjects. Ratios divide the figures of `other` by those of `base`. */
export interface SubjectPair {
  base: string;
  other: string;
}

/** The rows that a ratio compares. */
export type RowPair = readonly [base: MeasuredRow, other: MeasuredRow];

const MAIN_KEYS = ['perSecond', 'p50Ms', 'cpuUs', 'threadUs'];
const DETAIL_KEYS = ['p99Ms', 'writtenKib', 'syncs'];

/**
 * Divides a figure of `other` by that of `base` in each round that both have. The windows of one cluster share its
 * peculiarities, so they count as samples only if there is a single round.
 */
export function rowRatio([base, other]: RowPair, key: string): Ratio | null {
  if (!(key in base.figures && key in other.figures)) return null;
  const ratioOf = (divisors: readonly RoundMeasurement[], others: readonly RoundMeasurement[]) => {
    const valueOf = (one: RoundMeasurement) => figureOfRound(one, key) ?? NaN;
    const ratios = others.flatMap((one, at) => {
      const divisor = divisors.find(
        ({ round }, its) => (round ?? its + 1) === (one.round ?? at + 1),
      );
      return divisor === undefined ? [] : [valueOf(one) / valueOf(divisor)];
    });
    return pairedRatio(ratios);
  };
  const ofRounds = ratioOf(base.rounds, other.rounds);
  if (ofRounds?.interval !== null) return ofRounds;
  return ratioOf(base.rounds[0]?.blocks ?? [], other.rounds[0]?.blocks ?? []) ?? ofRounds;
}

/** The rows of two subjects at each load that both have. */
export function subjectMatches(
  rows: readonly MeasuredRow[],
  { base, other }: SubjectPair,
): RowPair[] {
  return rows.flatMap((row) => {
    if (row.subject.id !== other || row.workload.loop.type === 'rest') return [];
    const match = findRow(rows, base, row.workload.id);
    return match === undefined ? [] : [[match, row] as const];
  });
}

/** The rows of two operations, on each subject and at each load. */
export function operationMatches(
  rows: readonly MeasuredRow[],
  base: WorkloadOperation,
  other: WorkloadOperation,
): RowPair[] {
  return rows.flatMap((row) => {
    if (row.workload.operation !== other) return [];
    const { id } = makeWorkload({ ...row.workload, operation: base });
    const match = findRow(rows, row.subject.id, id);
    return match === undefined ? [] : [[match, row] as const];
  });
}

/** Pairs the last subject with each of the others. */
export function pairWithLastSubject(rows: readonly MeasuredRow[]): SubjectPair[] {
  const ids = distinctSubjects(rows).map(({ id }) => id);
  const other = ids.at(-1) ?? '';
  return ids.slice(0, -1).map((base) => ({ base, other }));
}

/** Pairs each subject after the first with the first. */
export function pairWithFirstSubject(rows: readonly MeasuredRow[]): SubjectPair[] {
  const [base = '', ...others] = distinctSubjects(rows).map(({ id }) => id);
  return others.map((other) => ({ base, other }));
}

/** Says for each kind of client whether it batches, which decides what many operations in flight cost. */
export function describeClients(
  rows: readonly Pick<MeasuredRow, 'subject' | 'workload'>[],
): string {
  const hasSeveral = rows.some(({ workload }) => canBatch(workload));
  const sentences: Record<ClientKind, string> = {
    library: hasSeveral
      ? 'The client library of Tangaroa and plain Raft batches: it sends a client’s waiting operations as one request.'
      : 'No client has several operations in flight, so the client library batches none.',
    grpc: 'The etcd client does not batch: it makes one gRPC call for each operation, always to the leader.',
    cometbft: 'CometBFT’s client sends waiting puts in batches, and signs nothing.',
  };
  return [...new Set(rows.map(({ subject }) => sentences[clientKindOf(subject)]))].join(' ');
}

/** Says how a figure differs over the loads: its lowest and its highest ratio. Returns null if there is no ratio. */
export function describeRatioRange(matches: readonly RowPair[], key: string): string | null {
  const isOneOperation =
    new Set(matches.map(([, { workload }]) => `${workload.operation} ${workload.valueBytes}`))
      .size === 1;
  const ratios = matches
    .flatMap((match) => {
      const [ratio, { workload }] = [rowRatio(match, key), match[1]];
      const load = isOneOperation ? loadName(workload) : workload.label;
      return ratio === null ? [] : [{ ...ratio, text: `${describeRatio(ratio)} with ${load}` }];
    })
    .sort((a, b) => a.value - b.value);
  const [lowest, highest] = [ratios[0], ratios.at(-1)];
  if (lowest === undefined || highest === undefined) return null;
  if (lowest === highest) return lowest.text;
  if (ratios.every((ratio) => ratio.interval !== null && !isSignificant(ratio)))
    return 'shows no significant difference at any load';
  return `from ${lowest.text}, to ${highest.text}`;
}

/** Below saturation, the throughput of an open loop is the rate that was asked for. So conclusions give its latency. */
const keepsUp = ({ workload, rounds }: MeasuredRow): boolean =>
  workload.loop.type === 'open' && rounds.every(({ failed }) => failed === 0);

/** Names the highest throughput of each subject. */
export function summarizeRates(rows: readonly MeasuredRow[]): string {
  const rateOf = ({ figures }: MeasuredRow) => figures['perSecond']?.median ?? 0;
  const sentences = distinctSubjects(rows).flatMap(({ id, label }) => {
    const [best] = rows
      .filter((row) => row.subject.id === id && rateOf(row) > 0)
      .sort((a, b) => rateOf(b) - rateOf(a));
    if (best === undefined) return [];
    const rate = `${formatNumber(rateOf(best))} operations a second`;
    const { p50Ms } = best.figures;
    const figures =
      keepsUp(best) && p50Ms !== undefined
        ? `${rate}, with a median latency of ${formatFigure(p50Ms)} ms`
        : `up to ${rate}`;
    return [`${label}: ${figures} (${best.workload.label}).`];
  });
  return sentences.length === 0 ? 'No row under load was measured.' : sentences.join(' ');
}

/** The conclusion of a report: a sentence for each pair of subjects. */
export function summarizeComparison(
  rows: readonly MeasuredRow[],
  pairs: readonly SubjectPair[],
  key = 'perSecond',
  what = 'throughput',
): string {
  const sentences = pairs.flatMap((pair) => {
    const matches = subjectMatches(rows, pair);
    const saturated = matches.filter((rowPair) => !rowPair.every(keepsUp));
    const [figure, range] =
      saturated.length > 0
        ? [what, describeRatioRange(saturated, key)]
        : ['median latency', describeRatioRange(matches, 'p50Ms')];
    const [first] = matches;
    return range === null || first === undefined ? [] : [`${pairName(first)}: ${figure} ${range}.`];
  });
  return sentences.length === 0 ? summarizeRates(rows) : sentences.join(' ');
}

/** The conclusion of a report that compares two operations. `text` names them. */
export function summarizeOperations(
  rows: readonly MeasuredRow[],
  matches: readonly RowPair[],
  text: string,
): string {
  const sentences = distinctSubjects(rows).flatMap(({ id, label }) => {
    const range = describeRatioRange(
      matches.filter(([base]) => base.subject.id === id),
      'perSecond',
    );
    return range === null ? [] : [`${text} (${label}): throughput ${range}.`];
  });
  return sentences.length === 0 ? summarizeRates(rows) : sentences.join(' ');
}

function pairName([base, other]: RowPair): string {
  return base.subject.id === other.subject.id
    ? `${other.subject.label}, compared with ${base.workload.group}`
    : `${other.subject.label}, compared with ${base.subject.label}`;
}

function ratioTable(matches: readonly RowPair[], keys: readonly string[]): TextTable {
  const known = keys.filter((key) => matches.some((match) => rowRatio(match, key) !== null));
  const names = matches.map(pairName);
  return {
    columns: [
      { title: '', left: true },
      ...known.map((key) => ({ title: `× ${findFigureKind(key).title}`, left: true })),
    ],
    rows: matches.flatMap((match, at) => [
      ...(names[at] === names[at - 1] ? [] : [[`${names[at]}:`]]),
      [match[1].workload.label, ...known.map((key) => formatRatio(rowRatio(match, key)))],
    ]),
  };
}

/** The tables of ratios, or none if there are no matches. `more` is appended to the text of the first. */
export function matchSections(
  matches: readonly RowPair[],
  more = '',
  keys: readonly string[] = MAIN_KEYS,
): ReportSection[] {
  if (matches.length === 0) return [];
  const hasThread =
    keys.includes('threadUs') && matches.some((match) => rowRatio(match, 'threadUs') !== null);
  const thread = hasThread ? `thread µs/op: ${BUSIEST_THREAD_CAVEAT}` : '';
  return [
    {
      title: 'Ratios',
      text: [RATIO_LEGEND, more, thread].filter((text) => text !== '').join(' '),
      table: ratioTable(matches, keys),
    },
    { title: 'Further ratios', table: ratioTable(matches, DETAIL_KEYS), shownBy: 'verbose' },
  ];
}

/** The tables that compare pairs of subjects. */
export function ratioSections(
  rows: readonly MeasuredRow[],
  pairs: readonly SubjectPair[],
  more = describeClients(rows),
  keys = MAIN_KEYS,
): ReportSection[] {
  const matches = pairs.flatMap((pair) => subjectMatches(rows, pair));
  return matchSections(matches, more, keys);
}

/** Draws a group of bars for each load, with its own scale and one bar for each subject. */
export function groupedBarChart(rows: readonly MeasuredRow[], key: string, unit: string): string {
  const subjects = distinctSubjects(rows);
  return barChart({
    unit,
    ownScales: true,
    groups: distinctWorkloads(rows).map((workload) => ({
      name: mixName(workload),
      bars: subjects.flatMap(({ id, label, color }) => {
        const row = findRow(rows, id, workload.id);
        return row?.figures[key] === undefined ? [] : [makeChartBar(label, row, key, color)];
      }),
    })),
  });
}
