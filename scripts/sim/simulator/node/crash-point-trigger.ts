/** Interrupts a process while it writes or sends. */
export class CrashPointTrigger {
  #pending: { left: number; readonly act: () => void } | null = null;

  /** Calls `act`, such as a crash, at the `count`-th interruptible point from now. */
  plan(count: number, act: () => void): void {
    this.#pending = { left: count, act };
  }

  cancel(): void {
    this.#pending = null;
  }

  /** Called at each interruptible point. */
  touch(): void {
    if (this.#pending === null || this.#pending.left-- > 0) return;
    const { act } = this.#pending;
    this.#pending = null;
    act();
  }
}
