/**
 * Limits that the cluster must keep under attack by at most f members. `docs/fault-model.md` has the rules behind them.
 */
export const ATTACK_TOLERANCES = {
  /** The share of the throughput that an attack by a follower or an outsider may cost. */
  takenMax: 0.25,
  /** The throughput is judged by the median of at least this many rounds, because a single round is too noisy. */
  takenRounds: 3,
  /**
   * After one faulty leader, the cluster must acknowledge writes again within this many election timeouts.
   * `allowedOutage` computes the limit for several in a row.
   */
  timeoutsMax: 3,
  /**
   * The limit for a single client. It covers the time until the client sends to all nodes (C4), the request timeout of
   * the voters that then have its request (S1), an election, and the wait before it.
   */
  victimTimeoutsMax: 5,
  /** The memory limit of each honest node. */
  peakBytesMax: 512 * 2 ** 20,
} as const;
