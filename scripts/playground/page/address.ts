/** Keeps the page's address at the moment on display, so that a reload or a shared link returns to it. */
import { formatPageRoute, LINK_MS_MAX, type PageRoute } from '../run/link.ts';
import type { SimulationPlayer } from './player.ts';

/** Browsers refuse to change the address more than a few times a second. */
const WRITE_INTERVAL_MS = 400;

export class PageAddress {
  /** The fragment that the page has opened or written. */
  #hash = '';
  /** The link to the moment that `#hash` stands for; null while a link is being opened. */
  #moment: string | null = null;
  #writtenMs = -Infinity;

  /** Returns false if the page already shows this fragment. */
  opens(hash: string): boolean {
    if (hash === this.#hash && hash !== '') return false;
    this.#hash = hash;
    this.#moment = null;
    return true;
  }

  /** The address stays as the user typed it until the moment changes. */
  opened(route: PageRoute, player: SimulationPlayer): void {
    this.#moment = formatPageRoute(routeOnDisplay(route, player));
  }

  update(route: PageRoute, player: SimulationPlayer, isUrgent = false): void {
    // A fragment that the browser has not announced yet must not be overwritten.
    if (this.#moment === null || location.hash !== this.#hash) return;
    if (!isUrgent && performance.now() < this.#writtenMs + WRITE_INTERVAL_MS) return;
    const moment = formatPageRoute(routeOnDisplay(route, player));
    if (moment === this.#moment) return;
    history.replaceState(null, '', moment);
    this.#hash = location.hash;
    this.#moment = moment;
    this.#writtenMs = performance.now();
  }
}

/** `opened` is the route that began the playback. */
function routeOnDisplay(
  opened: PageRoute,
  { playback, shownMs, isPlaying }: SimulationPlayer,
): PageRoute {
  const atMs = Math.min(Math.round(shownMs), LINK_MS_MAX);
  const moment = { atMs, ...(isPlaying ? {} : { isPaused: true as const }) };
  if (playback.type === 'lesson') {
    const { progress } = playback;
    const step = progress.stepIndexAt(shownMs) + 1;
    return { type: 'lesson', name: progress.lesson.name, step, atMs };
  }
  if (playback.type === 'run')
    return { type: 'run', setup: playback.run.setup, actions: playback.run.actions, ...moment };
  return opened.type === 'seed'
    ? { type: 'seed', seed: opened.seed, fixed: opened.fixed, ...moment }
    : opened;
}
