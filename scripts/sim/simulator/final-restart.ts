/**
 * The end of a run. What a node has stored wrongly may show only when it has truncated its log, and reads its disk
 * again. So every honest node does both.
 */
import { InvariantViolation } from './checkers/checker.ts';
import type { SimCluster } from './cluster.ts';
import { convergeOrThrow, livenessBoundMs } from './liveness.ts';
import { isSnapshotFrame } from '../../../src/wire/snapshot.ts';
import { nodeIdOfAddress } from './network.ts';

/**
 * K4: a traitor that keeps asking for parts holds the log until it has grown by the state's size. With large values, the
 * seed would time out first. So after this many entries, those requests are lost, and clients rest until the hold ends.
 */
const ENTRIES_BEFORE_REST = 300;
const ENTRIES_AFTER_REST = 20;
const REST_MS = 5_000;

/** The network must be healed, and all honest members must run. */
export async function truncateAndRestart(world: SimCluster): Promise<void> {
  if (world.plan.snapshots !== null) await truncateLogs(world);
  for (const node of world.honestNodes) node.crash(world.random);
  for (const node of world.honestNodes) node.start();
  // B6: a node learns of a forgotten promise only from its peers, and at the latest when it takes part in a commit.
  const { highest } = world.checkers.agreement;
  await writeUntil(
    world,
    'a commit after the restart',
    () => world.checkers.agreement.highest > highest,
  );
  await convergeOrThrow(world);
}

async function truncateLogs(world: SimCluster): Promise<void> {
  const starts = world.honestNodes.map((node) => ({ node, logFrom: node.logFrom }));
  // A node that is behind may take further snapshots, but only those that all nodes take become stable.
  world.isBackupDue = (index) => index % 2 === 0;
  await writeUntil(world, 'a truncation of every log', () =>
    starts.every(({ node, logFrom }) => !node.isInstalled || node.logFrom > logFrom),
  );
}

async function writeUntil(world: SimCluster, what: string, isDone: () => boolean): Promise<void> {
  const boundMs = livenessBoundMs(world);
  const { scheduler, clients, checkers } = world;
  const untilMs = scheduler.nowMs + boundMs;
  for (let entries = ENTRIES_BEFORE_REST; ; entries = ENTRIES_AFTER_REST) {
    const restAt = checkers.agreement.highest + entries;
    clients.resume();
    await world.run(untilMs, () => isDone() || checkers.agreement.highest >= restAt);
    clients.pause();
    if (isDone() || checkers.agreement.highest < restAt) break;
    if (entries === ENTRIES_BEFORE_REST) dropSnapshotFramesOfTraitors(world);
    await world.run(Math.min(untilMs, scheduler.nowMs + REST_MS), isDone);
  }
  if (!isDone()) throw new InvariantViolation('liveness', `${what} takes more than ${boundMs} ms`);
}

function dropSnapshotFramesOfTraitors(world: SimCluster): void {
  const { splits } = world.network;
  world.network.splits = (from, to, frame) =>
    (isSnapshotFrame(frame) && !world.isHonest(nodeIdOfAddress(from))) ||
    splits?.(from, to, frame) === true;
}
