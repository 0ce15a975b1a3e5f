/** Tables as data: the terminal and the page print the same ones. */

export interface Table {
  /** numbers stand right */
  columns: readonly { title: string; meaning?: string; left?: boolean }[];
  /** a row of one cell is a gap if it is empty, and otherwise a heading */
  rows: readonly (readonly string[])[];
}

/** what it tells of an item */
export type ColumnOf<T> = Table['columns'][number] & { of: (item: T) => string };

/** A table with a line for each item. */
export function tableOf<T>(columns: readonly ColumnOf<T>[], items: readonly T[]): Table {
  return { columns, rows: items.map((item) => columns.map(({ of }) => of(item))) };
}

/** The columns of a terminal that a report uses. The tables of a page fit in the same way. */
export const WIDTH = 100;
const GAP = 2;

function widthsOf({ columns, rows }: Table): number[] {
  const full = rows.filter((row) => row.length > 1);
  return columns.map(({ title }, at) =>
    Math.max(title.length, ...full.map((row) => row[at]?.length ?? 0)),
  );
}

/** Splits a table that is too wide into several. Each repeats the first column, which names the rows. */
export function splitTable(table: Table, width = WIDTH): Table[] {
  const [names = 0, ...others] = widthsOf(table);
  const parts: number[][] = [];
  let used = Infinity;
  for (const [at, own] of others.entries()) {
    if (used + GAP + own > width) {
      parts.push([0]);
      used = names;
    }
    parts.at(-1)?.push(at + 1);
    used += GAP + own;
  }
  return parts.map((part) => ({
    columns: table.columns.filter((_, at) => part.includes(at)),
    rows: table.rows.map((row) => row.filter((_, at) => part.includes(at))),
  }));
}

/** Lines of at most `width` characters, broken between words. */
export function wrapped(text: string, width: number): string[] {
  const lines: string[] = [];
  let line = '';
  // A ratio stays on one line with its sign.
  for (const word of text.split(/(?<!×)\s+/u)) {
    if (line !== '' && line.length + 1 + word.length > width) {
      lines.push(line);
      line = word;
    } else line = line === '' ? word : `${line} ${word}`;
  }
  return line === '' ? lines : [...lines, line];
}

/** @returns with a line's end */
export function formatTable(table: Table): string {
  const { columns, rows } = table;
  const widths = widthsOf(table);
  const line = (cells: readonly string[]) =>
    cells
      .map((cell, at) => {
        const width = widths[at] ?? 0;
        return columns[at]?.left === true ? cell.padEnd(width) : cell.padStart(width);
      })
      .join(' '.repeat(GAP))
      .trimEnd();
  const lines = [line(columns.map(({ title }) => title)), ...rows.map(line)];
  return `${lines.join('\n')}\n`;
}
