/**
 * F1, F6: bounds how long an honest node stays behind after the faults. The liveness bound allows minutes for elections,
 * so it cannot notice a slow fetch. This bound begins when the cluster commits again.
 */
import { limits } from '../../../src/base/limits.ts';
import { faultsTolerated } from '../../../src/consensus/model/quorum.ts';
import { SNAPSHOT_PARTS_IN_FLIGHT } from '../../../src/replica/snapshots/ports.ts';
import { InvariantViolation } from './checkers/checker.ts';
import type { SimCluster } from './cluster.ts';
import { livenessBoundMs } from './liveness.ts';
import type { SimNode } from './node/node.ts';

/** The longest timeout that an outage leaves behind: of a request for a snapshot part, and of a fetch. */
const PART_TIMEOUT_MS = 3_000;
const FETCH_TIMEOUT_HEARTBEATS = 16;
/** A node may need to repair its log, install a snapshot, and then fetch. */
const STAGES = 3;
/** The round trips that a stage may take, besides one for each full answer. */
const ROUND_TRIPS = 10;
/** How often a node may download all parts that a peer holds, because newer snapshots can overtake a download. */
const DOWNLOADS_MAX = 3;

/** F7 promises nothing while writes outrun every download, as they can with the simulator's tiny snapshots. */
export interface PausableLoad {
  readonly pause: () => void;
  /** Whether a check has paused the load for that reason. */
  isPausedEarly: boolean;
}

/**
 * Call this when the faults end. The returned check throws if an honest member takes too long to apply what was committed
 * by then. It returns whether none is behind any more.
 *
 * If `load` outruns every download, the check pauses it, and the bound begins once more. A later check of the same load
 * then waits for no commit.
 */
export function catchUpCheck(world: SimCluster, load?: PausableLoad): () => boolean {
  const { history, checkers, scheduler } = world;
  const goal = checkers.agreement.highest;
  const baseMs = catchUpBoundMs(world, goal);
  const behind = new Set(history.configuration.members.map(({ id }) => id));
  const downloadMsOf = downloadAllowance(world, behind);
  const isOutrun = outrunCheck(world, behind);
  let sinceMs = load?.isPausedEarly === true ? scheduler.nowMs : Infinity;
  return () => {
    if (world.hasTooManyTraitors) return true;
    if (checkers.agreement.highest > goal) sinceMs = Math.min(sinceMs, scheduler.nowMs);
    for (const node of world.honestNodes) {
      const { id, status, isReady, isInstalled } = node;
      const isMember = history.configuration.members.some((member) => member.id === id);
      if (!isMember || !isInstalled || (isReady && status.applied >= goal)) behind.delete(id);
      if (!behind.has(id)) continue;
      const boundMs = baseMs + downloadMsOf(node);
      if (scheduler.nowMs - sinceMs <= boundMs) continue;
      if (load?.isPausedEarly === false && isOutrun()) {
        load.pause();
        load.isPausedEarly = true;
        sinceMs = scheduler.nowMs;
        continue;
      }
      const text = `${id} has not caught up ${boundMs} ms after the healed cluster committed again: it has applied ${status.applied} of ${goal} entries`;
      throw new InvariantViolation('liveness', text);
    }
    return world.honestNodes.every(({ id }) => !behind.has(id));
  };
}

/**
 * Runs with the clients' load until `check` finds no member behind. Each must then also apply what was committed
 * meanwhile, because one snapshot passes the first check, even if the node never gets the entries above it.
 */
export async function catchUpUnderLoad(
  world: SimCluster,
  check: () => boolean,
  load?: PausableLoad,
): Promise<void> {
  const untilMs = world.scheduler.nowMs + livenessBoundMs(world);
  await world.run(untilMs, check);
  await world.run(untilMs, catchUpCheck(world, load));
}

/**
 * A large value makes thousands of the simulator's tiny parts. A node gets time for those that it has really stored, up
 * to a limit, so that an endless download fails the check.
 */
function downloadAllowance(
  world: SimCluster,
  behind: ReadonlySet<string>,
): (node: SimNode) => number {
  let offered = 0;
  const counts = new Map<SimNode, { readonly held: number; readonly stored: number }>();
  return (node) => {
    const held = node.directory.parts.fileCount;
    const last = counts.get(node) ?? { held, stored: 0 };
    const stored = last.stored + Math.max(0, held - last.held);
    counts.set(node, { held, stored });
    for (const peer of world.honestNodes)
      if (!behind.has(peer.id)) offered = Math.max(offered, peer.directory.parts.fileCount);
    const allowed = Math.min(stored, DOWNLOADS_MAX * offered);
    return Math.floor(allowed / SNAPSHOT_PARTS_IN_FLIGHT) * roundTripMsOf(world.plan);
  };
}

/** Reports whether each voter that is up to date has since made more new parts than all of them together could have sent. */
function outrunCheck(world: SimCluster, behind: ReadonlySet<string>): () => boolean {
  const { scheduler, history } = world;
  const beganMs = scheduler.nowMs;
  const before = new Map(
    world.honestNodes.map(({ directory: { parts } }) => [parts, parts.createdCount]),
  );
  return () => {
    const created = world.honestNodes
      .filter(({ id }) => !behind.has(id) && history.configuration.voters.includes(id))
      .map(({ directory: { parts } }) => parts.createdCount - (before.get(parts) ?? 0));
    // The mean round trip takes about half as long as the slowest.
    const roundTrips = (scheduler.nowMs - beganMs) / (roundTripMsOf(world.plan) / 2);
    const sendable = created.length * SNAPSHOT_PARTS_IN_FLIGHT * roundTrips;
    return created.length > 0 && created.every((count) => count > sendable);
  };
}

function roundTripMsOf({ healedDelayMsMax, syncMsMax }: SimCluster['plan']): number {
  return 2 * (healedDelayMsMax + syncMsMax);
}

/** In each stage and each missed epoch, every faulty peer may hold the node for one timeout. */
function catchUpBoundMs({ history, honestNodes, plan }: SimCluster, entries: number): number {
  const { epoch, voters, parameters } = history.configuration;
  const missedEpochs = Math.max(
    0,
    ...honestNodes.map(({ up, status }) => (up ? epoch - status.epoch : 0)),
  );
  const roundTripMs = roundTripMsOf(plan);
  const timeoutMs = FETCH_TIMEOUT_HEARTBEATS * parameters.heartbeatIntervalMs;
  const stageMs = faultsTolerated(voters.length) * timeoutMs + ROUND_TRIPS * roundTripMs;
  const answers = Math.ceil(entries / limits.fetchEntriesTarget);
  return (
    Math.max(PART_TIMEOUT_MS, timeoutMs) + (STAGES + missedEpochs) * stageMs + answers * roundTripMs
  );
}
