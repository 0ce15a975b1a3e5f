/**
 * Holds back the timers and the input of a process while it is stopped, as by SIGSTOP or a long garbage collection, and
 * while it reads its state.
 */
import type { VirtualTimeScheduler } from '../scheduler.ts';

type PauseCause = 'stopped' | 'reading';

export class ProcessPause {
  readonly #causes = new Set<PauseCause>();
  readonly #held: Record<'timer' | 'input', (() => void)[]> = { timer: [], input: [] };

  begin(cause: PauseCause): void {
    this.#causes.add(cause);
  }

  /**
   * Schedules the callbacks that were held, unless another cause remains. The timers come first, because Node runs them
   * before it reads its sockets.
   */
  end(cause: PauseCause, scheduler: Pick<VirtualTimeScheduler, 'after'>): void {
    if (!this.#causes.delete(cause) || this.#causes.size > 0) return;
    for (const kind of ['timer', 'input'] as const)
      for (const held of this.#held[kind].splice(0)) scheduler.after(0, () => this.run(kind, held));
  }

  /** Runs `callback` now, or holds it until the pause ends. */
  run(kind: 'timer' | 'input', callback: () => void): void {
    if (this.#causes.size === 0) callback();
    else this.#held[kind].push(callback);
  }
}
