/**
 * Plays one schedule. Its rules begin when a leader sends the entry of the pending operation. Each leader then resigns,
 * so that few terms need a timeout. Afterwards the network heals, and all nodes must recover.
 */
import { Random } from '../../../../src/base/random.ts';
import { positionOf, type Entry } from '../../../../src/consensus/model/entry.ts';
import { compareEpochTerm, type Term } from '../../../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../../../src/consensus/model/message.ts';
import type { Position } from '../../../../src/consensus/model/position.ts';
import { newestPosition, type TangaroaState } from '../../../../src/consensus/tangaroa/state.ts';
import { decodePeerMessage } from '../../../../src/wire/peer.ts';
import { isSnapshotFrame } from '../../../../src/wire/snapshot.ts';
import { InvariantViolation } from '../checkers/checker.ts';
import { SimClient } from '../clients/client.ts';
import { SimCluster, type SimClusterDeps } from '../cluster.ts';
import { truncateAndRestart } from '../final-restart.ts';
import { convergeOrThrow } from '../liveness.ts';
import { nodeIdOfAddress, type FrameInFlight, type ProcessAddress } from '../network.ts';
import type { SimNode } from '../node/node.ts';
import type { SimPlan, SimTermsPlan } from '../plan.ts';
import { TermRuleFilter, type EpochAndTerm } from './network.ts';
import { NEWCOMER, OPERATIONS, type PendingOperation } from './plan.ts';
import { formatSchedule, type Schedule, type TermRule } from './schedule.ts';

/** Long enough for an election with a refusal, and for two rounds. */
const TERM_MS = 50;
/** N2: a voter switches chains only after it has been stuck for a heartbeat interval, and has fetched the other one. */
const TWIN_TERM_MS = 250;
/** How long a term may take to end. A candidate that does not know of its term cannot resign. */
const TERM_END_MS = 2_000;
/** Lost frames that arrive after all do so within this time. */
const ARRIVAL_MS = 500;
const SETUP_MS = 10_000;
const STEP_MS = 5;
/** With different clocks, the processes of a twin propose different entries. */
const TWIN_SKEW_MS = 7;
/** A node that recovers makes about this many writes. */
const RECOVERY_WRITES = 12;

/** Its client sends one small request at a time, because a search plays hundreds of schedules. */
export function createTermsCluster(
  plan: SimPlan,
  seed: number,
  runtime: SimClusterDeps,
): SimCluster {
  return new SimCluster(plan, new Random(seed), runtime, {
    makeClient: (id, deps) =>
      new SimClient(id, {
        ...deps,
        profile: { ...deps.profile, inFlightMax: 1, valueBytesMax: 64 },
      }),
  });
}

export class ScheduleRun {
  readonly #world: SimCluster;
  readonly #plan: SimTermsPlan;
  readonly #schedule: Schedule;
  readonly #operation: PendingOperation;
  /** The indexes of the operation's entries so far. */
  readonly #steps = new Set<number>();
  readonly #decoded = new WeakMap<Uint8Array, PeerMessage | null>();
  readonly #lost: Pick<FrameInFlight, 'from' | 'to' | 'frame'>[] = [];
  #pending: { readonly entry: Entry; readonly filter: TermRuleFilter } | null = null;

  constructor(world: SimCluster, schedule: Schedule) {
    const plan = world.plan.terms as SimTermsPlan;
    this.#world = world;
    this.#plan = plan;
    this.#schedule = schedule;
    this.#operation = OPERATIONS[plan.operation] as PendingOperation;
    world.network.faults = world.plan.network;
    world.network.tap = (_from, _to, frame) => this.#findPendingEntry(frame);
    world.network.splits = (from, to, frame) => this.#isForOtherSide(from, to, frame);
    world.network.holdsMs = (from, to, frame) => this.#delayMs(from, to, frame);
  }

  /** Returns the state of the logs after the last term, in a form that is equal for similar states. */
  async playTerms(): Promise<string> {
    await this.#beginOperation();
    if (this.#pending === null)
      throw new InvariantViolation('liveness', `no leader began to ${this.#plan.operation}`);
    const { entry, filter } = this.#pending;
    const termMs = this.#secondTwin === undefined ? TERM_MS : TWIN_TERM_MS;
    await this.#run(termMs);
    for (const rule of this.#schedule.slice(1)) {
      await this.#beginTerm(rule, filter);
      await this.#run(termMs);
    }
    const facts = this.#world.honestNodes.flatMap((node) => {
      const side = filter.sideOf(node.address);
      return describeLog(stateOf(node), positionOf(entry)).map((fact) => `${side} ${fact}`);
    });
    if (this.#world.checkers.agreement.hashAt(entry.header.index) === entry.hash)
      facts.push('it is committed');
    return [...new Set(facts)].sort().join();
  }

  /**
   * Heals the network. Before that, the majority may go on for a while. The lost frames may arrive after all, and the
   * minority may crash while it recovers.
   */
  async recover(random: Random): Promise<void> {
    const world = this.#world;
    const { network, nodes, clients, scheduler } = world;
    if (random.chance(1, 2)) {
      clients.resume();
      await this.#run(random.pick([100, 400]));
      clients.pause();
    }
    world.trace.add(scheduler.nowMs, 'net', 'heals');
    network.holdsMs = network.splits = null;
    this.#secondTwin?.crash(random);
    // K2: only a link that fails may lose Checkpoints.
    for (const [at, { address }] of nodes.entries())
      for (const other of nodes.slice(at + 1)) network.close(address, other.address, 0);
    for (const { from, to, frame } of random.chance(1, 2) ? this.#lost : [])
      scheduler.after(random.below(ARRIVAL_MS), () =>
        network.send(from, nodeIdOfAddress(to), frame),
      );
    for (const node of random.chance(2, 3) ? this.#minority : [])
      node.directory.afterWrites.plan(random.below(RECOVERY_WRITES), () => this.#restart(node));
    await convergeOrThrow(world);
    await truncateAndRestart(world);
    world.checkers.finished();
  }

  /** N2: how often a node has switched chains. */
  get switches(): number {
    return this.#world.trace.lines.filter((line) => line.includes('switched-chain')).length;
  }

  get #minority(): readonly SimNode[] {
    return this.#plan.minority.map((id) => this.#world.node(id));
  }

  get #secondTwin(): SimNode | undefined {
    return this.#world.nodes.find(({ id, address }) => id !== address);
  }

  async #beginOperation(): Promise<void> {
    const { nodes, clients, checkers, history, random } = this.#world;
    const { change } = this.#operation;
    const subject = this.#world.node(this.#plan.subject);
    const isPending = (): boolean => this.#pending !== null;
    for (const node of nodes) node.start();
    await this.#run(SETUP_MS, () => checkers.agreement.highest > 1);
    if (this.#secondTwin !== undefined) this.#secondTwin.clock.skewMs = TWIN_SKEW_MS;
    clients.administrator?.conclude(change?.(subject.id) ?? null);
    if (change === undefined) clients.resume();
    await this.#run(SETUP_MS, () => isPending() || history.configuration.epoch > 0);
    this.#world.node(NEWCOMER).start();
    if (!isPending() && history.configuration.standbys.length > 0) subject.crash(random);
    await this.#run(SETUP_MS, isPending);
    subject.start();
    clients.pause();
  }

  async #beginTerm(rule: TermRule, filter: TermRuleFilter): Promise<void> {
    const { epoch, term } = this.#newestTerm;
    const next = { epoch, term: (term + 1) as Term };
    this.#addRule(rule, next, filter);
    for (const node of this.#world.nodes) node.resign();
    if (this.#plan.restarts) for (const node of this.#minority) this.#restart(node);
    await this.#run(TERM_END_MS, () => compareEpochTerm(this.#newestTerm, next) >= 0);
  }

  #addRule(rule: TermRule, from: EpochAndTerm, filter: TermRuleFilter): void {
    const { trace, scheduler } = this.#world;
    const text = `from term ${from.term} of epoch ${from.epoch}: ${formatSchedule([rule])}, with the minority ${this.#plan.minority.join(' ')}`;
    trace.add(scheduler.nowMs, 'net', text);
    filter.add(rule, from);
  }

  #restart(node: SimNode): void {
    node.crash(this.#world.random);
    this.#world.scheduler.after(1, () => node.start());
  }

  get #newestTerm(): EpochAndTerm {
    return this.#world.honestNodes
      .map((node): EpochAndTerm => stateOf(node) ?? node.status)
      .reduce((a, b) => (compareEpochTerm(a, b) >= 0 ? a : b));
  }

  /** Both processes of a twin hear everything. Under the rules, the second speaks to the minority, and the first to the others. */
  #isForOtherSide(from: ProcessAddress, to: ProcessAddress, frame: Uint8Array): boolean {
    const twin = this.#secondTwin;
    if (nodeIdOfAddress(from) !== twin?.id) return false;
    // N2: the first one's commit certificates reach all, and move the minority to the majority's chain.
    const message = from === twin.id ? this.#decode(frame) : null;
    if (message?.kind === 'append-entries' && message.commit !== null) return false;
    const hearsSecond = this.#pending?.filter.sideOf(to) === 'minority';
    return hearsSecond !== (from === twin.address);
  }

  #findPendingEntry(frame: Uint8Array): void {
    const message = this.#pending === null ? this.#decode(frame) : null;
    if (message?.kind !== 'append-entries') return;
    const entry = message.entries.find(({ content }) => content.kind === this.#operation.entry);
    if (entry === undefined || this.#steps.add(entry.header.index).size < this.#plan.step) return;
    const filter = new TermRuleFilter(this.#plan.minority, entry.header.index);
    this.#pending = { entry, filter };
    this.#addRule(this.#schedule[0] as TermRule, entry.header, filter);
  }

  #delayMs(from: ProcessAddress, to: ProcessAddress, frame: Uint8Array): number {
    const delayMs = this.#pending?.filter.delayMs(from, to, this.#decode(frame)) ?? 0;
    if (delayMs === Infinity && !isSnapshotFrame(frame)) this.#lost.push({ from, to, frame });
    return delayMs;
  }

  /** Decodes a frame once for all its receivers. */
  #decode(frame: Uint8Array): PeerMessage | null {
    if (!isSnapshotFrame(frame) && !this.#decoded.has(frame)) {
      const decoded = decodePeerMessage(frame, this.#world.context);
      this.#decoded.set(frame, decoded.ok ? decoded.value : null);
    }
    return this.#decoded.get(frame) ?? null;
  }

  /** Looks at `isDone` more often than `SimCluster.run` does, because a term is short. */
  async #run(ms: number, isDone: () => boolean = () => false): Promise<void> {
    const { nowMs } = this.#world.scheduler;
    for (let passedMs = 0; passedMs < ms && !isDone(); passedMs += STEP_MS)
      await this.#world.run(nowMs + passedMs + STEP_MS);
  }
}

function stateOf({ core }: SimNode): TangaroaState | null {
  return core?.protocol === 'tangaroa' ? core.core.state : null;
}

/** What a node has done with the pending entry, or with another one in its place. */
function describeLog(s: TangaroaState | null, pending: Position): readonly string[] {
  if (s === null) return [];
  const { chain, best, acceptance } = s;
  const switched = acceptance.highestAbandonedIndex > 0 ? ['switched'] : [];
  if (chain.committed.index >= pending.index) return [...switched, `committed in epoch ${s.epoch}`];
  const reached = (stage: string, position: Position): readonly string[] => {
    if (position.index < pending.index) return [];
    return [`${stage} ${chain.ascend(position, pending) === null ? 'another' : 'it'}`];
  };
  return [
    ...switched,
    ...reached('accepted', newestPosition(acceptance.accepted)),
    ...reached('prepared', best.position),
  ];
}
