/** The terms of a cluster on a time line, with their leaders. */
import { htmlElement } from '../../../src/monitoring/dashboard/elements.ts';
import type { ClusterRecording } from '../run/record.ts';
import { findLeaderView, type ClusterDiagramState } from '../run/scene.ts';

/** The width in pixels that a term's bar needs to show the term number, and to show the leader's name as well. */
const TEXT_WIDTH = { term: 20, all: 50 } as const;

interface TermSpan {
  readonly fromMs: number;
  readonly term: number;
  readonly leader: string | null;
}

function currentTermSpan(scene: ClusterDiagramState): Omit<TermSpan, 'fromMs'> {
  const leader = findLeaderView(scene);
  const terms = scene.nodes.filter(({ isUp, isLying }) => isUp && !isLying).map(({ term }) => term);
  const term = Math.max(0, ...terms);
  return { term, leader: leader !== null && leader.term >= term ? leader.id : null };
}

export class TermTimeline {
  readonly element: HTMLElement;
  readonly #bar: HTMLElement = htmlElement('div', { class: 'reigns' });
  #record: ClusterRecording | null = null;
  #read = 0;
  #spans: TermSpan[] = [];
  #shown = '';

  constructor(label: string) {
    this.element = htmlElement(
      'div',
      { class: 'terms' },
      htmlElement('span', { class: 'label' }, label),
      this.#bar,
    );
  }

  /** `scaleMs` is the duration that the full width represents. */
  draw(record: ClusterRecording, nowMs: number, scaleMs: number): void {
    if (record !== this.#record) {
      this.#record = record;
      this.#read = 0;
      this.#spans = [];
    }
    for (; this.#read < record.moments.length; this.#read++) {
      const moment = record.moments[this.#read];
      if (moment === undefined) break;
      const span = currentTermSpan(moment.scene);
      const last = this.#spans.at(-1);
      if (last?.term !== span.term || last.leader !== span.leader)
        this.#spans.push({ ...span, fromMs: moment.atMs });
    }
    const shown = `${this.#read} ${Math.round((200 * nowMs) / scaleMs)} ${scaleMs}`;
    if (shown === this.#shown) return;
    this.#shown = shown;
    const share = (ms: number): string => `${((100 * ms) / scaleMs).toFixed(2)}%`;
    this.#bar.replaceChildren(
      ...this.#spans.map(({ fromMs, term, leader }, i) => {
        const untilMs = this.#spans[i + 1]?.fromMs ?? nowMs;
        const title =
          leader === null ? `term ${term}: nobody leads` : `term ${term}: ${leader} leads`;
        const kind = leader === null ? 'reign vacant' : `reign of${term % 2}`;
        const width = (this.#bar.clientWidth * (untilMs - fromMs)) / scaleMs;
        const text = width < TEXT_WIDTH.all ? `${term}` : `${term} · ${leader}`;
        const isShown = leader !== null && width >= TEXT_WIDTH.term;
        const element = htmlElement('span', { class: kind, title }, isShown ? text : '');
        element.style.left = share(fromMs);
        element.style.width = share(untilMs - fromMs);
        return element;
      }),
    );
  }
}
