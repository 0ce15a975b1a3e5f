/** Limits a rate, however irregularly `due` is called. */
export class Pace {
  readonly #intervalMs: number;
  #nextMs: number | null = null;

  constructor(perSecond: number) {
    this.#intervalMs = 1_000 / perSecond;
  }

  /** Returns how often to act since the last call. Pauses of more than a second are not made up for. */
  due(nowMs: number): number {
    this.#nextMs = Math.max(this.#nextMs ?? nowMs, nowMs - 1_000);
    if (this.#nextMs > nowMs) return 0;
    const times = Math.floor((nowMs - this.#nextMs) / this.#intervalMs) + 1;
    this.#nextMs += times * this.#intervalMs;
    return times;
  }
}

/** Returns a function that acts at most once in this time. */
export function every<T extends { readonly nowMs: number }>(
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
