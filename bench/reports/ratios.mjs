/** Compares subjects at the same load. */
import { barChart } from '../html/bar-chart.mjs';
import { areApart, oddsApart } from '../figures/compare.mjs';
import { figureKind } from '../figures/figures.mjs';
import { chanceText, formatFigure, formatRatio, formatTick } from '../text/format.mjs';
import { barOf, inFlightOf, subjectsOf, ticksOf } from './plots.mjs';

/** @typedef {import('../run/result.mjs').MeasuredRow} MeasuredRow */
/** @typedef {import('../text/table.mjs').Table} Table */
/** @typedef {{ base: string, other: string }} Pair ids of subjects */

const KEYS = ['perSecond', 'p50Ms', 'p99Ms', 'cpuUs', 'writtenKib', 'syncs'];

/** @param {readonly MeasuredRow[]} rows @param {string} subject @param {string} workload */
function rowOf(rows, subject, workload) {
  return rows.find((row) => row.subject.id === subject && row.workload.id === workload);
}

/** @param {MeasuredRow | undefined} base @param {MeasuredRow | undefined} other @param {string} key @returns {number | null} */
export function ratioOf(base, other, key) {
  const [a, b] = [base?.figures[key], other?.figures[key]];
  return a === undefined || b === undefined || a.median === 0 ? null : b.median / a.median;
}

/** Says how often rounds of these rows differ by chance. @param {readonly MeasuredRow[]} rows at least one */
export function chanceOf(rows) {
  const rounds = Math.min(...rows.map((row) => row.rounds.length));
  return chanceText(oddsApart(rounds, rounds));
}

/**
 * Says how many puts one signature of a client may cover, because clients sign waiting puts together.
 *
 * @param {readonly MeasuredRow[]} rows
 */
export function bundleText(rows) {
  const shares = rows.map((row) => Math.ceil((inFlightOf(row) ?? 1) / row.workload.clients));
  const most = Math.max(...shares);
  return most === 1
    ? 'Every put in flight has its own client.'
    : `Up to ${most} puts in flight come from one client, and share its signature and the replies.`;
}

/** The explanation of every table of ratios. @param {readonly MeasuredRow[]} rows at least one */
export function ratiosText(rows) {
  return `Medians of the first subject divided by those of the second, at the same load; ~ where their rounds overlap, so that the difference may be noise. ${chanceOf(rows)}`;
}

/** @param {MeasuredRow} base @param {MeasuredRow} other @param {string} key */
function ratioCell(base, other, key) {
  const [a, b] = [base.figures[key], other.figures[key]];
  const ratio = ratioOf(base, other, key);
  if (a === undefined || b === undefined || ratio === null) return '–  ';
  return `${formatRatio(ratio)} ${areApart(a, b) ? ' ' : '~'}`;
}

/** @param {readonly MeasuredRow[]} rows @param {readonly Pair[]} pairs @returns {Table} */
export function ratioTable(rows, pairs) {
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

/**
 * The rows of two subjects at each load that both have.
 *
 * @param {readonly MeasuredRow[]} rows @param {Pair} pair @returns {(readonly [MeasuredRow, MeasuredRow])[]}
 */
function matchesOf(rows, { base, other }) {
  return rows.flatMap((row) => {
    const match = row.subject.id === other ? rowOf(rows, base, row.workload.id) : undefined;
    return match === undefined ? [] : [/** @type {const} */ ([match, row])];
  });
}

/**
 * The conclusion of a report: a sentence for each pair, with the ratio at every load.
 *
 * @param {readonly MeasuredRow[]} rows @param {readonly Pair[]} pairs
 */
export function comparisonText(rows, pairs, key = 'perSecond', what = 'operations per second') {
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

/**
 * Pairs the last subject with each of the others.
 *
 * @param {readonly MeasuredRow[]} rows @returns {Pair[]}
 */
export function pairsWithLast(rows) {
  const ids = subjectsOf(rows).map(({ id }) => id);
  const other = ids.at(-1) ?? '';
  return ids.slice(0, -1).map((base) => ({ base, other }));
}

/**
 * Compares two operations on the same subject, with each number in flight.
 *
 * @param {readonly MeasuredRow[]} rows
 * @param {{ base: string, other: string, text: string }} operations `text`: what the ratio compares
 */
export function operationsText(rows, { base, other, text }) {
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
 * @param {readonly MeasuredRow[]} rows
 * @param {readonly Pair[]} pairs
 * @param {string} [more] further text about them
 * @returns {import('./sections.mjs').Section[]}
 */
export function besideSections(rows, pairs, more = '') {
  if (pairs.length === 0) return [];
  const text = `${ratiosText(rows)} ${more}`.trimEnd();
  return [{ title: 'One beside the other', text, table: ratioTable(rows, pairs) }];
}

/**
 * Bars for each load, one group with its own scale for each, and one bar for each subject.
 *
 * @param {readonly MeasuredRow[]} rows @param {string} key @param {string} unit
 */
export function groupedBars(rows, key, unit) {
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
