/**
 * A final scenario for runs with snapshots and configuration changes (K4, K6), in which the quorum depends on a lagging
 * voter. That voter misses a log truncation and an epoch. Then f voters stop permanently, the others restart, and the
 * cluster must commit again.
 */
import type { Random } from '../../../src/base/random.ts';
import { faultsTolerated } from '../../../src/consensus/model/quorum.ts';
import { decodePeerMessage } from '../../../src/wire/peer.ts';
import { isSnapshotFrame } from '../../../src/wire/snapshot.ts';
import { addRandomClient } from './changes/next-change.ts';
import { InvariantViolation } from './checkers/checker.ts';
import { nodeIdOfAddress } from './network.ts';
import type { SimNode } from './node/node.ts';
import type { SimCluster } from './cluster.ts';

/** The timeout of each setup step. If it expires, for example because of traitors, the scenario is skipped. */
const STEP_MS = 20_000;
const ENTRIES_DEMANDED = 10;

export interface LaggingVoterScenarioNodes {
  readonly behind: SimNode;
  /** The nodes that stop permanently. */
  readonly leaving: readonly SimNode[];
  /** The other voters. */
  readonly staying: readonly SimNode[];
}

/**
 * Returns whether the scenario ran to its end.
 * @throws InvariantViolation if the cluster then stops committing
 */
export async function runLaggingVoterScenario(world: SimCluster, random: Random): Promise<boolean> {
  const roles = drawRoles(world, random);
  if (roles === null) return false;
  const scenario = new LaggingVoterScenario(world, roles, random);
  if (!(await scenario.leaveBehind())) return false;
  for (const node of roles.staying) {
    await scenario.commit(random.pick([0, 5, 20]));
    if (random.chance(7, 8)) scenario.hideCheckpointsFrom(node);
  }
  if (!(await scenario.enterNextEpoch())) return false;
  const reached = roles.staying.filter(() => random.chance(1, 2));
  await scenario.stopWhileResponding(random.between(1, 5), reached);
  // Vary the wait before the restart, because a node that restarts right away has not yet stored its last commit
  // certificate (D4).
  await world.run(world.scheduler.nowMs + random.pick([200, 3_000]));
  scenario.restart({ losesWrites: random.chance(1, 2), losesParts: random.chance(1, 3) });
  return scenario.assertProgress();
}

/**
 * Randomly chooses the lagging voter, the nodes that stop and those that stay. All traitors stop. Returns null if the
 * voters cannot tolerate any fault.
 */
function drawRoles(world: SimCluster, random: Random): LaggingVoterScenarioNodes | null {
  const { voters } = world.history.configuration;
  const traitors = world.nodes.filter(({ isHonest }) => !isHonest);
  const staying = voters.map((id) => world.node(id)).filter(({ isHonest }) => isHonest);
  const tolerated = faultsTolerated(voters.length);
  const spare = tolerated - (voters.length - staying.length);
  if (tolerated === 0 || spare < 0) return null;
  const take = (): SimNode => staying.splice(random.below(staying.length), 1)[0] as SimNode;
  const leaving = [...traitors, ...Array.from({ length: spare }, take)];
  return { behind: take(), leaving, staying };
}

export class LaggingVoterScenario {
  readonly #world: SimCluster;
  readonly #roles: LaggingVoterScenarioNodes;
  readonly #random: Random;
  /** The nodes that get no snapshot frames from the leaving nodes. */
  readonly #withoutCheckpoints = new Set<string>();

  constructor(world: SimCluster, roles: LaggingVoterScenarioNodes, random: Random) {
    this.#world = world;
    this.#roles = roles;
    this.#random = random;
  }

  /** Crashes one voter, and runs until the others have deleted the entries that it needs. */
  leaveBehind(): Promise<boolean> {
    const { behind, staying } = this.#roles;
    const needed = behind.status.accepted.index + 1;
    behind.crash(this.#random);
    this.#world.clients.resume();
    return this.#runUntil(() => staying.every(({ logFrom }) => logFrom > needed));
  }

  commit(entries: number): Promise<boolean> {
    const { agreement } = this.#world.checkers;
    const goal = agreement.highest + entries;
    return this.#runUntil(() => agreement.highest >= goal);
  }

  /**
   * Drops snapshot frames from the leaving voters to this node. It then learns of their checkpoints only from the log.
   */
  hideCheckpointsFrom({ id }: SimNode): void {
    this.#withoutCheckpoints.add(id);
    this.#world.network.splits = (from, to, frame) => this.#isHidden(from, to, frame);
  }

  enterNextEpoch(): Promise<boolean> {
    const { history, clients } = this.#world;
    const { epoch } = history.configuration;
    clients.administrator?.conclude((present, deps) => addRandomClient(present, deps) ?? {});
    return this.#runUntil(() => this.#roles.staying.every(({ status }) => status.epoch > epoch));
  }

  /**
   * Crashes the leaving nodes while they send their Responses for a later entry. Only the nodes in `reached` get those
   * Responses.
   */
  async stopWhileResponding(entriesLater: number, reached: readonly SimNode[]): Promise<void> {
    const { network, scheduler, checkers, context } = this.#world;
    const last = checkers.agreement.highest + entriesLater;
    let isStopping = false;
    network.splits = (from, to, frame) => {
      const sent = this.#isLeaving(from) ? decodePeerMessage(frame, context) : null;
      if (sent?.ok !== true || sent.value.kind !== 'append-entries-response')
        return this.#isHidden(from, to, frame);
      if (sent.value.signed.statement.prepared.index < last) return false;
      if (!isStopping) scheduler.after(0, () => this.#crash(this.#roles.leaving, this.#random));
      isStopping = true;
      return reached.every(({ id }) => id !== to);
    };
    await this.#runUntil(() => isStopping, 3_000);
  }

  /** Stops the leaving nodes, restarts the others, and starts the lagging voter. */
  restart({ losesWrites, losesParts }: Record<'losesWrites' | 'losesParts', boolean>): void {
    const { behind, leaving, staying } = this.#roles;
    this.#world.network.splits = (from, to) => this.#isLeaving(from) || this.#isLeaving(to);
    // Without `losesWrites`, only the process crashes, so the disk keeps its unsynced writes.
    const loss = losesWrites
      ? this.#random
      : Object.assign(this.#random.fork(), { below: () => 0 });
    this.#crash([...leaving, ...staying], loss);
    if (losesParts) staying[0]?.directory.parts.load(new Map());
    for (const node of [...staying, behind]) node.start();
  }

  /**
   * Throws unless the cluster commits again. Returns false if a standby has replaced a remaining voter (G9), because
   * the scenario then proves nothing.
   */
  async assertProgress(): Promise<boolean> {
    const { protocol, history, checkers } = this.#world;
    const { behind, staying } = this.#roles;
    const voters = [...staying, behind];
    const goal = checkers.agreement.highest + ENTRIES_DEMANDED;
    const isReplaced = (): boolean =>
      voters.some(({ id }) => !history.configuration.voters.includes(id));
    const boundMs = protocol.livenessBoundMs(voters.map(({ status }) => status));
    if (await this.#runUntil(() => checkers.agreement.highest >= goal || isReplaced(), boundMs))
      return !isReplaced();
    const lines = voters.map(
      ({ id, status, logFrom }) =>
        `${id} epoch ${status.epoch} applied ${status.applied} log from ${logFrom}`,
    );
    const text = `the quorum needs ${behind.id}, which was behind and has made no progress for ${boundMs} ms`;
    throw new InvariantViolation('liveness', [text, ...lines].join('\n'));
  }

  #isLeaving(address: string): boolean {
    return this.#roles.leaving.some(({ id }) => id === nodeIdOfAddress(address));
  }

  #isHidden(from: string, to: string, frame: Uint8Array): boolean {
    return this.#isLeaving(from) && this.#withoutCheckpoints.has(to) && isSnapshotFrame(frame);
  }

  #crash(nodes: readonly SimNode[], loss: Random): void {
    for (const node of nodes) node.crash(loss);
  }

  async #runUntil(isReached: () => boolean, withinMs: number = STEP_MS): Promise<boolean> {
    await this.#world.run(this.#world.scheduler.nowMs + withinMs, isReached);
    return isReached();
  }
}
