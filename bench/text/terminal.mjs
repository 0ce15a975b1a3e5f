/** The output for a terminal: every table of the report, and a comparison on request. */
import { compareRuns, oddsApart } from '../figures/compare.mjs';
import { figureKind } from '../figures/figures.mjs';
import { machineLine } from '../machine/machine.mjs';
import {
  chanceText,
  formatFigure,
  formatNumber,
  formatRatio,
  formatSpread,
  paceText,
} from './format.mjs';
import { formatTable, splitTable, WIDTH, wrapped } from './table.mjs';

/** @typedef {import('../run/result.mjs').Result} Result */
/** @typedef {import('../reports/sections.mjs').Section} Section */

/** @type {Readonly<Record<import('../figures/compare.mjs').Mark, string>>} */
const MARKS = { better: 'better', worse: 'WORSE', other: 'moved', within: '' };
/** The figures to compare for every row. The JSON has all others. */
const COMPARED = ['perSecond', 'p50Ms', 'p99Ms', 'cpuUs', 'writtenKib', 'syncs', 'rssMib'];

/** @param {Result} earlier @param {Result} result @returns {Section} */
export function comparisonSection(earlier, result) {
  const all = compareRuns(earlier.rows, result.rows).filter(({ key }) => COMPARED.includes(key));
  const names = new Map(
    result.rows.map(({ id, subject, workload }) => [id, `${subject.label} · ${workload.label}`]),
  );
  const { machine } = earlier;
  return {
    title: 'Beside the earlier run',
    text: `Commit ${machine.commit} of ${machine.date.slice(0, 16).replace('T', ' ')} on ${machine.cpu}. Ratios are marked if the rounds of the two runs do not overlap. ${chanceText(oddsApart(earlier.pace.rounds, result.pace.rounds))}`,
    table: {
      columns: [
        { title: 'figure', left: true },
        { title: 'before' },
        { title: 'min–max' },
        { title: 'now' },
        { title: 'min–max' },
        { title: 'ratio' },
        { title: '', left: true },
      ],
      rows: all.flatMap(({ id, key, before, now, ratio, mark }, at) => [
        ...(all[at - 1]?.id === id ? [] : [[names.get(id) ?? id]]),
        [
          figureKind(key).title,
          formatFigure(before),
          formatSpread(before),
          formatFigure(now),
          formatSpread(now),
          ratio === null ? '–' : formatRatio(ratio),
          MARKS[mark],
        ],
      ]),
    },
  };
}

/** @param {string} text */
function paragraph(text) {
  return wrapped(text, WIDTH)
    .map((line) => `${line}\n`)
    .join('');
}

/** @param {Section} section */
function shown({ title, text, table }) {
  if (table === undefined) return '';
  return `\n${paragraph(title)}${paragraph(text ?? '')}\n${splitTable(table).map(formatTable).join('\n')}`;
}

/** @param {import('../figures/statistics.mjs').Figure} figure */
const within = (figure) => (formatSpread(figure) === '' ? '' : ` (${formatSpread(figure)})`);

/** @param {Result} result */
function yardstickLine({ yardsticks }) {
  if (yardsticks === null) return '';
  const { syncsPerSecond, hashMibPerSecond } = yardsticks;
  return `the machine alone: ${formatNumber(syncsPerSecond.median)} fdatasync/s of 4 KiB appends${within(syncsPerSecond)}, SHA-256 ${formatNumber(hashMibPerSecond.median)} MiB/s${within(hashMibPerSecond)}`;
}

/** @param {{ title: string, lead: string, sections: readonly Section[] }} report @param {Result} result @returns {string} */
export function terminalText({ title, lead, sections }, result) {
  const { machine, loadAtEnd, notes, failures, pace } = result;
  const how = `${paceText(pace)}, after ${pace.warmUpSeconds} s to warm up`;
  const circumstances = [
    machineLine(machine, loadAtEnd),
    result.rows.length === 0 ? '' : how,
    yardstickLine(result),
    ...notes.map((note) => `note: ${note}`),
    ...failures.map(
      ({ where, round, message }) => `FAILED in round ${round}: ${where}: ${message}`,
    ),
  ];
  return [
    paragraph(title),
    paragraph(lead),
    '\n',
    ...circumstances.map(paragraph),
    ...sections.map(shown),
  ].join('');
}
