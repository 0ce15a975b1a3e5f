/** Limits how often a peer's messages can make this node act. */
import type { NodeId } from '../model/ids.ts';
import type { TangaroaState } from './state.ts';

/**
 * Actions that a node takes at most once per heartbeat interval for each peer. Each kind of message has a limit of its
 * own, because one that is sent in every interval would keep the others back indefinitely.
 */
type RateLimitedAction =
  /** M5, S2: sends the proof of this node's term. */
  | 'prove-term'
  /** M5: sends the proof that the peer's epoch has ended. */
  | 'prove-epoch'
  /** M5: requests either proof, with the same message. */
  | 'ask'
  /** M6: uses a Response as a reason to fetch. */
  | 'hint'
  /** B6: stores a Response for rollback detection. */
  | 'keep'
  /** B6: sends that Response back to its signer. */
  | 'remind';

export function isWithinPeerRateLimit(
  s: TangaroaState,
  action: RateLimitedAction,
  peer: NodeId,
): boolean {
  const { heartbeatIntervalMs } = s.configuration.parameters;
  const lastMs = s.lastActionMs.get(`${action} ${peer}`) ?? -Infinity;
  return s.now.monotonicMs - lastMs >= heartbeatIntervalMs;
}

export function chargePeerRateLimit(
  s: TangaroaState,
  action: RateLimitedAction,
  peer: NodeId,
): void {
  s.lastActionMs.set(`${action} ${peer}`, s.now.monotonicMs);
}
