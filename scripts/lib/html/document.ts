/** A self-contained page, without scripts or external resources. */
import type { TextTable } from '../text/table.ts';
import { PAGE_CSS } from './style.ts';
import { element, type Markup, type MarkupContent } from './svg.ts';

/** A table as in `text/table.ts`, whose cells may also contain elements. */
interface RichTable {
  columns: TextTable['columns'];
  /** A row with a single cell is a heading, or a gap if that cell is empty. */
  rows: readonly (readonly MarkupContent[])[];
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

/** `style` is added to the CSS that all pages share. */
export function htmlDocument(title: string, content: readonly Markup[], style = ''): string {
  const head = [
    { markup: '<meta charset="utf-8">' },
    { markup: '<meta name="viewport" content="width=device-width,initial-scale=1">' },
    element('title', {}, title),
    element('style', {}, { markup: PAGE_CSS + style }),
  ];
  const page = element('html', { lang: 'en' }, [
    element('head', {}, head),
    element('body', {}, element('main', {}, content)),
  ]);
  return `<!doctype html>\n${page.markup}\n`;
}
