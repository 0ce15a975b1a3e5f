/**
 * Catch-up seeds (F7, F8, K4). Writes use a steady share of one node's link, and never stop. The node misses some of them,
 * and must catch up with the rest of its link, without causing an election.
 */
import { limits } from '../../../../src/base/limits.ts';
import type { ClientId, NodeId } from '../../../../src/consensus/model/ids.ts';
import { addNodeAsStandby, replaceVoters } from '../changes/next-node-change.ts';
import { CalmChecker } from '../checkers/calm.ts';
import { InvariantViolation } from '../checkers/checker.ts';
import { openClientInSimulator, simulatedClientClock } from '../clients/library.ts';
import type { SimCluster } from '../cluster.ts';
import type { SimNode } from '../node/node.ts';
import type { SimCatchUpPlan } from '../plan.ts';
import { NarrowLink } from './narrow-link.ts';

const SETTLE_MS = 1_500;
/** A node keeps up if it has applied what was committed this long ago. */
const LAG_MS_MAX = 1_000;
const KEEPING_UP_MS = 2_500;
/** The bound is a multiple of the time that the free part of the link needs, plus the timeouts of a return. */
const SLOWDOWN_MAX = 4;
const TIMEOUTS_MS = 15_000;

export interface CatchUpOutcome {
  readonly answered: number;
  readonly healedMs: number;
  readonly boundMs: number;
  /** The bytes on the node's link for each byte that was written. */
  readonly amplification: number;
}

export async function runCatchUp(world: SimCluster, plan: SimCatchUpPlan): Promise<CatchUpOutcome> {
  const node = world.nodes[world.plan.nodes - (isNewNode(plan) ? 0 : 1)] as SimNode;
  const link = new NarrowLink(world, node.id, plan);
  world.network.shaper = link;
  if (world.clients.administrator) world.clients.administrator.isPatient = true;
  for (const each of world.nodes) each.start();
  await runFor(world, SETTLE_MS);
  if (plan.incident === null || plan.incident === 'silent peer') forbidElections(world);
  const load = startLoad(world, plan);
  await runFor(world, SETTLE_MS);
  await stayAway(world, node, plan);
  const sinceMs = world.scheduler.nowMs;
  await causeIncident(world, node, plan);
  const boundMs = catchUpBoundMs(plan, world.plan.nodes);
  const healedMs = (await awaitCatchUp(world, node, sinceMs + boundMs)) - sinceMs;
  const { answered } = load;
  const amplification = link.carriedBytes / (answered * plan.valueBytes);
  return { answered, healedMs, boundMs, amplification };
}

function isNewNode({ absence }: SimCatchUpPlan): boolean {
  return absence === 'new learner' || absence === 'new standby';
}

function runFor(world: SimCluster, ms: number): Promise<void> {
  return world.run(world.scheduler.nowMs + ms);
}

function forbidElections({ checkers }: SimCluster, entersOldTerm?: (id: NodeId) => boolean): void {
  checkers.add(new CalmChecker(() => Infinity, entersOldTerm));
}

function writtenBytesPerMs({ linkBytesPerMs, loadPercent }: SimCatchUpPlan): number {
  return (linkBytesPerMs * loadPercent) / 100;
}

function startLoad(world: SimCluster, plan: SimCatchUpPlan): { readonly answered: number } {
  const { valueBytes, stateBytes, backupEveryMs } = plan;
  const admin = world.genesis.configuration.clients.findLast(({ role }) => role === 'admin');
  const client = openClientInSimulator(admin?.id as ClientId, world);
  const clock = simulatedClientClock(world);
  const load = { sent: 0, answered: 0 };
  const value = new Uint8Array(valueBytes);
  // Calls may time out while no quorum runs.
  const ignore = (): void => undefined;
  clock.every(Math.round(valueBytes / writtenBytesPerMs(plan)), () => {
    const key = `key ${load.sent++ % Math.ceil(stateBytes / valueBytes)}`;
    client.put(key, value).then(() => load.answered++, ignore);
  });
  if (backupEveryMs !== null)
    clock.every(backupEveryMs, () => void client.snapshots.order().catch(ignore));
  return load;
}

async function stayAway(
  world: SimCluster,
  node: SimNode,
  { absence, absenceMs }: SimCatchUpPlan,
): Promise<void> {
  const { network, nodeIds, clients } = world;
  if (absence === 'crash') node.crash(world.random);
  if (absence === 'partition')
    network.partition(new Set(nodeIds.flatMap((id) => [`${id}>${node.id}`, `${node.id}>${id}`])));
  await runFor(world, absenceMs);
  switch (absence) {
    case 'crash':
      return node.start();
    case 'partition':
      return network.partition(new Set());
    case 'new learner':
      return clients.administrator?.conclude(replaceVoters([], [node.id]));
    case 'new standby':
      return clients.administrator?.conclude(addNodeAsStandby(node.id));
  }
}

/** After a crash, the quorum may need the returning voter. Terms then fail until it has caught up. */
async function causeIncident(
  world: SimCluster,
  node: SimNode,
  { incident }: SimCatchUpPlan,
): Promise<void> {
  if (incident === null) return;
  const other = world.nodes[2] as SimNode;
  if (incident === 'silent peer') {
    world.network.splits = (from, to) => from === other.id && to === node.id;
    return;
  }
  await runFor(world, SETTLE_MS);
  if (incident === 'crash of another voter') return other.crash(world.random);
  world.nodes.find(({ status }) => status.role === 'leader')?.resign();
  await runFor(world, SETTLE_MS);
  const { term } = (world.nodes[0] as SimNode).status;
  await world.run(world.scheduler.nowMs + TIMEOUTS_MS, () =>
    world.nodes.every(({ up, status }) => !up || status.term >= term),
  );
  forbidElections(world, (id) => id === node.id && node.status.term < term);
}

/**
 * F7: a new node fetches copies until it has timed its peers. `SLOWDOWN_MAX` covers that up to the epoch that adds the
 * node. It times them again after a snapshot, and in the epoch that gives it a vote.
 */
function countFurtherTimings(plan: SimCatchUpPlan): number {
  if (!isNewNode(plan)) return 0;
  const getsVote = plan.absence === 'new learner' || plan.incident === 'crash of another voter';
  return Number(plan.backupEveryMs !== null) + Number(getsVote);
}

function catchUpBoundMs(plan: SimCatchUpPlan, voters: number): number {
  const written = writtenBytesPerMs(plan);
  const copiedBytes = countFurtherTimings(plan) * (voters - 1) * limits.fetchBytesMax;
  const missedBytes = written * (SETTLE_MS + plan.absenceMs) + plan.stateBytes + copiedBytes;
  return Math.ceil(TIMEOUTS_MS + (SLOWDOWN_MAX * missedBytes) / (plan.linkBytesPerMs - written));
}

/** Returns the time since which the node keeps up with a cluster that commits. */
async function awaitCatchUp(world: SimCluster, node: SimNode, untilMs: number): Promise<number> {
  const { scheduler, checkers } = world;
  let behind = { atMs: scheduler.nowMs, committed: checkers.agreement.highest };
  for (;;) {
    const goal = checkers.agreement.highest;
    if (scheduler.nowMs > untilMs) {
      const text = `${node.id} has not caught up under load: it has applied ${node.status.applied} of ${goal} entries`;
      throw new InvariantViolation('liveness', text);
    }
    await runFor(world, LAG_MS_MAX);
    if (!node.isReady || node.status.applied < goal)
      behind = { atMs: scheduler.nowMs, committed: checkers.agreement.highest };
    else if (goal > behind.committed && scheduler.nowMs - behind.atMs >= KEEPING_UP_MS)
      return behind.atMs;
  }
}
