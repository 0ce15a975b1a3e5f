/** Links to one node on which answers queue, so that each needless request delays the later answers. */
export interface SlowLinks {
  readonly answerMs: number;
  /** Whether all peers share one link. */
  readonly isShared: boolean;
}

export const SLOW_LINKS: readonly SlowLinks[] = [
  { answerMs: 2_000, isShared: true },
  { answerMs: 10_000, isShared: false },
  { answerMs: 10_000, isShared: true },
  { answerMs: 30_000, isShared: false },
];

/** Returns a function that queues a peer's answer, and returns how long it takes to arrive. */
export function answerQueue({
  answerMs,
  isShared,
}: SlowLinks): (peer: string, nowMs: number) => number {
  const freeAtMs = new Map<string, number>();
  return (peer, nowMs) => {
    const link = isShared ? '' : peer;
    const arrivesMs = Math.max(nowMs, freeAtMs.get(link) ?? 0) + answerMs;
    freeAtMs.set(link, arrivesMs);
    return arrivesMs - nowMs;
  };
}

/** One slow link for each peer. Like a real link, it shows that an answer is arriving, but not in its first 250 ms. */
export class ObservedLinks {
  readonly #answerMs: number;
  readonly #queue: ReturnType<typeof answerQueue>;
  readonly #answers: { readonly peer: string; readonly arrivesMs: number }[] = [];

  constructor(answerMs: number) {
    this.#answerMs = answerMs;
    this.#queue = answerQueue({ answerMs, isShared: false });
  }

  readonly delayMs = (peer: string, nowMs: number): number => {
    const ms = this.#queue(peer, nowMs);
    this.#answers.push({ peer, arrivesMs: nowMs + ms });
    return ms;
  };

  readonly isReceiving: IsReceiving = (from, nowMs) =>
    this.#answers.some(
      ({ peer, arrivesMs }) =>
        peer === from && nowMs >= arrivesMs - this.#answerMs + 250 && nowMs <= arrivesMs,
    );
}

export type IsReceiving = (peer: string, nowMs: number) => boolean;
