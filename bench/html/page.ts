/** A report of the benchmark as a page. */
import { FIGURE_KINDS } from '../figures/figures.ts';
import { formatHostInfo } from '../machine/machine.ts';
import type { ReportSection } from '../reports/sections.ts';
import type { BenchResult } from '../run/result.ts';
import { describeTiming } from '../text/format.ts';
import { splitTable } from '../text/table.ts';
import { htmlDocument, htmlTable } from './document.ts';
import { element } from './svg.ts';

function htmlSection({ title, text, plot, table, folded = false }: ReportSection) {
  const parts = [
    ...(text === undefined ? [] : [element('p', {}, text)]),
    ...(plot === undefined ? [] : [{ markup: plot() }]),
  ];
  if (table === undefined) return element('section', {}, [element('h2', {}, title), ...parts]);
  const tables = splitTable(table).map(htmlTable);
  const figures = folded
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
  { title, lead, sections }: { title: string; lead: string; sections: readonly ReportSection[] },
  result: BenchResult,
): string {
  const { pace, notes, machine, loadAtEnd } = result;
  const how = `Figures are ${describeTiming(pace)}; bands and whiskers show the lowest and the highest round. All processes share one machine; only ratios carry over to other machines.`;
  return htmlDocument(title, [
    element('h1', {}, title),
    element('p', { class: 'lead' }, lead),
    element('p', { class: 'machine' }, formatHostInfo(machine, loadAtEnd)),
    element('p', { class: 'machine' }, how),
    ...notes.map((note) => element('p', { class: 'note' }, note)),
    ...sections.map(htmlSection),
    ...(result.rows.length === 0 ? [] : [glossary()]),
    element('footer', {}, `npm run bench -- ${result.report}`),
  ]);
}
