/** Compares subjects at the same load. */
import { areRangesDisjoint, falsePositiveOdds } from '../figures/compare.ts';
import { findFigureKind } from '../figures/figures.ts';
import { barChart } from '../html/bar-chart.ts';
import type { MeasuredRow } from '../run/result.ts';
import {
  describeFalsePositiveOdds,
  formatFigure,
  formatRatio,
  formatTick,
} from '../text/format.ts';
import type { TextTable } from '../text/table.ts';
import { closedLoopInFlight, distinctSubjects, distinctXValues, makeChartBar } from './plots.ts';
import type { ReportSection } from './sections.ts';

/** The ids of two subjects. Ratios divide the figures of `other` by those of `base`. */
export interface SubjectPair {
  base: string;
  other: string;
}

const KEYS = ['perSecond', 'p50Ms', 'p99Ms', 'cpuUs', 'writtenKib', 'syncs'];

function rowOf(
  rows: readonly MeasuredRow[],
  subject: string,
  workload: string,
): MeasuredRow | undefined {
  return rows.find((row) => row.subject.id === subject && row.workload.id === workload);
}

export function medianRatio(
  base: MeasuredRow | undefined,
  other: MeasuredRow | undefined,
  key: string,
): number | null {
  const [a, b] = [base?.figures[key], other?.figures[key]];
  return a === undefined || b === undefined || a.median === 0 ? null : b.median / a.median;
}

/** Says how often the rounds of these rows differ by chance. `rows` must not be empty. */
export function describeNoise(rows: readonly MeasuredRow[]): string {
  const rounds = Math.min(...rows.map((row) => row.rounds.length));
  return describeFalsePositiveOdds(falsePositiveOdds(rounds, rounds));
}

/** Says how many puts one signature of a client may cover, because clients sign waiting puts together. */
export function describeBatching(rows: readonly MeasuredRow[]): string {
  const shares = rows.map((row) =>
    Math.ceil((closedLoopInFlight(row) ?? 1) / row.workload.clients),
  );
  const most = Math.max(...shares);
  return most === 1
    ? 'Every put in flight has its own client.'
    : `Up to ${most} puts in flight come from one client, and share its signature and the replies.`;
}

/** The explanation above every table of ratios. `rows` must not be empty. */
export function describeRatioTable(rows: readonly MeasuredRow[]): string {
  return `Medians of the first subject divided by those of the second, at the same load; ~ where their rounds overlap, so that the difference may be noise. ${describeNoise(rows)}`;
}

function ratioCell(base: MeasuredRow, other: MeasuredRow, key: string): string {
  const [a, b] = [base.figures[key], other.figures[key]];
  const ratio = medianRatio(base, other, key);
  if (a === undefined || b === undefined || ratio === null) return '–  ';
  return `${formatRatio(ratio)} ${areRangesDisjoint(a, b) ? ' ' : '~'}`;
}

export function ratioTable(rows: readonly MeasuredRow[], pairs: readonly SubjectPair[]): TextTable {
  const columns = KEYS.map((key) => ({
    title: findFigureKind(key).title,
    meaning: findFigureKind(key).meaning,
  }));
  return {
    columns: [{ title: '', left: true }, ...columns],
    rows: pairs.flatMap((pair) =>
      matchesOf(rows, pair).flatMap(([base, other], at) => [
        ...(at === 0 ? [[`${other.subject.label}, compared with ${base.subject.label}:`]] : []),
        [other.workload.label, ...KEYS.map((key) => ratioCell(base, other, key))],
      ]),
    ),
  };
}

/** The rows of two subjects at each load that both have. */
function matchesOf(
  rows: readonly MeasuredRow[],
  { base, other }: SubjectPair,
): (readonly [MeasuredRow, MeasuredRow])[] {
  return rows.flatMap((row) => {
    const match = row.subject.id === other ? rowOf(rows, base, row.workload.id) : undefined;
    return match === undefined ? [] : [[match, row] as const];
  });
}

/** The conclusion of a report: a sentence for each pair, with the ratio at every load. */
export function summarizeComparison(
  rows: readonly MeasuredRow[],
  pairs: readonly SubjectPair[],
  key = 'perSecond',
  what = 'operations per second',
): string {
  const sentences = pairs.flatMap((pair) => {
    const matches = matchesOf(rows, pair).filter(
      ([base, other]) => medianRatio(base, other, key) !== null,
    );
    const ratios = matches.map(([base, other], at) => {
      const { label } = other.workload;
      // Names the operation only when it changes.
      const operation = `${matches[at - 1]?.[1].workload.label.replace(/, [\d,]+ in flight.*/u, '')}, `;
      const load = label.startsWith(operation) ? label.slice(operation.length) : label;
      return `${formatRatio(medianRatio(base, other, key) ?? 0)} (${load})`;
    });
    const [[base, other] = []] = matches;
    if (base === undefined || other === undefined) return [];
    return [
      `${other.subject.label}, compared with ${base.subject.label}: ${what} ${ratios.join(', ')}.`,
    ];
  });
  if (sentences.length > 0) return sentences.join(' ');
  const rates = rows.map(
    ({ subject, workload, figures }) =>
      `${formatFigure(figures['perSecond'])} (${subject.label}, ${workload.label})`,
  );
  return rates.length === 0
    ? 'Nothing was measured.'
    : `Operations per second: ${rates.join(', ')}.`;
}

/** Pairs the last subject with each of the others. */
export function pairWithLastSubject(rows: readonly MeasuredRow[]): SubjectPair[] {
  const ids = distinctSubjects(rows).map(({ id }) => id);
  const other = ids.at(-1) ?? '';
  return ids.slice(0, -1).map((base) => ({ base, other }));
}

/** Compares two operations on the same subject, with each number in flight. `text` introduces the ratios. */
export function compareOperations(
  rows: readonly MeasuredRow[],
  { base, other, text }: { base: string; other: string; text: string },
): string {
  const ratios = rows.flatMap((row) => {
    if (row.workload.operation !== other) return [];
    const plain = rows.find(
      (one) =>
        one.workload.operation === base &&
        one.subject.id === row.subject.id &&
        closedLoopInFlight(one) === closedLoopInFlight(row),
    );
    const ratio = medianRatio(plain, row, 'perSecond');
    return ratio === null
      ? []
      : [`${formatRatio(ratio)} (${row.subject.label}, ${closedLoopInFlight(row)} in flight)`];
  });
  return ratios.length === 0 ? '' : `${text}: operations per second ${ratios.join(', ')}. `;
}

/**
 * Returns the section that compares pairs of subjects, or none if there are no pairs. `more` is appended to its text.
 */
export function ratioSections(
  rows: readonly MeasuredRow[],
  pairs: readonly SubjectPair[],
  more = '',
): ReportSection[] {
  if (pairs.length === 0) return [];
  const text = `${describeRatioTable(rows)} ${more}`.trimEnd();
  return [{ title: 'One beside the other', text, table: ratioTable(rows, pairs) }];
}

/** Draws a group of bars for each load, with its own scale and one bar for each subject. */
export function groupedBarChart(rows: readonly MeasuredRow[], key: string, unit: string): string {
  const subjects = distinctSubjects(rows);
  return barChart({
    unit,
    ownScales: true,
    groups: distinctXValues(rows, closedLoopInFlight).map((inFlight) => ({
      name: `${formatTick(inFlight)} in flight`,
      bars: subjects.flatMap(({ id, label, color }) => {
        const row = rows.find(
          (one) => one.subject.id === id && closedLoopInFlight(one) === inFlight,
        );
        return row?.figures[key] === undefined ? [] : [makeChartBar(label, row, key, color)];
      }),
    })),
  });
}
