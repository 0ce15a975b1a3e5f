/** Holds back the timers and the input of a process while it is paused, as by SIGSTOP or a long garbage collection. */
export class ProcessPause {
  /** Null while the process runs. */
  #held: Record<'timer' | 'input', (() => void)[]> | null = null;

  begin(): void {
    this.#held ??= { timer: [], input: [] };
  }

  /** Returns the callbacks that were held. The timers come first, because Node runs them before it reads its sockets. */
  end(): readonly (() => void)[] {
    const { timer = [], input = [] } = this.#held ?? {};
    this.#held = null;
    return [...timer, ...input];
  }

  /** Runs `callback` now, or holds it until the pause ends. */
  run(kind: 'timer' | 'input', callback: () => void): void {
    if (this.#held === null) callback();
    else this.#held[kind].push(callback);
  }
}
