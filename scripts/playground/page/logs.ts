/**
 * The logs of all nodes as chains of entries. Entries at the same index have different colours if their hashes or
 * contents differ.
 */
import { htmlElement } from '../../../src/monitoring/dashboard/elements.ts';
import type { ClusterRecording } from '../run/record.ts';
import {
  findDivergedIndexes,
  type LogEntryView,
  type NodeView,
  type ClusterDiagramState,
} from '../run/scene.ts';

const COLUMN_WIDTH_PX = 62;
const COLUMNS_MIN = 4;
/**
 * How many colours are available for the conflicting entries at one index. Any further entries share the last colour.
 */
const VERSIONS = 3;

export class LogTable {
  readonly element: HTMLElement = htmlElement('div', { class: 'logs' });
  #scene: ClusterDiagramState | null = null;
  #record: ClusterRecording | null = null;
  #width = 0;
  /** For each index, the contents of the different entries seen there, in order of first appearance. */
  readonly #versions = new Map<number, string[]>();

  /** A new `record` means a new run, so the known versions of entries are cleared. */
  draw(scene: ClusterDiagramState, record: ClusterRecording): void {
    if (record !== this.#record) this.#versions.clear();
    this.#record = record;
    const { clientWidth } = this.element;
    if (scene === this.#scene && clientWidth === this.#width) return;
    this.#scene = scene;
    this.#width = clientWidth;
    const last = Math.max(1, ...scene.nodes.map(({ log }) => log.at(-1)?.index ?? 0));
    const columns = Math.max(COLUMNS_MIN, Math.floor((clientWidth - 34) / COLUMN_WIDTH_PX));
    const first = Math.max(1, last - columns + 1);
    const indexes = Array.from({ length: columns }, (_, i) => first + i);
    const splits = findDivergedIndexes(scene);
    const heads = indexes.map((index) =>
      splits.includes(index)
        ? htmlElement('th', { scope: 'col', class: 'split' }, `${index} split`)
        : htmlElement('th', { scope: 'col' }, `${index}`),
    );
    this.element.replaceChildren(
      htmlElement(
        'table',
        {},
        htmlElement(
          'caption',
          { class: 'unseen' },
          'Logs: one row for each node, one column for each entry',
        ),
        htmlElement('thead', {}, htmlElement('tr', {}, htmlElement('td', {}), ...heads)),
        htmlElement('tbody', {}, ...scene.nodes.map((node) => this.#row(node, indexes, scene))),
      ),
    );
  }

  #row(
    { id, log, isLying, isUp }: NodeView,
    indexes: readonly number[],
    { nodes }: ClusterDiagramState,
  ): HTMLElement {
    const cells = indexes.map((index) => {
      const block = log.find((each) => each.index === index);
      if (block === undefined) return htmlElement('td', {});
      const areEqual = nodes.every((node) => {
        const other = node.log.find((each) => each.index === index);
        return other === undefined || other.content === block.content;
      });
      return this.#cell(block, areEqual);
    });
    const state = [isLying ? 'lying' : '', isUp ? '' : 'down'].join(' ').trim();
    return htmlElement('tr', { class: state }, htmlElement('th', { scope: 'row' }, id), ...cells);
  }

  /** Builds the table cell of an entry. `areEqual` is true if no node has a different entry at this index. */
  #cell({ index, text, name, content, phase }: LogEntryView, areEqual: boolean): HTMLElement {
    const versions = this.#versions.get(index) ?? [];
    if (!versions.includes(content)) versions.push(content);
    this.#versions.set(index, versions);
    const version = areEqual ? 0 : Math.min(versions.indexOf(content), VERSIONS - 1);
    const title = `${text}, ${name}: ${phase}`;
    return htmlElement(
      'td',
      {},
      htmlElement(
        'span',
        { class: `block ${phase} version${version}`, title },
        htmlElement('b', {}, text),
        htmlElement('small', {}, name),
        htmlElement('span', { class: 'unseen' }, phase),
      ),
    );
  }
}
