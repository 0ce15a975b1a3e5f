/** Compares subjects at the same load. */
import { barChart } from '../html/bar-chart.ts';
import { areApart, oddsApart } from '../figures/compare.ts';
import { figureKind } from '../figures/figures.ts';
import type { MeasuredRow } from '../run/result.ts';
import { chanceText, formatFigure, formatRatio, formatTick } from '../text/format.ts';
import type { Table } from '../text/table.ts';
import { barOf, inFlightOf, subjectsOf, ticksOf } from './plots.ts';
import type { Section } from './sections.ts';

/** ids of subjects */
export interface Pair {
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

export function ratioOf(
  base: MeasuredRow | undefined,
  other: MeasuredRow | undefined,
  key: string,
): number | null {
  const [a, b] = [base?.figures[key], other?.figures[key]];
  return a === undefined || b === undefined || a.median === 0 ? null : b.median / a.median;
}

/**
 * Says how often rounds of these rows differ by chance.
 *
 * @param rows at least one
 */
export function chanceOf(rows: readonly MeasuredRow[]): string {
  const rounds = Math.min(...rows.map((row) => row.rounds.length));
  return chanceText(oddsApart(rounds, rounds));
}

/** Says how many puts one signature of a client may cover, because clients sign waiting puts together. */
export function bundleText(rows: readonly MeasuredRow[]): string {
  const shares = rows.map((row) => Math.ceil((inFlightOf(row) ?? 1) / row.workload.clients));
  const most = Math.max(...shares);
  return most === 1
    ? 'Every put in flight has its own client.'
    : `Up to ${most} puts in flight come from one client, and share its signature and the replies.`;
}

/**
 * The explanation of every table of ratios.
 *
 * @param rows at least one
 */
export function ratiosText(rows: readonly MeasuredRow[]): string {
  return `Medians of the first subject divided by those of the second, at the same load; ~ where their rounds overlap, so that the difference may be noise. ${chanceOf(rows)}`;
}

function ratioCell(base: MeasuredRow, other: MeasuredRow, key: string): string {
  const [a, b] = [base.figures[key], other.figures[key]];
  const ratio = ratioOf(base, other, key);
  if (a === undefined || b === undefined || ratio === null) return '–  ';
  return `${formatRatio(ratio)} ${areApart(a, b) ? ' ' : '~'}`;
}

export function ratioTable(rows: readonly MeasuredRow[], pairs: readonly Pair[]): Table {
  const columns = KEYS.map((key) => ({
    title: figureKind(key).title,
    meaning: figureKind(key).meaning,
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
  { base, other }: Pair,
): (readonly [MeasuredRow, MeasuredRow])[] {
  return rows.flatMap((row) => {
    const match = row.subject.id === other ? rowOf(rows, base, row.workload.id) : undefined;
    return match === undefined ? [] : [[match, row] as const];
  });
}

/** The conclusion of a report: a sentence for each pair, with the ratio at every load. */
export function comparisonText(
  rows: readonly MeasuredRow[],
  pairs: readonly Pair[],
  key = 'perSecond',
  what = 'operations per second',
): string {
  const sentences = pairs.flatMap((pair) => {
    const matches = matchesOf(rows, pair).filter(
      ([base, other]) => ratioOf(base, other, key) !== null,
    );
    const ratios = matches.map(([base, other], at) => {
      const { label } = other.workload;
      // Names the operation only when it changes.
      const operation = `${matches[at - 1]?.[1].workload.label.replace(/, [\d,]+ in flight.*/u, '')}, `;
      const load = label.startsWith(operation) ? label.slice(operation.length) : label;
      return `${formatRatio(ratioOf(base, other, key) ?? 0)} (${load})`;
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
export function pairsWithLast(rows: readonly MeasuredRow[]): Pair[] {
  const ids = subjectsOf(rows).map(({ id }) => id);
  const other = ids.at(-1) ?? '';
  return ids.slice(0, -1).map((base) => ({ base, other }));
}

/**
 * Compares two operations on the same subject, with each number in flight.
 *
 * @param operations `text`: what the ratio compares
 */
export function operationsText(
  rows: readonly MeasuredRow[],
  { base, other, text }: { base: string; other: string; text: string },
): string {
  const ratios = rows.flatMap((row) => {
    if (row.workload.operation !== other) return [];
    const plain = rows.find(
      (one) =>
        one.workload.operation === base &&
        one.subject.id === row.subject.id &&
        inFlightOf(one) === inFlightOf(row),
    );
    const ratio = ratioOf(plain, row, 'perSecond');
    return ratio === null
      ? []
      : [`${formatRatio(ratio)} (${row.subject.label}, ${inFlightOf(row)} in flight)`];
  });
  return ratios.length === 0 ? '' : `${text}: operations per second ${ratios.join(', ')}. `;
}

/**
 * Sections that compare pairs of subjects; none without pairs.
 *
 * @param more further text about them
 */
export function besideSections(
  rows: readonly MeasuredRow[],
  pairs: readonly Pair[],
  more = '',
): Section[] {
  if (pairs.length === 0) return [];
  const text = `${ratiosText(rows)} ${more}`.trimEnd();
  return [{ title: 'One beside the other', text, table: ratioTable(rows, pairs) }];
}

/** Bars for each load, one group with its own scale for each, and one bar for each subject. */
export function groupedBars(rows: readonly MeasuredRow[], key: string, unit: string): string {
  const subjects = subjectsOf(rows);
  return barChart({
    unit,
    ownScales: true,
    groups: ticksOf(rows, inFlightOf).map((inFlight) => ({
      name: `${formatTick(inFlight)} in flight`,
      bars: subjects.flatMap(({ id, label, color }) => {
        const row = rows.find((one) => one.subject.id === id && inFlightOf(one) === inFlight);
        return row?.figures[key] === undefined ? [] : [barOf(label, row, key, color)];
      }),
    })),
  });
}
