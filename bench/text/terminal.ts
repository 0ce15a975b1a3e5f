/** The output for a terminal: every table of the report, and a comparison on request. */
import { compareRuns, falsePositiveOdds } from '../figures/compare.ts';
import type { ChangeVerdict } from '../figures/compare.ts';
import { findFigureKind } from '../figures/figures.ts';
import type { MedianAndRange } from '../figures/statistics.ts';
import { formatHostInfo } from '../machine/machine.ts';
import type { ReportSection } from '../reports/sections.ts';
import type { BenchResult } from '../run/result.ts';
import {
  describeFalsePositiveOdds,
  describeTiming,
  formatFigure,
  formatNumber,
  formatRange,
  formatRatio,
} from './format.ts';
import { formatTable, splitTable, TERMINAL_WIDTH, wrapText } from './table.ts';

const MARKS: Readonly<Record<ChangeVerdict, string>> = {
  better: 'better',
  worse: 'WORSE',
  other: 'moved',
  within: '',
};
/** The figures to compare for every row. The JSON has all others. */
const COMPARED = ['perSecond', 'p50Ms', 'p99Ms', 'cpuUs', 'writtenKib', 'syncs', 'rssMib'];

export function earlierRunSection(earlier: BenchResult, result: BenchResult): ReportSection {
  const all = compareRuns(earlier.rows, result.rows).filter(({ key }) => COMPARED.includes(key));
  const names = new Map(
    result.rows.map(({ id, subject, workload }) => [id, `${subject.label} · ${workload.label}`]),
  );
  const { machine } = earlier;
  return {
    title: 'Beside the earlier run',
    text: `Commit ${machine.commit} of ${machine.date.slice(0, 16).replace('T', ' ')} on ${machine.cpu}. Ratios are marked if the rounds of the two runs do not overlap. ${describeFalsePositiveOdds(falsePositiveOdds(earlier.pace.rounds, result.pace.rounds))}`,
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
          findFigureKind(key).title,
          formatFigure(before),
          formatRange(before),
          formatFigure(now),
          formatRange(now),
          ratio === null ? '–' : formatRatio(ratio),
          MARKS[mark],
        ],
      ]),
    },
  };
}

function paragraph(text: string): string {
  return wrapText(text, TERMINAL_WIDTH)
    .map((line) => `${line}\n`)
    .join('');
}

function formatSection({ title, text, table }: ReportSection): string {
  if (table === undefined) return '';
  return `\n${paragraph(title)}${paragraph(text ?? '')}\n${splitTable(table).map(formatTable).join('\n')}`;
}

const rangeSuffix = (figure: MedianAndRange) =>
  formatRange(figure) === '' ? '' : ` (${formatRange(figure)})`;

function formatBaseline({ yardsticks }: BenchResult): string {
  if (yardsticks === null) return '';
  const { syncsPerSecond, hashMibPerSecond } = yardsticks;
  return `the machine alone: ${formatNumber(syncsPerSecond.median)} fdatasync/s of 4 KiB appends${rangeSuffix(syncsPerSecond)}, SHA-256 ${formatNumber(hashMibPerSecond.median)} MiB/s${rangeSuffix(hashMibPerSecond)}`;
}

export function formatTerminalReport(
  { title, lead, sections }: { title: string; lead: string; sections: readonly ReportSection[] },
  result: BenchResult,
): string {
  const { machine, loadAtEnd, notes, failures, pace } = result;
  const how = `${describeTiming(pace)}, after ${pace.warmUpSeconds} s to warm up`;
  const circumstances = [
    formatHostInfo(machine, loadAtEnd),
    result.rows.length === 0 ? '' : how,
    formatBaseline(result),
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
    ...sections.map(formatSection),
  ].join('');
}
