/** Runs jobs one after another, so that no job finds a run in an incomplete state. */

/** If a job takes longer than this, the page shows that it is busy. */
const BUSY_MS = 250;

export class Work {
  readonly #place: HTMLElement;
  #last: Promise<void> = Promise.resolve();

  /** `indicator` is the element that gets `aria-busy` during a slow job. */
  constructor(place: HTMLElement) {
    this.#place = place;
  }

  add(job: () => Promise<void> | void): Promise<void> {
    const slow = setTimeout(() => this.#place.setAttribute('aria-busy', 'true'), BUSY_MS);
    this.#last = this.#last.then(job).finally(() => {
      clearTimeout(slow);
      this.#place.removeAttribute('aria-busy');
    });
    return this.#last;
  }
}
