/** Limits a rate, however irregularly `due` is called. */
export class RatePacer {
  readonly #intervalMs: number;
  #nextMs: number | null = null;

  constructor(perSecond: number) {
    this.#intervalMs = 1_000 / perSecond;
  }

  /** Returns how many actions have become due since the last call. At most one second of backlog counts. */
  due(nowMs: number): number {
    this.#nextMs = Math.max(this.#nextMs ?? nowMs, nowMs - 1_000);
    if (this.#nextMs > nowMs) return 0;
    const times = Math.floor((nowMs - this.#nextMs) / this.#intervalMs) + 1;
    this.#nextMs += times * this.#intervalMs;
    return times;
  }
}

/** Returns a function that calls `act` at most once per interval. */
export function throttle<T extends { readonly nowMs: number }>(
  intervalMs: number,
  act: (me: T) => void,
): (me: T) => void {
  let nextMs = -Infinity;
  return (me) => {
    if (me.nowMs < nextMs) return;
    nextMs = me.nowMs + intervalMs;
    act(me);
  };
}
