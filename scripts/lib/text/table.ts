/** Tables as data: the terminal and the page print the same ones. */

export interface TextTable {
  /** Cells are right-aligned unless `left` is set. */
  columns: readonly { title: string; meaning?: string; left?: boolean }[];
  /** A row with a single cell is a heading, or a gap if that cell is empty. */
  rows: readonly (readonly string[])[];
}

/** A column with the function that computes its cell for an item. */
export type TableColumn<T> = TextTable['columns'][number] & { of: (item: T) => string };

/** A table with a line for each item. */
export function makeTable<T>(columns: readonly TableColumn<T>[], items: readonly T[]): TextTable {
  return { columns, rows: items.map((item) => columns.map(({ of }) => of(item))) };
}

/** The width of a report, in characters. The page splits its tables at the same width. */
export const TERMINAL_WIDTH = 100;
const GAP = 2;

function widthsOf({ columns, rows }: TextTable): number[] {
  const full = rows.filter((row) => row.length > 1);
  return columns.map(({ title }, at) =>
    Math.max(title.length, ...full.map((row) => row[at]?.length ?? 0)),
  );
}

/** Splits a table that is too wide into several. Each repeats the first column, which names the rows. */
export function splitTable(table: TextTable, width = TERMINAL_WIDTH): TextTable[] {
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
export function wrapText(text: string, width: number): string[] {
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

/** The result ends with a newline. */
export function formatTable(table: TextTable): string {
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
