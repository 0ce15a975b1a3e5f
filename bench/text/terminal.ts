/** The output for a terminal: every table of the report, and a comparison on request. */
import { compareRuns, oddsApart } from '../figures/compare.ts';
import type { Mark } from '../figures/compare.ts';
import { figureKind } from '../figures/figures.ts';
import type { Figure } from '../figures/statistics.ts';
import { machineLine } from '../machine/machine.ts';
import type { Section } from '../reports/sections.ts';
import type { Result } from '../run/result.ts';
import {
  chanceText,
  formatFigure,
  formatNumber,
  formatRatio,
  formatSpread,
  paceText,
} from './format.ts';
import { formatTable, splitTable, WIDTH, wrapped } from './table.ts';

const MARKS: Readonly<Record<Mark, string>> = {
  better: 'better',
  worse: 'WORSE',
  other: 'moved',
  within: '',
};
/** The figures to compare for every row. The JSON has all others. */
const COMPARED = ['perSecond', 'p50Ms', 'p99Ms', 'cpuUs', 'writtenKib', 'syncs', 'rssMib'];

export function comparisonSection(earlier: Result, result: Result): Section {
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

function paragraph(text: string): string {
  return wrapped(text, WIDTH)
    .map((line) => `${line}\n`)
    .join('');
}

function shown({ title, text, table }: Section): string {
  if (table === undefined) return '';
  return `\n${paragraph(title)}${paragraph(text ?? '')}\n${splitTable(table).map(formatTable).join('\n')}`;
}

const within = (figure: Figure) =>
  formatSpread(figure) === '' ? '' : ` (${formatSpread(figure)})`;

function yardstickLine({ yardsticks }: Result): string {
  if (yardsticks === null) return '';
  const { syncsPerSecond, hashMibPerSecond } = yardsticks;
  return `the machine alone: ${formatNumber(syncsPerSecond.median)} fdatasync/s of 4 KiB appends${within(syncsPerSecond)}, SHA-256 ${formatNumber(hashMibPerSecond.median)} MiB/s${within(hashMibPerSecond)}`;
}

export function terminalText(
  { title, lead, sections }: { title: string; lead: string; sections: readonly Section[] },
  result: Result,
): string {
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
