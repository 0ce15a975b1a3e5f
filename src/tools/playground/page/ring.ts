/** The picture of a cluster: nodes in a ring, clients below, and the messages in flight between them. */
import { svg } from '../../../monitoring/dashboard/elements.ts';
import type { NodeId } from '../../../consensus/model/ids.ts';
import type { SeenFlight } from '../run/record.ts';
import type { ClientView, Scene } from '../run/scene.ts';
import type { Watcher } from '../run/watcher.ts';
import { clientPoint, flightPoint, nodePoint, SIZE } from './geometry.ts';
import type { Point } from './geometry.ts';
import { NodeShape } from './node-shape.ts';
import { whenPressed } from './keys.ts';

export interface RingDeps {
  readonly chooseFlight: (flight: SeenFlight) => void;
  readonly chooseNode: (node: NodeId) => void;
}

/** The settings that both pictures share. */
export interface Look {
  readonly ms: number;
  readonly showsHeartbeats: boolean;
  /** Whether playback is paused. Only then can messages take the keyboard focus. */
  readonly isStill: boolean;
  readonly chosenNodes: ReadonlySet<string>;
  /** The number of the chosen message, if it belongs to this cluster. */
  readonly chosenFlight: number | null;
}

interface Flying {
  readonly flight: SeenFlight;
  readonly element: SVGElement;
  readonly lane: number;
}

export class Ring {
  readonly element: SVGElement;
  readonly #deps: RingDeps;
  readonly #links: SVGElement = svg('g', { class: 'links' });
  readonly #nodes: SVGElement = svg('g', {});
  readonly #clients: SVGElement = svg('g', { class: 'clients' });
  readonly #flights: SVGElement = svg('g', { class: 'flights' });
  readonly #shapes = new Map<string, NodeShape>();
  readonly #flying = new Map<number, Flying>();
  #points: ReadonlyMap<string, Point> = new Map();
  #scene: Scene | null = null;

  constructor(label: string, deps: RingDeps) {
    this.#deps = deps;
    this.element = svg(
      'svg',
      { viewBox: `0 0 ${SIZE.width} ${SIZE.height}`, role: 'group', 'aria-label': label },
      this.#links,
      this.#nodes,
      this.#clients,
      this.#flights,
    );
  }

  draw(watcher: Watcher, look: Look): void {
    const scene = watcher.record.sceneAt(look.ms);
    if (scene !== this.#scene) this.#arrange(scene);
    for (const view of scene.nodes) {
      const shape = this.#shapes.get(view.id);
      shape?.show(view, this.#pointOf(view.id), look.chosenNodes.has(view.id));
      shape?.tick(look.ms);
    }
    this.#fly(watcher, look);
  }

  #pointOf(name: string): Point {
    return this.#points.get(name) ?? clientPoint(0, 1);
  }

  #arrange(scene: Scene): void {
    const { nodes, clients } = scene;
    const before = this.#scene;
    this.#scene = scene;
    this.#points = new Map([
      ...nodes.map(({ id }, i) => [id as string, nodePoint(i, nodes.length)] as const),
      ...clients.map(({ name }, i) => [name as string, clientPoint(i, clients.length)] as const),
    ]);
    const ids = nodes.map(({ id }) => id);
    for (const [id, shape] of this.#shapes)
      if (!ids.some((each) => each === id)) {
        shape.element.remove();
        this.#shapes.delete(id);
      }
    for (const id of ids) {
      if (this.#shapes.has(id)) continue;
      const shape = new NodeShape(id, () => this.#deps.chooseNode(id));
      this.#shapes.set(id, shape);
      this.#nodes.append(shape.element);
    }
    const linksOf = ({ cut, slow, nodes: all }: Scene): string =>
      [all.map(({ id }) => id), cut, slow].join(';');
    if (before === null || linksOf(before) !== linksOf(scene))
      this.#links.replaceChildren(...this.#linkLines(scene));
    if (before === null || JSON.stringify(before.clients) !== JSON.stringify(clients))
      this.#clients.replaceChildren(...clients.map((client) => this.#clientShape(client)));
  }

  #linkLines({ nodes, cut, slow }: Scene): readonly SVGElement[] {
    return nodes.flatMap(({ id: a }, i) =>
      nodes.slice(i + 1).map(({ id: b }) => {
        const name = a < b ? `${a}-${b}` : `${b}-${a}`;
        const [from, to] = [this.#pointOf(a), this.#pointOf(b)];
        const state = cut.includes(name) ? 'cut' : slow.includes(name) ? 'slow' : '';
        return svg('line', {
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
    const said = newest === undefined ? 'asks nothing' : newest.text;
    const waits = newest?.replies.length === 0 ? 'waits' : `${newest?.replies.length} said so`;
    const told = newest === undefined ? '' : newest.answer === null ? waits : newest.answer;
    const state = newest !== undefined && newest.answer !== null ? 'client answered' : 'client';
    const line = (className: string, dy: number, text: string): SVGElement => {
      const element = svg('text', { class: className, y: `${dy}` });
      element.textContent = [...text].length > 22 ? `${[...text].slice(0, 21).join('')}…` : text;
      return element;
    };
    return svg(
      'g',
      { class: state, transform: `translate(${x} ${y})` },
      svg('rect', { x: '-84', y: '-20', width: '168', height: '40', rx: '10' }),
      line('name', -4, `${name}: ${said}`),
      line('told', 12, told === '' ? '' : `→ ${told}`),
    );
  }

  #fly(watcher: Watcher, look: Look): void {
    const flights = watcher.record.flightsAt(look.ms);
    const numbers = new Set(flights.map(({ number }) => number));
    for (const [number, { element }] of this.#flying)
      if (!numbers.has(number)) {
        element.remove();
        this.#flying.delete(number);
      }
    for (const flight of flights) {
      if (!flight.isNews && !look.showsHeartbeats) continue;
      const flying = this.#flying.get(flight.number) ?? this.#launch(flight);
      const way = { from: this.#pointOf(flight.from), to: this.#pointOf(flight.to) };
      const { x, y } = flightPoint(flight, { ...way, lane: flying.lane }, look.ms);
      flying.element.setAttribute('transform', `translate(${x.toFixed(1)} ${y.toFixed(1)})`);
      flying.element.classList.toggle('chosen', flight.number === look.chosenFlight);
      flying.element.setAttribute('tabindex', look.isStill ? '0' : '-1');
    }
  }

  #launch(flight: SeenFlight): Flying {
    const { from, to, isNews } = flight;
    const { letters, subject, name } = flight.said;
    const beside = [...this.#flying.values()].filter(
      (other) => other.flight.from === from && other.flight.to === to,
    );
    const taken = new Set(beside.map(({ lane }) => lane));
    const lane = [0, 1, 2].find((each) => !taken.has(each)) ?? 0;
    const label = svg('text', { y: '4' });
    label.textContent = letters;
    const element = svg(
      'g',
      {
        class: `flight ${subject}${isNews ? '' : ' routine'}`,
        role: 'button',
        tabindex: '-1',
        'aria-label': `${name} from ${from} to ${to}`,
      },
      svg('circle', { class: 'target', r: '16' }),
      svg('circle', { class: 'dot', r: isNews ? '10' : '4' }),
      ...(isNews ? [label] : []),
    );
    whenPressed(element, () => this.#deps.chooseFlight(flight));
    this.#flights.append(element);
    const flying = { flight, element, lane };
    this.#flying.set(flight.number, flying);
    return flying;
  }
}
