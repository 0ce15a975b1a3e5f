/**
 * The cluster of a scenario. Honest nodes are real cores behind the real verifier, which checks N5, E2 and V1. Traitors
 * have no core: they see every frame, and send the messages of the script. Whatever they do, the invariants must hold.
 */
import { assert } from '../../../src/base/assert.ts';
import type { Effect } from '../../../src/consensus/core.ts';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import type { Epoch, Hash, NodeId, Term, Recipient } from '../../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import type { RecoveredState, StoreRecord } from '../../../src/consensus/model/record.ts';
import { InvariantViolation } from '../simulator/checkers/checker.ts';
import { makeTestCluster, requestOf } from '../../lib/fixtures/crypto.ts';
import { idOf, type MessageFilter, type SentMessage } from '../../lib/cores/cores.ts';
import type { TestNode } from '../../lib/cores/node.ts';
import { SigningCoreHarness } from '../../lib/cores/signed.ts';
import { ScenarioRegistry } from './registry.ts';
import type { ScenarioCondition } from './conditions.ts';
import { ScenarioInvariants } from './invariants.ts';
import { describeMessage } from './print.ts';
import { ImpossibleActionError, ScriptError } from './tokenizer.ts';

/** The longest time that `until` waits. */
const PATIENCE_MS = 60_000;

/** An event, and the node that it concerns. */
export interface ScenarioEvent {
  readonly who: NodeId | null;
  /** The receiver of a message. */
  readonly to?: Recipient;
  readonly what: string;
}

/** An action of a traitor. */
export type TraitorAction = (world: ScenarioCluster, by: NodeId) => void;

export interface ScenarioClusterPlan {
  /** The number of voters. */
  readonly size: number;
  readonly standbys: number;
  readonly traitors: readonly NodeId[];
}

/** G9: with standbys, a voter that is silent for so long counts as dead. */
const DEAD_AFTER_MS = 2_000;

export class ScenarioCluster extends SigningCoreHarness {
  readonly book: ScenarioRegistry;
  /** The events since the printer last took them. */
  readonly events: ScenarioEvent[] = [];
  /** Whether every message is recorded as an event. It is false while time passes. */
  loud = true;
  readonly #invariants: ScenarioInvariants;
  readonly #traitors: readonly NodeId[];
  /** The actions that traitors repeat. */
  #standing: {
    readonly ms: number;
    readonly by: NodeId;
    readonly deed: TraitorAction;
    sinceMs: number;
  }[] = [];

  /**
   * `size` counts the voters. `traitors` are all nodes that become traitors at some time, and `turned` those that are
   * from the beginning.
   */
  constructor({ size, standbys, traitors }: ScenarioClusterPlan, turned: readonly NodeId[]) {
    super(
      makeTestCluster(size + standbys, {
        nameOf: (i) => idOf(i + 1),
        learners: standbys,
        adapt: (configuration) =>
          standbys === 0
            ? configuration
            : { ...configuration, deadAfterMs: DEAD_AFTER_MS, replacesConvicted: true },
      }),
    );
    this.#traitors = traitors;
    this.book = new ScenarioRegistry(this.genesis, (number) =>
      requestOf(this.keys, { first: BigInt(number) }),
    );
    const isHonest = (id: NodeId): boolean => this.#isHonest(id);
    this.#invariants = new ScenarioInvariants(this.keys, isHonest);
    for (const id of this.keys.nodes) if (!turned.includes(id)) this.join(id);
  }

  #isHonest(id: NodeId): boolean {
    return !this.#traitors.includes(id);
  }

  /** The nodes that never become traitors. */
  get honestIds(): readonly NodeId[] {
    return this.keys.nodes.filter((id) => this.#isHonest(id));
  }

  get honestNodes(): readonly TestNode[] {
    return this.honestIds.map((id) => this.honest(id));
  }

  /** A node with a core: an honest one, or one that only later becomes a traitor. */
  honest(id: NodeId): TestNode {
    const node = this.nodes.find((one) => one.id === id);
    if (node === undefined) throw new ScriptError(`${id} is a traitor: only its own verbs move it`);
    return node;
  }

  /** The nodes that have become traitors so far. */
  get turned(): readonly NodeId[] {
    return this.keys.nodes.filter((id) => this.nodes.every((node) => node.id !== id));
  }

  /** The highest epoch of the honest nodes. */
  get highestEpoch(): Epoch {
    return Math.max(...this.honestNodes.map(({ configuration }) => configuration.epoch)) as Epoch;
  }

  /** The highest term of the honest nodes. */
  get highestTerm(): Term {
    return Math.max(...this.honestNodes.map(({ core }) => core.basicStatus().term)) as Term;
  }

  tell(who: NodeId | null, what: string): void {
    this.events.push({ who, what });
  }

  // Records and checks an effect of a core.

  override watch({ id }: TestNode, effect: Effect): void {
    if (this.#isHonest(id)) this.#invariants.watch(id, effect);
    if (effect.type === 'report' && effect.code !== 'conflict') this.tell(id, effect.text);
    if (effect.type === 'send') this.#learn(effect.message);
    if (effect.type === 'apply') this.tell(id, `committed ${this.#labels(effect.entries)}`);
    if (effect.type !== 'store') return;
    for (const record of effect.records)
      if (record.type === 'prepared')
        this.tell(id, `kept ${this.book.describe(record.certificate)}`);
  }

  #labels(entries: readonly Entry[]): string {
    return entries.map((entry) => this.book.label(positionOf(entry))).join(' ');
  }

  #learn(message: PeerMessage): void {
    if (message.kind !== 'append-entries') return;
    for (const entry of message.entries) {
      const news = this.book.learn(entry);
      if (news !== null) this.tell(null, news);
    }
  }

  override started({ id }: TestNode, recovered: RecoveredState): void {
    if (this.#isHonest(id)) this.#invariants.started(id, recovered);
  }

  override stored({ id }: TestNode, records: readonly StoreRecord[]): void {
    if (this.#isHonest(id)) this.#invariants.stored(id, records);
  }

  override applied(node: TestNode, entry: Entry): void {
    if (this.#isHonest(node.id)) this.#invariants.applied(node.id, entry);
  }

  override post(
    from: NodeId,
    to: Recipient,
    message: PeerMessage,
    except?: readonly NodeId[],
  ): void {
    this.book.see(message);
    if (this.#isHonest(from)) this.#invariants.sent(from, message);
    if (this.loud) this.events.push({ who: from, to, what: describeMessage(message, this.book) });
    super.post(from, to, message, except);
  }

  faulty(to: NodeId, { from, message }: SentMessage, reason: string): void {
    const what = `threw away what ${from} sent, ${describeMessage(message, this.book)}: ${reason}`;
    if (this.#isHonest(from)) throw new InvariantViolation('convictions', `${to} ${what}`);
    this.tell(to, what);
  }

  /** Checks everything that must hold between two inputs. */
  check(): void {
    this.#invariants.check(this.honestNodes);
  }

  // The commands of the script, in addition to those of all cores.

  /** Makes the node a traitor, which sends only messages of the script from now on. */
  turn(id: NodeId): void {
    if (!this.turned.includes(id)) this.nodes = this.nodes.filter((node) => node.id !== id);
  }

  /** Drops the selected messages, now and until `heal`. */
  block(what: MessageFilter): void {
    const { passes } = this;
    this.passes = (sent) => passes(sent) && !what(sent);
    this.drop(what);
  }

  /** A client signs the request the first time it is named. */
  ask(name: string, to: readonly NodeId[]): void {
    const request = this.book.request(name);
    for (const id of to) {
      assert(
        this.verifier(id).request(request).type === 'verified',
        'a client signs what it sends',
      );
      this.propose(id, request);
    }
  }

  /** Carries out a traitor's action. The printer does not repeat it. */
  act(by: NodeId, deed: TraitorAction): void {
    const { loud } = this;
    this.loud = false;
    try {
      deed(this, by);
    } finally {
      this.loud = loud;
    }
  }

  every(ms: number, by: NodeId, deed: TraitorAction): void {
    this.#standing.push({ ms, by, deed, sinceMs: -Infinity });
  }

  /** Carries out an action if it is possible. */
  try(by: NodeId, deed: TraitorAction): void {
    try {
      this.act(by, deed);
    } catch (error) {
      if (!(error instanceof ImpossibleActionError)) throw error;
      this.tell(by, `cannot: ${error.message}`);
    }
  }

  rest(traitor: NodeId): void {
    this.#standing = this.#standing.filter(({ by }) => by !== traitor);
  }

  override tick(): void {
    super.tick();
    const { monotonicMs } = this.now;
    for (const order of this.#standing) {
      if (monotonicMs - order.sinceMs < order.ms) continue;
      order.sinceMs = monotonicMs;
      this.try(order.by, order.deed);
    }
  }

  /** Lets time pass. A message takes one tick. Returns the time that has passed. */
  override run(ms: number, isDone: () => boolean = () => false): number {
    const sinceMs = this.now.monotonicMs;
    this.loud = false;
    while (!isDone() && this.now.monotonicMs < sinceMs + ms) {
      this.deliver();
      this.tick();
      this.check();
    }
    this.loud = true;
    return this.now.monotonicMs - sinceMs;
  }

  demand(condition: ScenarioCondition): void {
    const why = condition(this);
    if (why !== null) throw new InvariantViolation('assert', why);
  }

  until(condition: ScenarioCondition): void {
    const tookMs = this.run(PATIENCE_MS, () => condition(this) === null);
    this.demand(condition);
    this.tell(null, `after ${tookMs} ms`);
  }

  /** The requests that not all honest nodes have executed, with those that have not. */
  outstanding(): readonly { readonly name: string; readonly by: readonly NodeId[] }[] {
    const ordered = this.honestNodes.map(({ id, ordered: digests }) => ({
      id,
      has: new Set<Hash>(digests),
    }));
    return this.book.requests
      .map(([name, { digest }]) => ({
        name,
        by: ordered.filter(({ has }) => !has.has(digest)).map(({ id }) => id),
      }))
      .filter(({ by }) => by.length > 0);
  }
}
