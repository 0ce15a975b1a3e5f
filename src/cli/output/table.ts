/** Formats text tables with a header row. Each column is as wide as its widest cell. */
import { lines } from './text.ts';
import { visibleLength } from './style.ts';
import type { Style } from './style.ts';

export interface Column {
  readonly title: string;
  readonly align: 'left' | 'right';
  /** If the table is too wide, the columns with the lowest numbers are dropped first. Infinity means never. */
  readonly leftOut: number;
}

export function left(title: string, leftOut: number = Infinity): Column {
  return { title, align: 'left', leftOut };
}

export function right(title: string, leftOut: number = Infinity): Column {
  return { title, align: 'right', leftOut };
}

/** A column, and the function that returns its text for an item. */
export type ColumnOf<T> = readonly [Column, (thing: T, style: Style) => string];

export function tableOf<T>(
  columns: readonly ColumnOf<T>[],
  things: readonly T[],
  style: Style,
  widthMax?: number,
): string {
  const rows = things.map((thing) => columns.map(([, cellOf]) => cellOf(thing, style)));
  const shown = columns.map(([column]) => column);
  return formatTable(shown, rows, style, widthMax);
}

const GAP = '  ';

/** Returns the table's lines, each with a newline and without trailing spaces. */
export function formatTable(
  columns: readonly Column[],
  rows: readonly (readonly string[])[],
  style: Style,
  widthMax: number = Infinity,
): string {
  let shown = columns.map((column, at) => {
    const cells = [column.title, ...rows.map((row) => row[at] ?? '')];
    return { ...column, cells, width: Math.max(...cells.map(visibleLength)) };
  });
  const width = (): number =>
    shown.reduce((sum, column) => sum + column.width + GAP.length, -GAP.length);
  for (;;) {
    const next = Math.min(...shown.map(({ leftOut }) => leftOut));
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
  return lines([style('bold', texts[0] ?? ''), ...texts.slice(1)]);
}
