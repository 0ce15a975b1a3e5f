/** A cluster on the page: its picture, its logs, and a sentence about its state. */
import { el } from '../../../monitoring/dashboard/elements.ts';
import type { ProtocolName } from '../../../wire/protocol.ts';
import type { BrokenRule } from '../run/referee.ts';
import type { Scene } from '../run/scene.ts';
import { leaderIn, splitsIn } from '../run/scene.ts';
import { Logs } from './logs.ts';
import { Ring } from './ring.ts';
import type { Look, RingDeps } from './ring.ts';
import type { Part } from './stage.ts';

export const TITLES: Readonly<Record<ProtocolName, string>> = {
  raft: 'Plain Raft',
  tangaroa: 'Tangaroa',
};

export class ClusterPanel {
  readonly element: HTMLElement;
  readonly #ring: Ring;
  readonly #logs: Logs = new Logs();
  readonly #state: HTMLElement = el('p', { class: 'state' });
  readonly #broken: HTMLElement = el('ul', { class: 'broken', 'aria-label': 'Broken rules' });
  #shown = '';

  constructor(protocol: ProtocolName, deps: RingDeps) {
    this.#ring = new Ring(`The nodes of ${TITLES[protocol]}`, deps);
    this.element = el(
      'article',
      { class: 'cluster', 'data-protocol': protocol },
      el('header', {}, el('h2', {}, TITLES[protocol]), this.#state),
      this.#ring.element,
      this.#logs.element,
      this.#broken,
    );
  }

  draw({ watcher }: Part, look: Look): void {
    const scene = watcher.record.sceneAt(look.ms);
    this.#ring.draw(watcher, look);
    this.#logs.draw(scene, watcher.record);
    this.#drawBroken(watcher.record.brokenAt(look.ms));
    const { led, news, isSplit } = stateOf(scene);
    const text = news === null ? led : `${led} · ${news}`;
    if (this.#state.textContent === text) return;
    this.#state.textContent = text;
    this.#state.classList.toggle('split', isSplit);
  }

  #drawBroken(broken: readonly BrokenRule[]): void {
    const texts = broken.map((each) => breachText(each));
    if (this.#shown === texts.join()) return;
    this.#shown = texts.join();
    this.#broken.replaceChildren(...texts.map((text) => el('li', {}, text)));
  }
}

export function breachText({ node, rule, says }: BrokenRule): string {
  return `${node} breaks rule ${rule}: ${says}`;
}

export interface State {
  readonly led: string;
  /** The most important warning for an operator; null if there is none. */
  readonly news: string | null;
  readonly isSplit: boolean;
}

export function stateOf(scene: Scene): State {
  const leader = leaderIn(scene);
  const led = leader === null ? 'Nobody leads' : `${leader.id} leads term ${leader.term}`;
  const isSplit = splitsIn(scene).length > 0;
  const honest = scene.nodes.filter(({ isLying }) => !isLying);
  const convicted = [...new Set(honest.flatMap((node) => node.convicted))];
  const proof = convicted.length > 0 ? `proof against ${convicted.join(', ')}` : null;
  return { led, news: isSplit ? 'the data is split' : proof, isSplit };
}
