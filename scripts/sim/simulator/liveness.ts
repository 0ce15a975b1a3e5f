/**
 * The final check of every run. The faults have ended, but the traitors continue. Every request must be answered within
 * a bound.
 */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { InvariantViolation } from './checkers/checker.ts';
import type { SimNode } from './node/node.ts';
import type { EtcdWorkload } from './runtime.ts';
import type { SimCluster } from './cluster.ts';

/**
 * Whether every request of an honest client is answered, the administrator's last change is in force, all honest
 * members have applied the highest entry, and removed nodes have stopped (G8).
 */
export function hasClusterConverged(world: SimCluster): boolean {
  const { clients, history } = world;
  if (!clients.honest.every((client) => client.idle)) return false;
  if (clients.administrator?.idle === false) return false;
  const { highest } = world.checkers.agreement;
  const { epoch } = history.configuration;
  return nodesThatMustFinish(world).every(
    ({ id, status, isReady }) =>
      isReady && status.applied === highest && status.epoch === epoch && isMember(world, id),
  );
}

function isMember({ history }: SimCluster, id: NodeId): boolean {
  return history.configuration.members.some((member) => member.id === id);
}

/** The nodes that must finish: honest members, and honest nodes that were removed. */
function nodesThatMustFinish(world: SimCluster): readonly SimNode[] {
  return world.honestNodes.filter(({ id, isInstalled }) => isInstalled || isMember(world, id));
}

/**
 * The extra time that etcd clients get after all other clients are answered. They call each server once more, perhaps
 * over a slow network, and the last leases must expire.
 */
const PROGRAMS_MS = 180_000;

export async function assertEtcdLiveness(world: SimCluster, programs: EtcdWorkload): Promise<void> {
  const isOver = (): boolean => programs.missing.length === 0 && hasClusterConverged(world);
  await world.run(world.scheduler.nowMs + PROGRAMS_MS, isOver);
  if (isOver()) return;
  const still = programs.missing.join('; ') || 'some nodes lack the last entries';
  const text = `${PROGRAMS_MS} ms after the cluster has answered other clients, ${still}`;
  throw new InvariantViolation('liveness', text);
}

export function livenessBoundMs({ protocol, honestNodes }: SimCluster): number {
  return protocol.livenessBoundMs(honestNodes.map(({ status }) => status));
}

/** Runs until the cluster has converged, and returns the bound that it kept. Meanwhile it calls `check` periodically. */
export async function convergeOrThrow(world: SimCluster, check?: () => void): Promise<number> {
  const boundMs = livenessBoundMs(world);
  await world.run(world.scheduler.nowMs + boundMs, () => {
    check?.();
    return hasClusterConverged(world);
  });
  assertLiveness(world, boundMs);
  return boundMs;
}

export function assertLiveness(world: SimCluster, boundMs: number): void {
  if (hasClusterConverged(world)) return;
  const nodes = nodesThatMustFinish(world).map(
    ({ id, status, up }) =>
      `${id}${isMember(world, id) ? '' : ' (removed)'}${up ? '' : ' (down)'} ${status.role} epoch ${status.epoch} term ${status.term} accepted ${status.accepted.index} ` +
      `prepared ${status.prepared.index} committed ${status.committed.index} applied ${status.applied} ` +
      `pending ${status.pending} backoff ${status.backoff}`,
  );
  const waiting = world.clients.honest.filter((client) => !client.idle).length;
  const change = world.clients.administrator?.idle === false ? ' and a change' : '';
  const { highest } = world.checkers.agreement;
  throw new InvariantViolation(
    'liveness',
    `${boundMs} ms after healing, ${waiting} clients${change} still wait; highest committed ${highest}\n${nodes.join('\n')}`,
  );
}
