/** A report of the benchmark as a page. */
import { FIGURE_KINDS } from '../figures/figures.ts';
import type { ReportSection } from '../reports/sections.ts';
import { describeConditions, describeWarnings, type ReportView } from '../reports/view.ts';
import type { BenchResult } from '../run/result.ts';
import { splitTable } from '../../scripts/lib/text/table.ts';
import { htmlDocument, htmlTable } from '../../scripts/lib/html/document.ts';
import { element } from '../../scripts/lib/html/svg.ts';

function htmlSection({ title, text, plot, table, shownBy }: ReportSection) {
  const parts = [
    ...(text === undefined ? [] : [element('p', {}, text)]),
    ...(plot === undefined ? [] : [{ markup: plot() }]),
  ];
  if (table === undefined) return element('section', {}, [element('h2', {}, title), ...parts]);
  const tables = splitTable(table).map(htmlTable);
  const figures =
    shownBy === 'processes'
      ? [element('details', {}, [element('summary', {}, 'figures'), ...tables])]
      : tables;
  return element('section', {}, [element('h2', {}, title), ...parts, ...figures]);
}

function glossary() {
  const terms = FIGURE_KINDS.flatMap(({ title, meaning }) => [
    element('dt', {}, title),
    element('dd', {}, meaning),
  ]);
  return element('section', {}, [
    element('h2', {}, 'What the columns mean'),
    element('dl', {}, terms),
  ]);
}

export function renderReportPage(
  { title, lead, sections }: ReportView,
  result: BenchResult,
): string {
  const ranges =
    result.rows.length === 0 ? [] : ['Bands and whiskers show the lowest and the highest round.'];
  return htmlDocument(title, [
    element('h1', {}, title),
    element('p', { class: 'lead' }, lead),
    ...[...describeConditions(result), ...ranges].map((text) =>
      element('p', { class: 'machine' }, text),
    ),
    ...describeWarnings(result).map((text) => element('p', { class: 'note' }, text)),
    ...sections.map(htmlSection),
    ...(result.rows.length === 0 ? [] : [glossary()]),
    element('footer', {}, `npm run bench -- ${result.report}`),
  ]);
}
