/** Draws a node in the diagram: its name, its role, its election timeout, and its progress towards a quorum. */
import { svgElement } from '../../../src/monitoring/dashboard/elements.ts';
import type { NodeView, QuorumProgress } from '../run/scene.ts';
import { shouldLabelAbove, NODE_RADIUS, type DiagramPoint } from './geometry.ts';
import { addSvgPressHandler } from './keys.ts';

const TALLY_TEXT: Readonly<Record<QuorumProgress['what'], (of: number) => string>> = {
  vote: () => 'votes',
  suspect: (of) => `want term ${of}`,
  accepted: (of) => `accept ${of}`,
  prepared: (of) => `prepare ${of}`,
  held: (of) => `hold ${of}`,
};

const MARK_SPACING = 11;

export class DiagramNode {
  readonly element: SVGElement;
  readonly #timer: SVGElement;
  #view: NodeView | null = null;
  #point: DiagramPoint = { x: 0, y: 0 };
  #isChosen = false;

  constructor(id: string, choose: () => void) {
    this.#timer = svgElement('circle', {
      class: 'timer',
      r: `${NODE_RADIUS + 4}`,
      pathLength: '100',
    });
    this.element = svgElement('g', {
      class: 'node',
      role: 'button',
      tabindex: '0',
      'data-node': id,
    });
    addSvgPressHandler(this.element, choose);
  }

  show(view: NodeView, point: DiagramPoint, isChosen: boolean): void {
    const isSame = view === this.#view && isChosen === this.#isChosen;
    if (isSame && point.x === this.#point.x && point.y === this.#point.y) return;
    this.#view = view;
    this.#point = point;
    this.#isChosen = isChosen;
    this.element.setAttribute('transform', `translate(${point.x} ${point.y})`);
    const states = {
      leader: view.role === 'leader',
      candidate: view.role === 'candidate',
      down: !view.isUp,
      lying: view.isLying,
      learner: !view.votes,
      chosen: isChosen,
    };
    const classes = Object.entries(states).filter(([, isSo]) => isSo);
    this.element.setAttribute('class', ['node', ...classes.map(([name]) => name)].join(' '));
    this.element.setAttribute('aria-label', describe(view));
    this.element.setAttribute('aria-pressed', `${isChosen}`);
    const lies = view.attacks.length > 1 ? `${view.attacks.length} lies` : 'lies';
    const signs = [
      text('name', 0, -2, view.id),
      text('term', 0, 13, view.isUp ? `term ${view.term}` : 'down'),
      ...(view.role === 'leader' ? [crown()] : []),
      ...(view.isLying ? [badge(-NODE_RADIUS - 6, lies, 'lie')] : []),
      ...(view.convicted.length > 0 && !view.isLying
        ? [badge(NODE_RADIUS + 8, 'proof', 'proof')]
        : []),
    ];
    const below = shouldLabelAbove(point) ? -NODE_RADIUS - 24 : NODE_RADIUS + 16;
    this.element.replaceChildren(
      svgElement('circle', { class: 'halo', r: `${NODE_RADIUS + 9}` }),
      svgElement('circle', { class: 'body', r: `${NODE_RADIUS}` }),
      this.#timer,
      ...signs,
      ...(view.tally === null ? [] : [tallyOf(view.tally, below)]),
    );
  }

  /** Updates the countdown ring, which is empty when the election timeout expires. */
  tick(ms: number): void {
    const timer = this.#view?.timer ?? null;
    const left = timer === null ? 0 : 1 - (ms - timer.sinceMs) / timer.lastsMs;
    const shown = Math.round(100 * Math.max(0, Math.min(1, left)));
    this.#timer.setAttribute('stroke-dasharray', `${shown} 100`);
    this.#timer.setAttribute('visibility', shown === 0 ? 'hidden' : 'visible');
  }
}

function text(name: string, x: number, y: number, content: string): SVGElement {
  const element = svgElement('text', { class: name, x: `${x}`, y: `${y}` });
  element.textContent = content;
  return element;
}

function crown(): SVGElement {
  const d = 'M-9 -20 L-9 -29 L-4.5 -24.5 L0 -31 L4.5 -24.5 L9 -29 L9 -20 Z';
  return svgElement('path', { class: 'crown', d, transform: 'translate(0 -6)' });
}

function badge(x: number, content: string, kind: string): SVGElement {
  const width = 8 + 6.4 * content.length;
  return svgElement(
    'g',
    { class: `badge ${kind}`, transform: `translate(${x} ${-NODE_RADIUS + 1})` },
    svgElement('rect', { x: `${-width / 2}`, y: '-9', width: `${width}`, height: '17', rx: '8' }),
    text('', 0, 4, content),
  );
}

/** Draws progress towards a quorum: one dot for each needed voter, of which one is filled for each counted voter. */
function tallyOf({ what, of, from, needed }: QuorumProgress, y: number): SVGElement {
  const marks = Array.from({ length: needed }, (_, i) =>
    svgElement('circle', {
      class: i < from.length ? 'mark filled' : 'mark',
      cx: `${(i - (needed - 1) / 2) * MARK_SPACING}`,
      cy: '0',
      r: '4',
    }),
  );
  const isFull = from.length >= needed;
  return svgElement(
    'g',
    { class: isFull ? 'tally full' : 'tally', transform: `translate(0 ${y})` },
    ...marks,
    text('', 0, y < 0 ? -8 : 17, TALLY_TEXT[what](of)),
  );
}

function describe({ id, isUp, role, term, attacks, convicted, tally }: NodeView): string {
  if (!isUp) return `${id}: down`;
  const counts =
    tally === null
      ? ''
      : `, ${TALLY_TEXT[tally.what](tally.of)}: ${tally.from.length} of ${tally.needed}`;
  const lies = attacks.length > 0 ? `, lies by ${attacks.join(' and ')}` : '';
  const proof = convicted.length > 0 ? `, has proof against ${convicted.join(' and ')}` : '';
  return `${id}: ${role} in term ${term}${counts}${lies}${proof}`;
}
