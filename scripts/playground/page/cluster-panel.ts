/** A cluster on the page: its picture, its logs, and a sentence about its state. */
import { htmlElement } from '../../../src/monitoring/dashboard/elements.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import type { RuleViolation } from '../run/violation-detector.ts';
import { findLeaderView, findDivergedIndexes, type ClusterDiagramState } from '../run/scene.ts';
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
  readonly #violations: HTMLElement = htmlElement('ul', {
    class: 'broken',
    'aria-label': 'Broken rules',
  });
  #shown = '';

  constructor(protocol: ProtocolName, deps: ClusterDiagramDeps) {
    this.#ring = new ClusterDiagram(`The nodes of ${PROTOCOL_TITLES[protocol]}`, deps);
    this.element = htmlElement(
      'article',
      { class: 'cluster', 'data-protocol': protocol },
      htmlElement('header', {}, htmlElement('h2', {}, PROTOCOL_TITLES[protocol]), this.#state),
      this.#ring.element,
      this.#logs.element,
      this.#violations,
    );
  }

  draw({ recorder }: RecordedCluster, viewState: DiagramViewState): void {
    const scene = recorder.record.sceneAt(viewState.ms);
    this.#ring.draw(recorder, viewState);
    this.#logs.draw(scene, recorder.record);
    this.#drawViolations(recorder.record.violationsAt(viewState.ms));
    const { leadership, warning, isSplit } = summarizeCluster(scene);
    const text = warning === null ? leadership : `${leadership} · ${warning}`;
    if (this.#state.textContent === text) return;
    this.#state.textContent = text;
    this.#state.classList.toggle('split', isSplit);
  }

  #drawViolations(violations: readonly RuleViolation[]): void {
    const texts = violations.map((each) => describeViolation(each));
    if (this.#shown === texts.join()) return;
    this.#shown = texts.join();
    this.#violations.replaceChildren(...texts.map((text) => htmlElement('li', {}, text)));
  }
}

export function describeViolation({ node, rule, says }: RuleViolation): string {
  return `${node} breaks rule ${rule}: ${says}`;
}

export interface ClusterSummary {
  readonly leadership: string;
  /** The most important warning for an operator; null if there is none. */
  readonly warning: string | null;
  readonly isSplit: boolean;
}

export function summarizeCluster(scene: ClusterDiagramState): ClusterSummary {
  const leader = findLeaderView(scene);
  const leadership = leader === null ? 'Nobody leads' : `${leader.id} leads term ${leader.term}`;
  const isSplit = findDivergedIndexes(scene).length > 0;
  const honest = scene.nodes.filter(({ isLying }) => !isLying);
  const convicted = [...new Set(honest.flatMap((node) => node.convicted))];
  const proof = convicted.length > 0 ? `proof against ${convicted.join(', ')}` : null;
  return { leadership, warning: isSplit ? 'the logs have diverged' : proof, isSplit };
}
