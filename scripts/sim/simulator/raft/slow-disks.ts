/**
 * The end of plain Raft's seeds with slow disks. All disks are slow, and writes arrive faster than they sync. A follower
 * that postpones its Responses then breaks no safety rule, but slows the cluster down, and so distorts the benchmark.
 */
import type { ClientId, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { StoreRecord } from '../../../../src/consensus/model/record.ts';
import type { RaftMessage } from '../../../../src/consensus/raft/message.ts';
import { InvariantViolation, type InvariantChecker } from '../checkers/checker.ts';
import { openClientInSimulator, simulatedClientClock } from '../clients/library.ts';
import type { SimCluster } from '../cluster.ts';
import { NO_NETWORK_FAULTS } from '../network.ts';

/** By then, the delayed frames of earlier phases have arrived. */
const SETTLE_MS = 1_000;
const LOAD_MS = 1_500;
const WRITE_INTERVAL_MS = 25;
const RESPONSE_MS_MAX = 10;

/** The cluster must have converged. */
export async function runOnSlowDisks(world: SimCluster): Promise<void> {
  const { scheduler, random, network, checkers } = world;
  const { clients, parameters } = world.genesis.configuration;
  network.faults = { ...NO_NETWORK_FAULTS, delayMsMax: 1 };
  const client = openClientInSimulator(clients[0]?.id as ClientId, world);
  await world.run(scheduler.nowMs + SETTLE_MS);
  const syncMsMax = random.between(
    2 * WRITE_INTERVAL_MS,
    Math.floor(parameters.electionTimeoutMs / 3),
  );
  for (const node of world.nodes) node.syncMsMax = syncMsMax;
  checkers.add(new PromptResponseChecker(world));
  let answered = 0;
  simulatedClientClock(world).every(WRITE_INTERVAL_MS, () => {
    client.put('steady', 'load').then(
      () => answered++,
      () => undefined,
    );
  });
  await world.run(scheduler.nowMs + LOAD_MS);
  if (answered === 0) throw new InvariantViolation('liveness', 'no write succeeds on slow disks');
}

/** Checks that a follower acknowledges each entry as soon as it is durable. */
class PromptResponseChecker implements InvariantChecker<RaftMessage> {
  readonly name = 'liveness';
  readonly #world: SimCluster;
  readonly #acknowledged = new Map<NodeId, number>();

  constructor(world: SimCluster) {
    this.#world = world;
  }

  received(_node: NodeId, from: NodeId, message: RaftMessage): void {
    if (message.kind === 'append-entries-response' && message.matched !== null)
      this.#acknowledged.set(from, message.matched.index);
  }

  stored(node: NodeId, records: readonly StoreRecord[]): void {
    const index = records.findLast((record) => record.type === 'entry')?.entry.header.index;
    if (index === undefined || this.#world.node(node).status.role !== 'follower') return;
    this.#world.scheduler.after(RESPONSE_MS_MAX, () => {
      if ((this.#acknowledged.get(node) ?? 0) >= index) return;
      const text = `${node} has not acknowledged entry ${index} within ${RESPONSE_MS_MAX} ms of its sync`;
      throw new InvariantViolation(this.name, text);
    });
  }
}
