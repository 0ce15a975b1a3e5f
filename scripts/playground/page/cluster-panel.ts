/** A cluster on the page: its verdict, its picture, its logs, and what its traitors do. */
import { htmlElement } from '../../../src/monitoring/dashboard/elements.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import type { RuleViolation } from '../run/violation-detector.ts';
import { findLeaderView } from '../run/scene.ts';
import { clusterVerdictAt, type ClusterVerdict } from '../run/verdict.ts';
import { LogTable } from './logs.ts';
import {
  ClusterDiagram,
  type DiagramViewState,
  type ClusterDiagramDeps,
} from './cluster-diagram.ts';
import type { RecordedCluster } from './playback-run.ts';

export const PROTOCOL_TITLES: Readonly<Record<ProtocolName, string>> = {
  raft: 'Plain Raft',
  tangaroa: 'Tangaroa',
};

export class ClusterPanel {
  readonly element: HTMLElement;
  readonly #ring: ClusterDiagram;
  readonly #logs: LogTable = new LogTable();
  readonly #state: HTMLElement = htmlElement('p', { class: 'state' });
  readonly #verdict: HTMLElement = htmlElement('p', { class: 'verdict', role: 'status' });
  readonly #traitors: HTMLElement = htmlElement('ul', {
    class: 'traitors',
    'aria-label': 'What traitors do',
  });

  constructor(protocol: ProtocolName, deps: ClusterDiagramDeps) {
    this.#ring = new ClusterDiagram(`The nodes of ${PROTOCOL_TITLES[protocol]}`, deps);
    this.element = htmlElement(
      'article',
      { class: 'cluster', 'data-protocol': protocol },
      htmlElement('header', {}, htmlElement('h2', {}, PROTOCOL_TITLES[protocol]), this.#state),
      this.#verdict,
      this.#ring.element,
      this.#logs.element,
      this.#traitors,
    );
  }

  draw({ protocol, recorder }: RecordedCluster, viewState: DiagramViewState): void {
    const { record } = recorder;
    const scene = record.sceneAt(viewState.ms);
    this.#ring.draw(recorder, viewState);
    this.#logs.draw(scene, record);
    const verdict = clusterVerdictAt(record, protocol, viewState.ms);
    this.#drawVerdict(verdict);
    this.#drawTraitors([
      ...scene.nodes
        .filter(({ hasLied }) => hasLied)
        .map(({ id, isLying, attacks }) =>
          isLying ? `${id} lies: ${attacks.join(', ')}` : `${id} lied earlier`,
        ),
      ...record.violationsAt(viewState.ms).map(describeViolation),
    ]);
    const leader = findLeaderView(scene);
    const lack = verdict.hasLeader ? '' : ', without a quorum';
    const text = leader === null ? 'Nobody leads' : `${leader.id} leads term ${leader.term}${lack}`;
    if (this.#state.textContent !== text) this.#state.textContent = text;
  }

  #drawVerdict({ isBroken, hasLeader, headline, sentences }: ClusterVerdict): void {
    const [title, text] = [`${headline}.`, ` ${sentences.join(' ')}`];
    if (this.#verdict.textContent === title + text) return;
    this.#verdict.classList.toggle('broken', isBroken);
    this.#verdict.classList.toggle('waiting', !isBroken && !hasLeader);
    this.#verdict.replaceChildren(htmlElement('b', {}, title), text);
  }

  #drawTraitors(lines: readonly string[]): void {
    if (this.#traitors.textContent === lines.join('')) return;
    this.#traitors.replaceChildren(...lines.map((line) => htmlElement('li', {}, line)));
  }
}

export function describeViolation({ node, rule, says }: RuleViolation): string {
  return `The traitor ${node} breaks rule ${rule}: ${says}`;
}
