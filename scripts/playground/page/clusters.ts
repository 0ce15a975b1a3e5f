/** Shows both clusters side by side, or one at a time on a narrow screen. */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { htmlElement } from '../../../src/monitoring/dashboard/elements.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import type { RecordedFrame } from '../run/record.ts';
import { clusterVerdictAt } from '../run/verdict.ts';
import { ClusterPanel, PROTOCOL_TITLES } from './cluster-panel.ts';
import type { DiagramViewState } from './cluster-diagram.ts';
import type { RecordedCluster } from './playback-run.ts';

interface ClustersDeps {
  readonly chooseFlight: (protocol: ProtocolName, flight: RecordedFrame) => void;
  readonly chooseNode: (node: NodeId) => void;
}

interface ClusterPanelsView extends Omit<DiagramViewState, 'chosenFlight'> {
  readonly chosenFlight: (protocol: ProtocolName) => number | null;
}

export class ClusterPanels {
  readonly element: HTMLElement;
  readonly #deps: ClustersDeps;
  readonly #tabs: Tabs = new Tabs();
  readonly #panels = new Map<ProtocolName, ClusterPanel>();

  constructor(deps: ClustersDeps) {
    this.#deps = deps;
    const label = { 'aria-label': 'Clusters' };
    this.element = htmlElement('section', { id: 'clusters', ...label }, this.#tabs.element);
  }

  /** Selects the cluster to show on a narrow screen. */
  prefer(protocol: ProtocolName): void {
    this.#tabs.show(protocol);
  }

  /**
   * Scrolls the verdicts and diagrams into view, unless they already lie between the top of the window and the y coordinate
   * `bottom`.
   */
  reveal(bottom: number): void {
    const boxes = [...this.element.querySelectorAll('.tabs, .verdict, .cluster > svg')]
      .map((picture) => picture.getBoundingClientRect())
      // What is hidden at this width has no height.
      .filter(({ height }) => height > 0);
    const top = Math.min(...boxes.map((box) => box.top));
    const end = Math.max(...boxes.map((box) => box.bottom));
    if (top < 0 || end > bottom) scrollBy(0, top);
  }

  draw(parts: readonly RecordedCluster[], viewState: ClusterPanelsView): void {
    for (const [protocol, panel] of this.#panels) {
      if (parts.some((part) => part.protocol === protocol)) continue;
      panel.element.remove();
      this.#panels.delete(protocol);
    }
    this.element.classList.toggle('single', parts.length === 1);
    this.#tabs.draw(parts, viewState.ms);
    for (const part of parts) {
      const chosenFlight = viewState.chosenFlight(part.protocol);
      this.#panelOf(part.protocol).draw(part, { ...viewState, chosenFlight });
    }
  }

  #panelOf(protocol: ProtocolName): ClusterPanel {
    const known = this.#panels.get(protocol);
    if (known !== undefined) return known;
    const panel = new ClusterPanel(protocol, {
      chooseFlight: (flight) => this.#deps.chooseFlight(protocol, flight),
      chooseNode: this.#deps.chooseNode,
    });
    this.#panels.set(protocol, panel);
    // Plain Raft always comes first, whichever cluster was shown before.
    if (protocol === 'raft') this.#tabs.element.after(panel.element);
    else this.element.append(panel.element);
    return panel;
  }
}

class Tabs {
  readonly element: HTMLElement = htmlElement('div', { class: 'tabs' });
  #shown: ProtocolName = 'tangaroa';
  #text = '';

  show(protocol: ProtocolName): void {
    this.#shown = protocol;
  }

  draw(parts: readonly RecordedCluster[], ms: number): void {
    const states = parts.map(({ protocol, recorder }) => {
      const { headline, isBroken } = clusterVerdictAt(recorder.record, protocol, ms);
      return { protocol, headline, isBroken };
    });
    const text = `${this.#shown} ${JSON.stringify(states)}`;
    if (text === this.#text) return;
    this.#text = text;
    const only = parts.length === 1 ? parts[0]?.protocol : undefined;
    // On a narrow screen, the style sheet hides the cluster that this attribute does not name.
    this.element.parentElement?.setAttribute('data-shown', only ?? this.#shown);
    this.element.replaceChildren(
      ...states.map(({ protocol, headline, isBroken }) => {
        const isShown = `${protocol === (only ?? this.#shown)}`;
        const tab = htmlElement(
          'button',
          { type: 'button', name: protocol, 'aria-pressed': isShown },
          htmlElement('b', {}, PROTOCOL_TITLES[protocol]),
          htmlElement('span', { class: isBroken ? 'state broken' : 'state' }, headline),
        );
        tab.addEventListener('click', () => this.show(protocol));
        return tab;
      }),
    );
  }
}
