/**
 * Finds voters that make no progress although entries commit, whatever the cause. The result serves only monitoring.
 *
 * The core cannot tell: it drops a Response unverified once a quorum has answered (M6), so it may never count the
 * slowest voter. This module gets all Responses, and verifies the highest of each voter once a second (M1). A voter
 * that lags is not stuck while it advances, because it catches up when a quorum needs it.
 */
import { limits } from '../../base/limits.ts';
import type { CoreStatus } from '../../consensus/core.ts';
import { tickIntervalMs, type Configuration } from '../../consensus/model/configuration.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import { crashOnlyFaultModel, highestValueOfQuorum } from '../../consensus/model/quorum.ts';
import type { StatusReport } from '../../wire/report.ts';

const CHECK_MS = 1_000;
/** The signatures that a voter can cost in one check. More forged Responses than this act like a lost one. */
const CLAIMS_MAX = 4;
/** Longer than a node needs to report a stall of its own disk. Clusters with long timeouts wait longer. */
const [STUCK_MS_MIN, STUCK_REQUEST_TIMEOUTS] = [15_000, 4];

/** For how long a voter must owe a Response to count as stuck. */
export function stuckAfterMs({ parameters }: Configuration): number {
  return Math.max(STUCK_MS_MIN, STUCK_REQUEST_TIMEOUTS * parameters.requestTimeoutMs);
}

/** What a Response says, before its signature is verified. */
export interface AcceptanceClaim {
  readonly index: number;
  readonly verify: () => boolean;
}

interface VoterProgress {
  /** The newest claims since the last check. */
  readonly claims: AcceptanceClaim[];
  /** The highest index that the voter has reported as accepted. */
  accepted: number;
  /** The wall time from which this node has received the voter's messages. Responses to older entries may be lost. */
  sinceMs: number;
  /** For how long the voter has owed a Response. It counts ticks, which leave out this node's own pauses. */
  owedMs: number;
}

export interface StuckVoterDetectorDeps {
  readonly self: NodeId;
  readonly configuration: Configuration;
  readonly status: () => Pick<CoreStatus, 'committed' | 'progress' | 'timeMs'>;
  readonly wallMs: () => number;
}

export class StuckVoterDetector {
  readonly #deps: StuckVoterDetectorDeps;
  readonly #voters = new Map<NodeId, VoterProgress>();
  #uncheckedMs = 0;

  constructor(deps: StuckVoterDetectorDeps) {
    this.#deps = deps;
    for (const id of deps.configuration.voters)
      if (id !== deps.self)
        this.#voters.set(id, { claims: [], accepted: 0, sinceMs: deps.wallMs(), owedMs: 0 });
  }

  /** A voter that returns gets a fresh start, because it may have caught up without a Response (D6, K6). */
  connected(peer: NodeId): void {
    const voter = this.#voters.get(peer);
    if (voter !== undefined)
      Object.assign(voter, { claims: [], accepted: 0, sinceMs: this.#deps.wallMs(), owedMs: 0 });
  }

  claimed(peer: NodeId, claim: AcceptanceClaim): void {
    const voter = this.#voters.get(peer);
    if (voter === undefined || claim.index <= voter.accepted) return;
    if (voter.claims.push(claim) > CLAIMS_MAX) voter.claims.shift();
  }

  /** Records an index from a verified Response. */
  accepted(peer: NodeId, index: number): void {
    const voter = this.#voters.get(peer);
    if (voter === undefined || index <= voter.accepted) return;
    voter.accepted = index;
    voter.owedMs = 0;
  }

  tick(): void {
    this.#uncheckedMs += tickIntervalMs(this.#deps.configuration.parameters);
    if (this.#uncheckedMs < CHECK_MS) return;
    this.#check(this.#uncheckedMs);
    this.#uncheckedMs = 0;
  }

  status(): Pick<StatusReport, 'stuckVoters'> {
    const limitMs = stuckAfterMs(this.#deps.configuration);
    const stuckVoters = [...this.#voters].flatMap(([node, { owedMs }]) =>
      owedMs < limitMs ? [] : [{ node, forMs: Math.round(owedMs) }],
    );
    return stuckVoters.length === 0 ? {} : { stuckVoters };
  }

  #verifyClaims(): void {
    for (const [id, { claims, accepted }] of this.#voters) {
      const highest = claims
        .splice(0)
        .sort((a, b) => b.index - a.index)
        .find(({ index, verify }) => index > accepted && verify());
      if (highest !== undefined) this.accepted(id, highest.index);
    }
  }

  #check(elapsedMs: number): void {
    const { committed, progress, timeMs = 0 } = this.#deps.status();
    // In plain Raft only the leader gets answers, and its core counts them all.
    for (const { node, accepted } of progress) this.accepted(node, accepted);
    this.#verifyClaims();
    const acceptedBy = (id: NodeId): number => this.#voters.get(id)?.accepted ?? committed.index;
    const ofMajority = highestValueOfQuorum(
      this.#deps.configuration.voters,
      acceptedBy,
      crashOnlyFaultModel,
    );
    // N2: no honest voter is further ahead, so a higher claim does not excuse a voter from later entries.
    const plausibleMax = Math.max(committed.index, ofMajority) + 2 * limits.acceptAheadMax;
    for (const voter of this.#voters.values()) {
      // A voter owes only what a majority has reported. If this node misses the Responses of many, the fault is its own.
      const isBehind = voter.accepted < Math.min(committed.index, ofMajority);
      const isInvented = voter.accepted > plausibleMax;
      const isOwed = progress.length > 0 && timeMs > voter.sinceMs && (isBehind || isInvented);
      voter.owedMs = isOwed ? voter.owedMs + elapsedMs : 0;
    }
  }
}
