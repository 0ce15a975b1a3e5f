/** A self-contained page, without scripts or external resources. */
import type { Table } from '../text/table.ts';
import { STYLE } from './style.ts';
import { element } from './svg.ts';
import type { Content, Markup } from './svg.ts';

/** A table as in `text/table.ts`, whose cells may also contain elements. */
interface RichTable {
  columns: Table['columns'];
  /** a row of one cell is a gap if it is empty, and otherwise a heading */
  rows: readonly (readonly Content[])[];
}

export function htmlTable({ columns, rows }: RichTable): Markup {
  const kind = columns.map(({ left }) => (left === true ? 'left' : undefined));
  const head = columns.map(({ title, meaning }, at) =>
    element('th', { class: kind[at], title: meaning }, title),
  );
  const body = rows.map((row) => {
    if (row.length !== 1) {
      const cells = columns.map((_, at) => element('td', { class: kind[at] }, row[at] ?? ''));
      return element('tr', {}, cells);
    }
    const [cell = ''] = row;
    const name = cell === '' ? 'gap' : 'heading';
    return element('tr', { class: name }, element('td', { colspan: columns.length }, cell));
  });
  const table = element('table', {}, [
    element('thead', {}, element('tr', {}, head)),
    element('tbody', {}, body),
  ]);
  return element('div', { class: 'scroll' }, table);
}

/**
 * @param style CSS beside that of every page
 * @returns HTML
 */
export function htmlDocument(title: string, content: readonly Markup[], style = ''): string {
  const head = [
    { markup: '<meta charset="utf-8">' },
    { markup: '<meta name="viewport" content="width=device-width,initial-scale=1">' },
    element('title', {}, title),
    element('style', {}, { markup: STYLE + style }),
  ];
  const page = element('html', { lang: 'en' }, [
    element('head', {}, head),
    element('body', {}, element('main', {}, content)),
  ]);
  return `<!doctype html>\n${page.markup}\n`;
}
