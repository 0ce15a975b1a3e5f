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
