/** How a simulated node's clock differs from the true time. It outlives the node's processes. */
import type { VirtualTimeScheduler } from '../scheduler.ts';

export class ClockFaults {
  /** The wall clock minus the true time, and the clock's drift in parts per million. */
  skewMs = 0;
  driftPpm = 0;
  /** Whether the node's periodic timers are stalled, while it still handles frames. */
  missesTicks = false;
  readonly #scheduler: VirtualTimeScheduler;
  /** When the clock stopped; null while it runs. */
  #stoppedMs: number | null = null;

  constructor(scheduler: VirtualTimeScheduler) {
    this.#scheduler = scheduler;
  }

  /** The wall clock minus the true time now, with drift and stops. */
  get offsetMs(): number {
    const { nowMs } = this.#scheduler;
    const runMs = this.#stoppedMs ?? nowMs;
    return this.skewMs + Math.round((runMs * this.driftPpm) / 1_000_000) - (nowMs - runMs);
  }

  /** Stops the wall clock and the periodic timers. Afterwards the clock is late by `forMs`. */
  stop(forMs: number): void {
    if (this.#stoppedMs !== null) return;
    this.#stoppedMs = this.#scheduler.nowMs;
    this.missesTicks = true;
    this.#scheduler.after(forMs, () => {
      if (this.#stoppedMs !== null) this.skewMs -= forMs;
      this.#stoppedMs = null;
      this.missesTicks = false;
    });
  }

  clear(): void {
    this.skewMs = 0;
    this.driftPpm = 0;
    this.missesTicks = false;
    this.#stoppedMs = null;
  }
}
