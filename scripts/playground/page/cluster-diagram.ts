/** The picture of a cluster: nodes in a ring, clients below, and the messages in flight between them. */
import { svgElement } from '../../../src/monitoring/dashboard/elements.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { RecordedFrame } from '../run/record.ts';
import { formatLinkName, type ClientView, type ClusterDiagramState } from '../run/scene.ts';
import type { ClusterRecorder } from '../run/recorder.ts';
import {
  clientCoordinates,
  messageCoordinates,
  nodeCoordinates,
  DIAGRAM_SIZE,
  type DiagramPoint,
} from './geometry.ts';
import { DiagramNode } from './node-shape.ts';
import { addSvgPressHandler } from './keys.ts';

export interface ClusterDiagramDeps {
  readonly chooseFlight: (flight: RecordedFrame) => void;
  readonly chooseNode: (node: NodeId) => void;
}

/** The display settings for drawing a cluster's diagram. */
export interface DiagramViewState {
  readonly ms: number;
  readonly showsHeartbeats: boolean;
  /** Whether playback is paused. Only then can messages take the keyboard focus. */
  readonly isStill: boolean;
  readonly chosenNodes: ReadonlySet<string>;
  /** The `number` of the message that the user selected, or null if none in this cluster is selected. */
  readonly chosenFlight: number | null;
}

interface DrawnMessage {
  readonly flight: RecordedFrame;
  readonly element: SVGElement;
  readonly lane: number;
}

export class ClusterDiagram {
  readonly element: SVGElement;
  readonly #deps: ClusterDiagramDeps;
  readonly #links: SVGElement = svgElement('g', { class: 'links' });
  readonly #nodes: SVGElement = svgElement('g', {});
  readonly #clients: SVGElement = svgElement('g', { class: 'clients' });
  readonly #flights: SVGElement = svgElement('g', { class: 'flights' });
  readonly #shapes = new Map<string, DiagramNode>();
  readonly #flying = new Map<number, DrawnMessage>();
  #points: ReadonlyMap<string, DiagramPoint> = new Map();
  #scene: ClusterDiagramState | null = null;

  constructor(label: string, deps: ClusterDiagramDeps) {
    this.#deps = deps;
    this.element = svgElement(
      'svg',
      {
        viewBox: `0 0 ${DIAGRAM_SIZE.width} ${DIAGRAM_SIZE.height}`,
        role: 'group',
        'aria-label': label,
      },
      this.#links,
      this.#nodes,
      this.#clients,
      this.#flights,
    );
  }

  draw(recorder: ClusterRecorder, viewState: DiagramViewState): void {
    const scene = recorder.record.sceneAt(viewState.ms);
    if (scene !== this.#scene) this.#arrange(scene);
    for (const view of scene.nodes) {
      const shape = this.#shapes.get(view.id);
      shape?.show(view, this.#pointOf(view.id), viewState.chosenNodes.has(view.id));
      shape?.tick(viewState.ms);
    }
    this.#drawMessages(recorder, viewState);
  }

  #pointOf(name: string): DiagramPoint {
    return this.#points.get(name) ?? clientCoordinates(0, 1);
  }

  #arrange(scene: ClusterDiagramState): void {
    const { nodes, clients } = scene;
    const before = this.#scene;
    this.#scene = scene;
    this.#points = new Map([
      ...nodes.map(({ id }, i) => [id as string, nodeCoordinates(i, nodes.length)] as const),
      ...clients.map(
        ({ name }, i) => [name as string, clientCoordinates(i, clients.length)] as const,
      ),
    ]);
    const ids = nodes.map(({ id }) => id);
    for (const [id, shape] of this.#shapes)
      if (!ids.some((each) => each === id)) {
        shape.element.remove();
        this.#shapes.delete(id);
      }
    for (const id of ids) {
      if (this.#shapes.has(id)) continue;
      const shape = new DiagramNode(id, () => this.#deps.chooseNode(id));
      this.#shapes.set(id, shape);
      this.#nodes.append(shape.element);
    }
    const linksOf = ({ cut, slow, nodes: all }: ClusterDiagramState): string =>
      [all.map(({ id }) => id), cut, slow].join(';');
    if (before === null || linksOf(before) !== linksOf(scene))
      this.#links.replaceChildren(...this.#linkLines(scene));
    if (before === null || JSON.stringify(before.clients) !== JSON.stringify(clients))
      this.#clients.replaceChildren(...clients.map((client) => this.#clientShape(client)));
  }

  #linkLines({ nodes, cut, slow }: ClusterDiagramState): readonly SVGElement[] {
    return nodes.flatMap(({ id: a }, i) =>
      nodes.slice(i + 1).map(({ id: b }) => {
        const name = formatLinkName([a, b]);
        const [from, to] = [this.#pointOf(a), this.#pointOf(b)];
        const state = cut.includes(name) ? 'cut' : slow.includes(name) ? 'slow' : '';
        return svgElement('line', {
          class: `link ${state}`,
          x1: `${from.x}`,
          y1: `${from.y}`,
          x2: `${to.x}`,
          y2: `${to.y}`,
        });
      }),
    );
  }

  #clientShape({ name, requests }: ClientView): SVGElement {
    const { x, y } = this.#pointOf(name);
    const newest = requests.at(-1);
    const asked = newest === undefined ? 'asks nothing' : newest.text;
    const waits = newest?.replies.length === 0 ? 'waits' : `${newest?.replies.length} replied`;
    const answer = newest === undefined ? '' : newest.answer === null ? waits : newest.answer;
    const state = newest !== undefined && newest.answer !== null ? 'client answered' : 'client';
    const line = (className: string, dy: number, text: string): SVGElement => {
      const element = svgElement('text', { class: className, y: `${dy}` });
      element.textContent = [...text].length > 22 ? `${[...text].slice(0, 21).join('')}…` : text;
      return element;
    };
    return svgElement(
      'g',
      { class: state, transform: `translate(${x} ${y})` },
      svgElement('rect', { x: '-84', y: '-20', width: '168', height: '40', rx: '10' }),
      line('name', -4, `${name}: ${asked}`),
      line('told', 12, answer === '' ? '' : `→ ${answer}`),
    );
  }

  #drawMessages(recorder: ClusterRecorder, viewState: DiagramViewState): void {
    const flights = recorder.record.flightsAt(viewState.ms);
    const numbers = new Set(flights.map(({ number }) => number));
    for (const [number, { element }] of this.#flying)
      if (!numbers.has(number)) {
        element.remove();
        this.#flying.delete(number);
      }
    for (const flight of flights) {
      if (!flight.isNew && !viewState.showsHeartbeats) continue;
      const flying = this.#flying.get(flight.number) ?? this.#addMessage(flight);
      const way = { from: this.#pointOf(flight.from), to: this.#pointOf(flight.to) };
      const { x, y } = messageCoordinates(flight, { ...way, lane: flying.lane }, viewState.ms);
      flying.element.setAttribute('transform', `translate(${x.toFixed(1)} ${y.toFixed(1)})`);
      flying.element.classList.toggle('chosen', flight.number === viewState.chosenFlight);
      flying.element.setAttribute('tabindex', viewState.isStill ? '0' : '-1');
    }
  }

  #addMessage(flight: RecordedFrame): DrawnMessage {
    const { from, to, isNew } = flight;
    const { letters, subject, name } = flight.explanation;
    const beside = [...this.#flying.values()].filter(
      (other) => other.flight.from === from && other.flight.to === to,
    );
    const taken = new Set(beside.map(({ lane }) => lane));
    const lane = [0, 1, 2].find((each) => !taken.has(each)) ?? 0;
    const label = svgElement('text', { y: '4' });
    label.textContent = letters;
    const element = svgElement(
      'g',
      {
        class: `flight ${subject}${isNew ? '' : ' routine'}`,
        role: 'button',
        tabindex: '-1',
        'aria-label': `${name} from ${from} to ${to}`,
      },
      svgElement('circle', { class: 'target', r: '16' }),
      svgElement('circle', { class: 'dot', r: isNew ? '10' : '4' }),
      ...(isNew ? [label] : []),
    );
    addSvgPressHandler(element, () => this.#deps.chooseFlight(flight));
    this.#flights.append(element);
    const flying = { flight, element, lane };
    this.#flying.set(flight.number, flying);
    return flying;
  }
}
