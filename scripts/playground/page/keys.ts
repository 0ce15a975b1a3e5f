/** The keyboard: the space bar plays and pauses, the arrows step, and N continues with the next step of a lesson. */
import type { PlaybackControls } from './playback-controls.ts';

export interface KeyboardShortcutDeps {
  readonly clock: PlaybackControls;
  readonly next: () => void;
}

/** Elements that handle key presses themselves. */
const INTERACTIVE_ELEMENTS = 'a, button, input, select, textarea, [role="button"]';

export function bindKeyboardShortcuts({ clock, next }: KeyboardShortcutDeps): void {
  addEventListener('keydown', (event) => {
    const isTaken =
      event.target instanceof Element && event.target.closest(INTERACTIVE_ELEMENTS) !== null;
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const act = {
      ' ': () => clock.toggle(),
      ArrowRight: () => clock.step(1),
      ArrowLeft: () => clock.step(-1),
      n: next,
    }[event.key];
    // Leave the space bar to a focused button or link, and all keys to a focused input field.
    const isFree = !isTaken || (event.key !== ' ' && !isInput(event.target));
    if (act === undefined || !isFree) return;
    event.preventDefault();
    act();
  });
}

/** Makes an SVG shape respond to clicks, Enter and the space bar, like a button. */
export function addSvgPressHandler(shape: SVGElement, act: () => void): void {
  shape.addEventListener('click', act);
  shape.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    act();
  });
}

function isInput(target: EventTarget | null): boolean {
  return target instanceof HTMLInputElement || target instanceof HTMLSelectElement;
}
