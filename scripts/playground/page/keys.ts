/** The keyboard: the space bar plays and pauses, the arrows step, and N continues with the next step of a lesson. */

export interface KeyboardShortcutDeps {
  readonly toggle: () => void;
  readonly step: (direction: 1 | -1) => void;
  readonly next: () => void;
}

const FIELDS = 'input, select';
/** Only the space bar operates these from the keyboard. Buttons have Enter. */
const CHOICES = 'select, [type="checkbox"]';
const TEXT_FIELDS = 'input:not([type="checkbox"], [type="range"])';

export function bindKeyboardShortcuts({ toggle, step, next }: KeyboardShortcutDeps): void {
  let isFocusByPointer = false;
  addEventListener('pointerdown', () => (isFocusByPointer = true), true);
  addEventListener('keydown', (event) => {
    const { key, target } = event;
    if (key === 'Tab') isFocusByPointer = false;
    const act = { ' ': toggle, ArrowRight: () => step(1), ArrowLeft: () => step(-1), n: next }[key];
    if (act === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
    const spaceTakers = isFocusByPointer ? TEXT_FIELDS : `${TEXT_FIELDS}, ${CHOICES}`;
    if (target instanceof Element && target.matches(key === ' ' ? spaceTakers : FIELDS)) return;
    event.preventDefault();
    if (key !== ' ' || !event.repeat) act();
  });
}

/** Makes an SVG shape respond to clicks and Enter, like a button. */
export function addSvgPressHandler(shape: SVGElement, act: () => void): void {
  shape.addEventListener('click', act);
  shape.addEventListener('keydown', (event) => {
    if (event.key === 'Enter') act();
  });
}
