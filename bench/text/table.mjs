/** Tables as data: the terminal and the page print the same ones. */

/**
 * @typedef {object} Table
 * @property {readonly { title: string, meaning?: string, left?: boolean }[]} columns numbers stand right
 * @property {readonly (readonly string[])[]} rows a row of one cell is a gap if it is empty, and otherwise a heading
 */

/** @template T @typedef {Table['columns'][number] & { of: (item: T) => string }} ColumnOf what it tells of an item */

/**
 * A table with a line for each item.
 *
 * @template T
 * @param {readonly ColumnOf<T>[]} columns
 * @param {readonly T[]} items
 * @returns {Table}
 */
export function tableOf(columns, items) {
  return { columns, rows: items.map((item) => columns.map(({ of }) => of(item))) };
}

/** The columns of a terminal that a report uses. The tables of a page fit in the same way. */
export const WIDTH = 100;
const GAP = 2;

/** @param {Table} table */
function widthsOf({ columns, rows }) {
  const full = rows.filter((row) => row.length > 1);
  return columns.map(({ title }, at) =>
    Math.max(title.length, ...full.map((row) => row[at]?.length ?? 0)),
  );
}

/**
 * Splits a table that is too wide into several. Each repeats the first column, which names the rows.
 *
 * @param {Table} table @returns {Table[]}
 */
export function splitTable(table, width = WIDTH) {
  const [names = 0, ...others] = widthsOf(table);
  /** @type {number[][]} */
  const parts = [];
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

/** Lines of at most `width` characters, broken between words. @param {string} text @param {number} width */
export function wrapped(text, width) {
  /** @type {string[]} */
  const lines = [];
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

/** @param {Table} table @returns {string} with a line's end */
export function formatTable(table) {
  const { columns, rows } = table;
  const widths = widthsOf(table);
  /** @param {readonly string[]} cells */
  const line = (cells) =>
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
