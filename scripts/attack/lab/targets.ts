/**
 * Limits that the cluster must keep under attack by at most f members. `docs/fault-model.md` has the rules behind them.
 */
import { limits } from '../../../src/base/limits.ts';
import { faultsTolerated } from '../../../src/consensus/model/quorum.ts';
import type { AttackerScope, LabAttack } from '../attack.ts';

export const ATTACK_TOLERANCES = {
  /** The share of the throughput that an attack by a follower or an outsider may cost. */
  takenMax: 0.25,
  /** The throughput is judged by the median of at least this many rounds, because a single round is too noisy. */
  takenRounds: 3,
  /**
   * After one faulty leader, the cluster must acknowledge writes again within this many election timeouts.
   * `timeLimitsOf` computes the limit for several in a row.
   */
  timeoutsMax: 3,
  /**
   * The limit for a single client. It covers the time until the client sends to all nodes (C4), the request timeout of
   * the voters that then have its request (S1), an election, and the wait before it.
   */
  victimTimeoutsMax: 5,
  /** A leader answers within about this time on average, or loses its term within `slowForMs` (S5). */
  slowMs: 100,
  slowForMs: 7_000,
  /** It loses its term within this time if it delays every write. */
  delaysForMs: 3_000,
  /** The memory limit of each honest node. */
  peakBytesMax: limits.nodeMemoryBytesMax,
} as const;

/** A faulty leader may slow the cluster down until it is deposed. A follower, an outsider or a damaged disk may not. */
export function measuresThroughput({ by }: Pick<LabAttack, 'by'>, rounds: number): boolean {
  return by !== 'leader' && rounds >= ATTACK_TOLERANCES.takenRounds;
}

export interface TimeLimits {
  /** The longest time without any answer. */
  readonly outageMs: number;
  /** The longest time that one operation may wait. */
  readonly waitMs: number;
  /** The mean latency from which a leader counts as slow. */
  readonly slowMs: number;
  /** How long leaders may be slow; null if the attacker runs no member that could lead. */
  readonly slowForMs: number | null;
  /** How long they may delay every write. */
  readonly delaysForMs: number;
}

/** S3, S5: timeouts and the limit for slowness double at most this often. */
const DOUBLINGS_MAX = 6;

/**
 * Faulty leaders may follow each other, and each may double the limits of the next (S3, S5). More than f attackers get
 * no more time than f, because the question is whether they can do what f cannot.
 */
export function timeLimitsOf(
  { attack: { by }, nodes, rogues }: AttackerScope & { readonly attack: Pick<LabAttack, 'by'> },
  electionTimeoutMs: number,
): TimeLimits {
  const { timeoutsMax, victimTimeoutsMax, slowMs, slowForMs, delaysForMs } = ATTACK_TOLERANCES;
  const leaders = by === 'leader' ? Math.max(1, Math.min(rogues, faultsTolerated(nodes))) : 1;
  const factors = Array.from({ length: leaders }, (_, at) => 2 ** Math.min(at, DOUBLINGS_MAX));
  const timeoutMs = electionTimeoutMs * factors.reduce((sum, factor) => sum + factor);
  return {
    outageMs: timeoutsMax * timeoutMs,
    waitMs: victimTimeoutsMax * timeoutMs,
    slowMs: slowMs * Math.max(...factors),
    slowForMs: by === 'leader' || by === 'follower' ? leaders * slowForMs : null,
    delaysForMs: Math.max(leaders * delaysForMs, timeoutsMax * timeoutMs),
  };
}

/**
 * S5: the mean latency that voters accept on a machine on which writes usually take `usualMs`. They allow a leader two
 * ticks and three rounds, and an answer takes another round.
 */
export function toleratedLatencyMs(
  { slowMs }: Pick<TimeLimits, 'slowMs'>,
  usualMs: number,
): number {
  return Math.max(slowMs, (slowMs / ATTACK_TOLERANCES.slowMs) * (50 + 4 * usualMs));
}

/** The time that an attack may need to take effect. */
const ONSET_MS = 2_000;

/** An attack outlasts every limit. A shorter one could not break the guarantee, and so would not test it. */
export function attackDurationMs(seconds: number, { waitMs, slowForMs }: TimeLimits): number {
  return Math.max(1_000 * seconds, Math.max(waitMs, slowForMs ?? 0) + ONSET_MS);
}
