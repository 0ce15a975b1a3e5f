/**
 * The directed ending of a seed with snapshots and changes (K4, K6). A healed cluster never needs a voter that is
 * behind, so this ending makes it need one. That voter misses a truncation and an epoch. Then f voters stop permanently,
 * the others restart, and the cluster must commit again.
 */
import type { Random } from '../../base/random.ts';
import { faultsTolerated } from '../../consensus/model/quorum.ts';
import { decodePeerMessage } from '../../wire/peer.ts';
import { isSnapshotFrame } from '../../wire/snapshot.ts';
import { addClient } from './changes/next-change.ts';
import { Violation } from './checkers/checker.ts';
import { nodeAt } from './network.ts';
import type { SimNode } from './node/node.ts';
import type { World } from './world.ts';

/** If a step of the preparation takes longer, for example because of traitors, the seed has no such ending. */
const STEP_MS = 20_000;
const ENTRIES_DEMANDED = 10;

export interface Cast {
  readonly behind: SimNode;
  /** The nodes that stop permanently. */
  readonly leaving: readonly SimNode[];
  /** The other voters. */
  readonly staying: readonly SimNode[];
}

/** Returns whether the ending was played to its end. @throws Violation if the cluster then commits no more */
export async function playEnding(world: World, random: Random): Promise<boolean> {
  const cast = drawCast(world, random);
  if (cast === null) return false;
  const ending = new Ending(world, cast, random);
  if (!(await ending.leaveBehind())) return false;
  for (const node of cast.staying) {
    await ending.commit(random.pick([0, 5, 20]));
    if (random.chance(7, 8)) ending.hideCheckpointsFrom(node);
  }
  if (!(await ending.enterNextEpoch())) return false;
  const reached = cast.staying.filter(() => random.chance(1, 2));
  await ending.stopWhileResponding(random.between(1, 5), reached);
  // A node that restarts at once has not stored its last commit certificate (D4).
  await world.run(world.scheduler.nowMs + random.pick([200, 3_000]));
  ending.restart({ losesWrites: random.chance(1, 2), losesParts: random.chance(1, 3) });
  return ending.demandProgress();
}

/** Traitors are among the nodes that leave. Null if the voters tolerate no fault. */
function drawCast(world: World, random: Random): Cast | null {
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

/** The steps of the ending. */
export class Ending {
  readonly #world: World;
  readonly #cast: Cast;
  readonly #random: Random;
  /** The nodes that get no frames about snapshots from those that leave. */
  readonly #deaf = new Set<string>();

  constructor(world: World, cast: Cast, random: Random) {
    this.#world = world;
    this.#cast = cast;
    this.#random = random;
  }

  /** One voter is down while the others delete the entries that it needs. */
  leaveBehind(): Promise<boolean> {
    const { behind, staying } = this.#cast;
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

  /** From now on the node learns of no quorum that includes a leaving voter, unless the log tells it. */
  hideCheckpointsFrom({ id }: SimNode): void {
    this.#deaf.add(id);
    this.#world.network.splits = (from, to, frame) => this.#isHidden(from, to, frame);
  }

  enterNextEpoch(): Promise<boolean> {
    const { history, clients } = this.#world;
    const { epoch } = history.configuration;
    clients.administrator?.conclude((present, means) => addClient(present, means) ?? {});
    return this.#runUntil(() => this.#cast.staying.every(({ status }) => status.epoch > epoch));
  }

  /** The leaving nodes stop while they send the Responses for a later entry. Only `reached` get these. */
  async stopWhileResponding(entriesLater: number, reached: readonly SimNode[]): Promise<void> {
    const { network, scheduler, checkers, context } = this.#world;
    const last = checkers.agreement.highest + entriesLater;
    let isStopping = false;
    network.splits = (from, to, frame) => {
      const sent = this.#isLeaving(from) ? decodePeerMessage(frame, context) : null;
      if (sent?.ok !== true || sent.value.kind !== 'append-entries-response')
        return this.#isHidden(from, to, frame);
      if (sent.value.signed.statement.prepared.index < last) return false;
      if (!isStopping) scheduler.after(0, () => this.#crash(this.#cast.leaving, this.#random));
      isStopping = true;
      return reached.every(({ id }) => id !== to);
    };
    await this.#runUntil(() => isStopping, 3_000);
  }

  /** The leaving nodes are gone, the others restart, and the voter that is behind returns. */
  restart({ losesWrites, losesParts }: Record<'losesWrites' | 'losesParts', boolean>): void {
    const { behind, leaving, staying } = this.#cast;
    this.#world.network.splits = (from, to) => this.#isLeaving(from) || this.#isLeaving(to);
    // If only the process ends, the disk keeps what was not synced.
    const loss = losesWrites
      ? this.#random
      : Object.assign(this.#random.fork(), { below: () => 0 });
    this.#crash([...leaving, ...staying], loss);
    if (losesParts) staying[0]?.directory.parts.load(new Map());
    for (const node of [...staying, behind]) node.start();
  }

  /** Returns false if a standby has taken the vote of a remaining voter (G9), so that nothing can be demanded. */
  async demandProgress(): Promise<boolean> {
    const { protocol, history, checkers } = this.#world;
    const { behind, staying } = this.#cast;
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
    const text = `the quorum needs ${behind.id}, which was behind, and has stood still for ${boundMs} ms`;
    throw new Violation('liveness', [text, ...lines].join('\n'));
  }

  #isLeaving(place: string): boolean {
    return this.#cast.leaving.some(({ id }) => id === nodeAt(place));
  }

  #isHidden(from: string, to: string, frame: Uint8Array): boolean {
    return this.#isLeaving(from) && this.#deaf.has(to) && isSnapshotFrame(frame);
  }

  #crash(nodes: readonly SimNode[], loss: Random): void {
    for (const node of nodes) node.crash(loss);
  }

  async #runUntil(isReached: () => boolean, withinMs: number = STEP_MS): Promise<boolean> {
    await this.#world.run(this.#world.scheduler.nowMs + withinMs, isReached);
    return isReached();
  }
}
