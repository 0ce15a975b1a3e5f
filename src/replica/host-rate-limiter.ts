/**
 * L2: the accounts of peers and clients while no replica runs: at startup, during a repair or a state transfer, and
 * between two epochs. That work takes many turns of the event loop, so a flood must not fill them.
 */
import { TokenBucket } from '../base/token-bucket.ts';
import type { ClientId, NodeId } from '../consensus/model/ids.ts';
import type { PeerOrClient } from '../consensus/model/statement.ts';
import { isChangeFrame, isStatusQueryFrame } from '../wire/client.ts';
import { PeerRateLimiter } from './peers/peer-rate-limiter.ts';
import { configurationReadUs, DROPPED_SHARE, frameReadUs, WORK_COST_US } from './work.ts';

/** A tenth of a processor core, which is 1,800 refusals a second. */
const ANSWERS_US = { max: 100_000, perSecond: 100_000 } as const;

/** Times are monotonic milliseconds. */
export class HostRateLimiter {
  /** Client ids are longer than node ids, so both fit into one table. */
  readonly #reading = new PeerRateLimiter();
  readonly #refusals = new Map<ClientId, TokenBucket>();
  /** Reports have their own budget, so that an operator sees the progress of a node under a busy key. */
  readonly #reports = new Map<ClientId, TokenBucket>();

  /**
   * Returns for how many milliseconds to pause reading from the sender. A client pays for its traffic as for dropped
   * frames, so only a flood pauses a key's connections, and has its handshakes rejected.
   */
  charge(role: PeerOrClient, id: string, us: number, nowMs: number): number {
    this.#reading.charge(id as NodeId, role === 'client' ? DROPPED_SHARE * us : us, nowMs);
    return this.#reading.waitMs(id as NodeId, nowMs);
  }

  /** Charges a client for a frame, and returns whether to answer it. A client repeats what gets no answer (C4). */
  admitClientFrame(client: ClientId, frame: Uint8Array, nowMs: number): boolean {
    this.charge('client', client, WORK_COST_US.frame, nowMs);
    const isStatus = isStatusQueryFrame(frame);
    const budgets = isStatus ? this.#reports : this.#refusals;
    const budget = budgets.get(client) ?? new TokenBucket(ANSWERS_US);
    budgets.set(client, budget);
    if (!budget.has(nowMs)) return false;
    const contentUs = isChangeFrame(frame) ? configurationReadUs(frame.length) : 0;
    const answerUs = WORK_COST_US.answer + (isStatus ? WORK_COST_US.statusReport : 0);
    budget.take(frameReadUs(frame.length) + contentUs + answerUs, nowMs);
    return true;
  }
}
