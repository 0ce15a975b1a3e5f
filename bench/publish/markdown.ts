/** What the generated blocks of all parts share. */
import { formatRatio } from '../../scripts/lib/text/format.ts';
import type { TextTable } from '../../scripts/lib/text/table.ts';
import type { Workload } from '../contract.ts';
import { rowRatio, subjectMatches, type SubjectPair } from '../reports/ratios.ts';
import type { MeasuredRow } from '../run/result.ts';

export function markdownTable({ columns, rows }: TextTable): string {
  const lines = [
    columns.map(({ title }) => title),
    columns.map(({ left }) => (left === true ? '---' : '--:')),
    ...rows,
  ];
  return lines.map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

export function ratioAt(
  rows: readonly MeasuredRow[],
  { id }: Workload,
  pair: SubjectPair,
  key: string,
): string {
  const match = subjectMatches(rows, pair).find(([base]) => base.workload.id === id);
  return formatRatio(match === undefined ? null : rowRatio(match, key));
}
