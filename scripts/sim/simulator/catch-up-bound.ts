/**
 * F1, F6: bounds how long an honest node stays behind after the faults. The liveness bound allows minutes for elections,
 * so it cannot notice a slow fetch. This bound begins when the cluster commits again.
 */
import { limits } from '../../../src/base/limits.ts';
import { faultsTolerated } from '../../../src/consensus/model/quorum.ts';
import { InvariantViolation } from './checkers/checker.ts';
import type { SimCluster } from './cluster.ts';

/** The longest timeout that an outage leaves behind: of a request for a snapshot part, and of a fetch. */
const PART_TIMEOUT_MS = 3_000;
const FETCH_TIMEOUT_HEARTBEATS = 16;
/** A node may need to repair its log, install a snapshot, and then fetch. */
const STAGES = 3;
/** The round trips that a stage may take, besides one for each full answer. */
const ROUND_TRIPS = 10;

/**
 * Call this when the faults end. The returned check throws if an honest member takes too long to apply what was committed
 * by then.
 */
export function catchUpCheck(world: SimCluster): () => void {
  const { history, checkers, scheduler } = world;
  const goal = checkers.agreement.highest;
  const boundMs = catchUpBoundMs(world, goal);
  const behind = new Set(history.configuration.members.map(({ id }) => id));
  let sinceMs = Infinity;
  return () => {
    if (world.hasTooManyTraitors) return;
    if (checkers.agreement.highest > goal) sinceMs = Math.min(sinceMs, scheduler.nowMs);
    for (const { id, status, isReady, isInstalled } of world.honestNodes) {
      const isMember = history.configuration.members.some((member) => member.id === id);
      if (!isMember || !isInstalled || (isReady && status.applied >= goal)) behind.delete(id);
      if (!behind.has(id) || scheduler.nowMs - sinceMs <= boundMs) continue;
      const text = `${id} has not caught up ${boundMs} ms after the healed cluster committed again: it has applied ${status.applied} of ${goal} entries`;
      throw new InvariantViolation('liveness', text);
    }
  };
}

/** In each stage and each missed epoch, every faulty peer may hold the node for one timeout. */
function catchUpBoundMs({ history, honestNodes, plan }: SimCluster, entries: number): number {
  const { epoch, voters, parameters } = history.configuration;
  const missedEpochs = Math.max(
    0,
    ...honestNodes.map(({ up, status }) => (up ? epoch - status.epoch : 0)),
  );
  const roundTripMs = 2 * (plan.healedDelayMsMax + plan.syncMsMax);
  const timeoutMs = FETCH_TIMEOUT_HEARTBEATS * parameters.heartbeatIntervalMs;
  const stageMs = faultsTolerated(voters.length) * timeoutMs + ROUND_TRIPS * roundTripMs;
  const answers = Math.ceil(entries / limits.fetchEntriesTarget);
  return (
    Math.max(PART_TIMEOUT_MS, timeoutMs) + (STAGES + missedEpochs) * stageMs + answers * roundTripMs
  );
}
