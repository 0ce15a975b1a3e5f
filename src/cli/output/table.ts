/** Formats text tables with a header row. Each column is as wide as its widest cell. */
import { maxOf, minOf } from '../../base/collections.ts';
import { joinLines } from './text.ts';
import { visibleLength, type TextStyler } from './style.ts';

export interface TableColumn {
  readonly title: string;
  readonly align: 'left' | 'right';
  /**
   * The order in which columns are dropped if the table is too wide, the lowest first. A column with Infinity is never
   * dropped.
   */
  readonly leftOut: number;
}

export function leftAlignedColumn(title: string, leftOut: number = Infinity): TableColumn {
  return { title, align: 'left', leftOut };
}

export function rightAlignedColumn(title: string, leftOut: number = Infinity): TableColumn {
  return { title, align: 'right', leftOut };
}

export type ColumnWithFormatter<T> = readonly [TableColumn, (item: T, style: TextStyler) => string];

export function formatItemTable<T>(
  columns: readonly ColumnWithFormatter<T>[],
  items: readonly T[],
  style: TextStyler,
  widthMax?: number,
): string {
  const rows = items.map((item) => columns.map(([, cellOf]) => cellOf(item, style)));
  const shown = columns.map(([column]) => column);
  return formatTable(shown, rows, style, widthMax);
}

const GAP = '  ';

/** Returns the table's lines, each with a newline and without trailing spaces. */
export function formatTable(
  columns: readonly TableColumn[],
  rows: readonly (readonly string[])[],
  style: TextStyler,
  widthMax: number = Infinity,
): string {
  let shown = columns.map((column, at) => {
    const cells = [column.title, ...rows.map((row) => row[at] ?? '')];
    return { ...column, cells, width: maxOf(cells.map(visibleLength)) };
  });
  const width = (): number =>
    shown.reduce((sum, column) => sum + column.width + GAP.length, -GAP.length);
  for (;;) {
    const next = minOf(shown.map(({ leftOut }) => leftOut));
    if (next === Infinity || width() <= widthMax) break;
    shown = shown.filter(({ leftOut }) => leftOut !== next);
  }
  const texts = Array.from({ length: rows.length + 1 }, (_, row) =>
    shown
      .map(({ cells, width: columnWidth, align }) => {
        const cell = cells[row] ?? '';
        const space = ' '.repeat(columnWidth - visibleLength(cell));
        return align === 'right' ? space + cell : cell + space;
      })
      .join(GAP)
      .trimEnd(),
  );
  return joinLines([style('bold', texts[0] ?? ''), ...texts.slice(1)]);
}
