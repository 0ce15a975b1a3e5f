/** A clock that only advances when a test moves it. Between two events, all pending promises run. */
import type { ClientClock } from '../../src/client/ports.ts';
import { VirtualTimeScheduler } from '../../scripts/sim/simulator/scheduler.ts';

/** Resolves when all promises that do not need time have run. */
function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

export class FakeClock implements ClientClock {
  readonly #events = new VirtualTimeScheduler();
  #deferred: (() => void)[] = [];
  /** The time of the wall clock at the start. */
  wallStartMs = 1_700_000_000_000;

  monotonicMs(): number {
    return this.#events.nowMs;
  }

  wallMs(): number {
    return this.wallStartMs + this.#events.nowMs;
  }

  after(delayMs: number, run: () => void): void {
    this.#events.after(delayMs, run);
  }

  every(intervalMs: number, callback: () => void): () => void {
    let stopped = false;
    const turn = (): void => {
      if (stopped) return;
      callback();
      this.after(intervalMs, turn);
    };
    this.after(intervalMs, turn);
    return () => (stopped = true);
  }

  defer(callback: () => void): void {
    this.#deferred.push(callback);
  }

  async advance(byMs: number): Promise<void> {
    const endMs = this.monotonicMs() + byMs;
    await this.#settle();
    this.after(byMs, () => undefined);
    while ((this.#events.nextMs ?? Infinity) <= endMs) {
      this.#events.step();
      await this.#settle();
    }
  }

  /** Moves the clock until `promise` has settled, and returns its result. Fails after `limitMs`. */
  async until<T>(promise: Promise<T>, limitMs = 120_000): Promise<T> {
    let done = false;
    const mark = (): void => void (done = true);
    promise.then(mark, mark);
    const endMs = this.monotonicMs() + limitMs;
    for (;;) {
      await this.#settle();
      if (done) return promise;
      if (this.monotonicMs() >= endMs) throw new Error(`nothing happened within ${limitMs} ms`);
      await this.advance(5);
    }
  }

  /** Returns the error of `promise`. */
  async failureOf(promise: Promise<unknown>, limitMs?: number): Promise<unknown> {
    const outcome = promise.then(
      (value) => ({ value }),
      (error: unknown) => ({ error }),
    );
    const result = await this.until(outcome, limitMs);
    if ('error' in result) return result.error;
    throw new Error(`it succeeded: ${String(result.value)}`);
  }

  async #settle(): Promise<void> {
    do {
      await settled();
      const deferred = this.#deferred;
      this.#deferred = [];
      for (const callback of deferred) callback();
      if (deferred.length > 0) await settled();
    } while (this.#deferred.length > 0);
  }
}
