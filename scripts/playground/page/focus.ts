/** Keeps the keyboard's focus in place when a redraw removes or disables the control that has it. */

const CONTROLS = 'button:enabled, input:enabled, select:enabled, a[href], [tabindex="0"]';

export class FocusKeeper {
  /** The focused control and its ancestors, the innermost first. */
  #path: readonly Element[] = [];
  /** After a click, Enter must not press a button that the user has not chosen. */
  #usesPointer = false;

  constructor() {
    addEventListener('pointerdown', () => (this.#usesPointer = true), true);
    addEventListener('keydown', () => (this.#usesPointer = false), true);
    // A handler may remove its own control before the next redraw.
    for (const type of ['keydown', 'click']) addEventListener(type, () => this.#note(), true);
  }

  redraw(draw: () => void): void {
    this.#note();
    draw();
    const [control, ...ancestors] = this.#path;
    if (control === undefined || isUsable(control)) return;
    this.#path = [];
    if (this.#usesPointer) return;
    for (const ancestor of ancestors) {
      const near = [...ancestor.querySelectorAll<HTMLElement>(CONTROLS)].filter(isUsable);
      const heir = near.find((each) => nameOf(each) === nameOf(control)) ?? near[0];
      if (heir !== undefined) return heir.focus({ preventScroll: true });
    }
  }

  #note(): void {
    const { activeElement, body } = document;
    if (activeElement === body) {
      // If the control is still there, the user has left it.
      if (this.#path[0] !== undefined && isUsable(this.#path[0])) this.#path = [];
      return;
    }
    const path: Element[] = [];
    for (let at = activeElement; at !== null; at = at.parentElement) path.push(at);
    this.#path = path;
  }
}

function isUsable(control: Element): boolean {
  return !control.matches(':disabled') && control.getClientRects().length > 0;
}

function nameOf(control: Element): string | null {
  return control.getAttribute('name') ?? control.textContent;
}
