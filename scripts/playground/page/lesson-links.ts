/** The navigation bar at the top of the page, with a link to each lesson and one to free play. */
import { htmlElement } from '../../../src/monitoring/dashboard/elements.ts';
import { LESSONS } from '../lessons/lessons.ts';
import { formatPageRoute, type PageRoute } from '../run/link.ts';
import { NEW_SIMULATION_PAGE_ROUTE } from './open-route.ts';
import type { PlayableSimulation } from './playback-run.ts';

/** When the bar scrolls to the current link, this many pixels before it stay visible. */
const SCROLL_MARGIN_PX = 40;

export class LessonLinks {
  readonly element: HTMLElement;
  readonly #list: HTMLElement;
  /** The links, by the name of the route that they open. */
  readonly #links: ReadonlyMap<string, HTMLElement>;

  /**
   * `again` is called when the user clicks the link that is already open, because the browser fires no `hashchange`
   * event then.
   */
  constructor(again: () => void) {
    this.#links = new Map([
      ...LESSONS.map(({ name, title }) => [name, link(title, { type: 'lesson', name })] as const),
      ['play', link('Play', NEW_SIMULATION_PAGE_ROUTE)],
    ]);
    const items = [...this.#links.values()].map((each) => htmlElement('li', {}, each));
    this.#list = htmlElement('ol', { id: 'lessons' }, ...items);
    this.element = htmlElement('nav', { 'aria-label': 'Lessons' }, this.#list);
    this.#list.addEventListener('click', ({ target }) => {
      if (target instanceof HTMLAnchorElement && target.hash === location.hash) again();
    });
  }

  draw(playback: PlayableSimulation): void {
    const shown =
      playback.type === 'lesson'
        ? playback.progress.lesson.name
        : { run: 'play', seed: '' }[playback.type];
    for (const each of this.#links.values()) each.removeAttribute('aria-current');
    const current = this.#links.get(shown);
    if (current === undefined) return;
    current.setAttribute('aria-current', 'page');
    this.#list.scrollLeft = current.offsetLeft - this.#list.offsetLeft - SCROLL_MARGIN_PX;
  }
}

function link(title: string, route: PageRoute): HTMLElement {
  return htmlElement('a', { href: formatPageRoute(route) }, title);
}
