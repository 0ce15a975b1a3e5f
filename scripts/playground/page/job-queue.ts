/** Runs asynchronous jobs one after another, so that no job sees a simulation that another job is still changing. */

/** If a job takes longer than this, the page shows that it is busy. */
const BUSY_MS = 250;

export class SerialJobQueue {
  readonly #indicator: HTMLElement;
  #last: Promise<void> = Promise.resolve();

  /** `indicator` is the element that gets `aria-busy` during a slow job. */
  constructor(indicator: HTMLElement) {
    this.#indicator = indicator;
  }

  add(job: () => Promise<void> | void): Promise<void> {
    const slow = setTimeout(() => this.#indicator.setAttribute('aria-busy', 'true'), BUSY_MS);
    this.#last = this.#last.then(job).finally(() => {
      clearTimeout(slow);
      this.#indicator.removeAttribute('aria-busy');
    });
    return this.#last;
  }
}
