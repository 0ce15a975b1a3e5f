/** Limits how often a peer's messages can make this node act. */
import type { NodeId } from '../model/ids.ts';
import type { TangaroaState } from './state.ts';

/**
 * Actions that a node takes at most once per heartbeat interval for each peer. `prove` sends the proof of its term or
 * epoch, and `ask` requests such a proof. `hint` uses a Response as a reason to fetch. `keep` stores a Response for
 * rollback detection, and `remind` sends it back to its signer (B6).
 */
type RateLimitedAction = 'prove' | 'ask' | 'hint' | 'keep' | 'remind';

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
