/** The output for a terminal: the conclusion, the tables, and the conditions of the run. */
import type { BenchOptions } from '../arguments.ts';
import type { MedianAndRange } from '../../scripts/lib/figures/statistics.ts';
import type { ReportSection } from '../reports/sections.ts';
import { describeConditions, describeWarnings, type ReportView } from '../reports/view.ts';
import type { BenchResult } from '../run/result.ts';
import { formatNumber, formatRange } from '../../scripts/lib/text/format.ts';
import { formatTable, splitTable, TERMINAL_WIDTH, wrapText } from '../../scripts/lib/text/table.ts';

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
  return `The machine alone: ${formatNumber(syncsPerSecond.median)} fdatasync/s of 4 KiB appends${rangeSuffix(syncsPerSecond)}, SHA-256 ${formatNumber(hashMibPerSecond.median)} MiB/s${rangeSuffix(hashMibPerSecond)}`;
}

export function formatTerminalReport(
  { title, lead, sections }: ReportView,
  result: BenchResult,
  { verbose, processes }: Pick<BenchOptions, 'verbose' | 'processes'>,
): string {
  const isShown = ({ shownBy }: ReportSection) =>
    shownBy === undefined || { verbose, processes }[shownBy];
  const hasMore = sections.some((section) => section.shownBy === 'verbose' && !isShown(section));
  const conditions = [
    ...describeConditions(result),
    verbose ? formatBaseline(result) : '',
    hasMore ? '--verbose shows all figures.' : '',
  ];
  return [
    paragraph(`${title}. ${lead}`),
    ...describeWarnings(result).map(paragraph),
    ...sections.filter(isShown).map(formatSection),
    '\n',
    ...conditions.map(paragraph),
  ].join('');
}
