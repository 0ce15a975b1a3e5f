/** The playback controls, and a time line with the terms of each cluster. */
import { htmlElement } from '../../../src/monitoring/dashboard/elements.ts';
import { PLAYBACK_SPEEDS, type SimulationPlayer } from './player.ts';
import { TermTimeline } from './terms.ts';

export interface PlaybackControlsDeps {
  readonly player: SimulationPlayer;
  readonly restart: () => void;
  /** Returns the callback that continues a paused lesson; null if no lesson is waiting. */
  readonly goOn: () => (() => void) | null;
  readonly changed: () => void;
  /** Queues a job behind the running ones, and then redraws the page. */
  readonly queue: (job: () => Promise<void>) => void;
}

const SCALE_MS_MIN = 1_000;
const TITLES = { raft: 'Raft', tangaroa: 'Tangaroa' } as const;

export class PlaybackControls {
  readonly element: HTMLElement;
  readonly #deps: PlaybackControlsDeps;
  readonly #play: HTMLButtonElement;
  readonly #time: HTMLElement = htmlElement('output', { class: 'time' });
  readonly #speed: HTMLElement = htmlElement('output', { class: 'speed' });
  readonly #slider: HTMLInputElement;
  readonly #terms: HTMLElement = htmlElement('div', {});
  readonly #bars = new Map<string, TermTimeline>();

  constructor(deps: PlaybackControlsDeps) {
    this.#deps = deps;
    const { player } = deps;
    this.#play = button('Play', 'play', () => this.toggle());
    this.#slider = htmlElement('input', {
      type: 'range',
      min: '0',
      step: '1',
      'aria-label': 'Moment',
    });
    this.#slider.addEventListener('input', () => {
      player.isPlaying = false;
      player.seek(this.#slider.valueAsNumber);
      deps.changed();
    });
    this.element = htmlElement(
      'section',
      { id: 'clock', 'aria-label': 'Time' },
      htmlElement(
        'div',
        { class: 'buttons' },
        button('Start over', 'restart', deps.restart),
        button('Step back', 'back', () => this.step(-1)),
        this.#play,
        button('Step forward', 'forward', () => this.step(1)),
        button('Slower', 'slower', () => this.#change(-1)),
        this.#speed,
        button('Faster', 'faster', () => this.#change(1)),
        this.#time,
      ),
      htmlElement('div', { class: 'line' }, this.#terms, this.#slider),
    );
  }

  toggle(): void {
    const { player, changed, goOn } = this.#deps;
    const next = goOn();
    if (next !== null) return next();
    player.isPlaying = !player.isPlaying;
    changed();
  }

  step(direction: 1 | -1): void {
    const { player, changed, queue } = this.#deps;
    player.isPlaying = false;
    if (direction > 0) return queue(() => player.stepForward());
    player.stepBack();
    changed();
  }

  #change(by: number): void {
    const { player, changed } = this.#deps;
    const at = PLAYBACK_SPEEDS.indexOf(player.speed) + by;
    player.speed = PLAYBACK_SPEEDS[Math.max(0, Math.min(at, PLAYBACK_SPEEDS.length - 1))] ?? 1;
    changed();
  }

  draw(): void {
    const { player } = this.#deps;
    const nowMs = player.playback.nowMs();
    const scaleMs = Math.max(SCALE_MS_MIN, 500 * Math.ceil((nowMs + 1) / 500));
    const isPlaying = player.isPlaying && this.#deps.goOn() === null;
    const label = isPlaying ? 'Pause' : 'Play';
    if (this.#play.title !== label) name(this.#play, label, isPlaying ? 'pause' : 'play');
    put(this.#time, `${(player.shownMs / 1_000).toFixed(2)} s`);
    put(this.#speed, `${player.speed}×`);
    this.#slider.max = `${scaleMs}`;
    this.#slider.value = `${player.shownMs}`;
    const parts = player.playback.parts();
    for (const [protocol, { element }] of this.#bars)
      if (!parts.some((part) => part.protocol === protocol)) {
        element.remove();
        this.#bars.delete(protocol);
      }
    for (const { protocol, recorder } of parts) {
      const bar = this.#bars.get(protocol) ?? new TermTimeline(TITLES[protocol]);
      if (!this.#bars.has(protocol)) this.#terms.append(bar.element);
      this.#bars.set(protocol, bar);
      bar.draw(recorder.record, nowMs, scaleMs);
    }
  }
}

/** The SVG path of each button's icon, in a square of 16 units. */
const ICONS: Readonly<Record<string, string>> = {
  restart: 'M3 3v10M13 3l-7 5 7 5z',
  back: 'M12 3l-6 5 6 5M5 3v10',
  play: 'M4 2.5l9 5.5-9 5.5z',
  pause: 'M5 3v10M11 3v10',
  forward: 'M4 3l6 5-6 5M11 3v10',
  slower: 'M3 8h10',
  faster: 'M3 8h10M8 3v10',
};

function name(element: HTMLButtonElement, label: string, icon: string): void {
  element.title = label;
  element.setAttribute('aria-label', label);
  element.querySelector('path')?.setAttribute('d', ICONS[icon] ?? '');
}

function button(label: string, icon: string, act: () => void): HTMLButtonElement {
  const picture = document.createElementNS('http://www.w3.org/2000/svg', 'svg');
  picture.setAttribute('viewBox', '0 0 16 16');
  picture.setAttribute('aria-hidden', 'true');
  picture.append(document.createElementNS('http://www.w3.org/2000/svg', 'path'));
  const element = htmlElement('button', { type: 'button', class: `icon ${icon}` }, picture);
  name(element, label, icon);
  element.addEventListener('click', act);
  return element;
}

function put(element: HTMLElement, text: string): void {
  if (element.textContent !== text) element.textContent = text;
}
