/** Runs jobs one after another, so that no job finds a run in an incomplete state. */

/** If a job takes longer than this, the page shows that it is busy. */
const BUSY_MS = 250;

export class Work {
  readonly #place: HTMLElement;
  #last: Promise<void> = Promise.resolve();

  /** `place`: the element that shows that the page is busy. */
  constructor(place: HTMLElement) {
    this.#place = place;
  }

  /** Runs a job after all earlier ones. */
  add(job: () => Promise<void> | void): Promise<void> {
    const slow = setTimeout(() => this.#place.setAttribute('aria-busy', 'true'), BUSY_MS);
    this.#last = this.#last.then(job).finally(() => {
      clearTimeout(slow);
      this.#place.removeAttribute('aria-busy');
    });
    return this.#last;
  }
}
