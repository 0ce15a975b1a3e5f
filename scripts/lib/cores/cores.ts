/**
 * A cluster of cores of either protocol, without links, disks or clocks. A test controls everything, with the same
 * verbs as scenario files. A message stays in flight until the test delivers it.
 */
import type { Core, Effect, PeerActivity, ClockReadings } from '../../../src/consensus/core.ts';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import {
  ALL_PEERS,
  type Hash,
  type NodeId,
  type Recipient,
} from '../../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import type { RecoveredState, StoreRecord } from '../../../src/consensus/model/record.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import type { Verified } from '../../../src/consensus/model/verified.ts';
import { TestNode } from './node.ts';

export const TICK_MS = 20;
/** After this many deliveries, the test assumes an endless loop. */
const DELIVERIES_MAX = 100_000;

export interface SentMessage<M = PeerMessage> {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: M;
}

export type MessageFilter<M = PeerMessage> = (sent: SentMessage<M>) => boolean;

/** A node, by its id `n2` or its number 2. */
export type NodeRef = NodeId | number;

export function idOf(name: NodeRef): NodeId {
  return typeof name === 'number' ? (`n${name}` as NodeId) : name;
}

/** Marks a value as verified, which otherwise only the crypto module does. */
export function assumeVerified<T>(value: T): Verified<T> {
  return value as Verified<T>;
}

export abstract class CoreHarness<
  M extends { readonly kind: string } = PeerMessage,
  C extends Core<M> = Core<M>,
> {
  readonly configuration: Configuration;
  readonly genesis: Entry;
  nodes: TestNode<M, C>[] = [];
  now: ClockReadings = { monotonicMs: 0, wallMs: 1_000_000 };
  /** The messages in flight, oldest first. */
  queue: SentMessage<M>[] = [];
  /** All messages that were ever sent. */
  readonly history: SentMessage<M>[] = [];
  /** Selects the messages that the network accepts. The others are lost. */
  passes: MessageFilter<M> = () => true;
  #sides: readonly (readonly NodeId[])[] = [];
  readonly #committed = new Map<number, Hash>();

  constructor(configuration: Configuration, genesis: Entry) {
    this.configuration = configuration;
    this.genesis = genesis;
  }

  // Performs the host's recovery for a core.

  abstract recover(node: TestNode<M, C>): RecoveredState;
  abstract makeCore(node: TestNode<M, C>, recovered: RecoveredState): C;
  /** Serves entries from the store of a node to another node. */
  abstract serve(
    node: TestNode<M, C>,
    effect: Extract<Effect<M>, { type: 'answer' | 'serve' | 'load' }>,
  ): readonly Effect<M>[];
  /** Passes a message to a node that wants it. */
  abstract receive(node: TestNode<M, C>, sent: SentMessage<M>): void;

  /** G7, G9: the activity of peers, as the node's links observe it. */
  heard?(node: TestNode<M, C>): PeerActivity;

  // Hooks for tests.

  /** Called with every effect before it is carried out. */
  watch?(node: TestNode<M, C>, effect: Effect<M>): void;
  started?(node: TestNode<M, C>, recovered: RecoveredState): void;
  /** Called with records that have become durable. */
  stored?(node: TestNode<M, C>, records: readonly StoreRecord[]): void;

  /** Checks that all nodes apply the same entry at each index. */
  applied({ id }: TestNode<M, C>, { header: { index }, hash }: Entry): void {
    const known = this.#committed.get(index);
    if (known !== undefined && known !== hash) throw new Error(`${id} forked at ${index}`);
    this.#committed.set(index, hash);
  }

  node(name: NodeRef): TestNode<M, C> {
    return this.#coreOf(name) as TestNode<M, C>;
  }

  #coreOf(name: NodeRef): TestNode<M, C> | undefined {
    return this.nodes.find(({ id }) => id === idOf(name));
  }

  /** The ids of the voters, with or without cores, and of the nodes that joined. */
  get ids(): readonly NodeId[] {
    return [...new Set([...this.configuration.voters, ...this.nodes.map(({ id }) => id)])];
  }

  /** Adds a new node with an empty log. The configuration decides whether it votes. */
  join(name: NodeRef, publicKey: Uint8Array | null = null): TestNode<M, C> {
    const node = new TestNode(idOf(name), this, publicKey);
    this.nodes.push(node);
    node.start();
    return node;
  }

  /** The leader of the highest term. */
  get leader(): TestNode<M, C> | undefined {
    return this.nodes
      .filter(({ up, core }) => up && core.basicStatus().role === 'leader')
      .sort((a, b) => b.core.basicStatus().term - a.core.basicStatus().term)[0];
  }

  /** The messages of a kind that a node has sent, in order, with a copy for each receiver. */
  sentBy<K extends M['kind']>(name: NodeRef, kind: K): readonly Extract<M, { kind: K }>[] {
    return this.history
      .filter(({ from, message }) => from === idOf(name) && message.kind === kind)
      .map(({ message }) => message as Extract<M, { kind: K }>);
  }

  // Messages.

  post(from: NodeId, to: Recipient, message: M, except: readonly NodeId[] = []): void {
    const { ids } = this;
    if (to !== ALL_PEERS && !ids.includes(to)) throw new Error(`${from} sends to ${to}`);
    for (const id of to === ALL_PEERS ? ids : [to]) {
      if (id === from || except.includes(id)) continue;
      const sent = { from, to: id, message };
      this.history.push(sent);
      if (this.passes(sent) && !this.#isCut(from, id)) this.queue.push(sent);
    }
  }

  #give(sent: SentMessage<M>): void {
    const node = this.#coreOf(sent.to);
    if (node?.up !== true || !node.core.wants(sent.message, sent.from)) return;
    this.receive(node, sent);
    node.step({ type: 'drained', now: this.now });
  }

  /** Delivers the selected messages that are in flight now, in order. */
  deliver(what: MessageFilter<M> = () => true): void {
    for (const sent of this.drop(what)) this.#give(sent);
  }

  /** Drops the selected messages that are in flight, and returns them. */
  drop(what: MessageFilter<M> = () => true): readonly SentMessage<M>[] {
    const taken = new Set(this.queue.filter(what));
    this.queue = this.queue.filter((sent) => !taken.has(sent));
    return [...taken];
  }

  /** Cuts all links between the sides. Nodes that are not listed form another side. */
  partition(...sides: readonly (readonly NodeRef[])[]): void {
    this.#sides = sides.map((side) => side.map(idOf));
    this.drop(({ from, to }) => this.#isCut(from, to));
  }

  #isCut(a: NodeId, b: NodeId): boolean {
    const side = (id: NodeId): number => this.#sides.findIndex((ids) => ids.includes(id));
    return side(a) !== side(b);
  }

  /** Restores the network. Links that were cut start again as new ones (M3). */
  heal(): void {
    const cut = this.#pairs((a, b) => this.#isCut(a, b));
    this.#sides = [];
    this.passes = () => true;
    for (const [a, b] of cut) this.connect(a, b);
  }

  #pairs(has: (a: NodeId, b: NodeId) => boolean): readonly (readonly [NodeId, NodeId])[] {
    const { ids } = this;
    return ids.flatMap((a) => ids.filter((b) => a !== b && has(a, b)).map((b) => [a, b] as const));
  }

  /** Restores the link of `to` to a peer, unless the peer has a core and is down. */
  connect(to: NodeRef, peer: NodeRef): void {
    if (this.#coreOf(peer)?.up !== false)
      this.#coreOf(to)?.step({ type: 'connected', now: this.now, peer: idOf(peer) });
  }

  /** Delivers messages until none is in flight. */
  settle(): void {
    for (let i = 0; i < DELIVERIES_MAX; i++) {
      const sent = this.queue.shift();
      if (sent === undefined) return;
      this.#give(sent);
    }
    throw new Error('messages without end');
  }

  // Time.

  /** Lets time pass for all nodes, and delivers nothing. */
  tick(ms: number = TICK_MS): void {
    const { monotonicMs, wallMs } = this.now;
    this.now = { monotonicMs: monotonicMs + ms, wallMs: wallMs + ms };
    for (const node of this.nodes)
      node.step({ type: 'tick', now: this.now, activity: this.heard?.(node) ?? new Map() });
  }

  run(ms: number): void {
    for (let passed = 0; passed < ms; passed += TICK_MS) {
      this.tick();
      this.settle();
    }
  }

  // Clients, disks and power.

  /** A client hands a request to a node. */
  propose(to: NodeRef, request: ClientRequest): Hash {
    const node = this.node(to);
    node.step({ type: 'requested', now: this.now, request: assumeVerified(request) });
    node.step({ type: 'drained', now: this.now });
    return request.digest;
  }

  /** Holds back the node's writes, and everything that depends on them. */
  hold(name: NodeRef): void {
    this.node(name).writes = false;
  }

  /** Makes waiting writes durable, and later ones at once. */
  sync(name: NodeRef): void {
    this.node(name).writes = true;
    this.node(name).flush();
  }

  crash(...names: readonly NodeRef[]): void {
    for (const name of names) this.node(name).crash();
  }

  /** Restarts nodes, which lose everything that was not durable, and have new links. */
  restart(...names: readonly NodeRef[]): void {
    const ids = names.map(idOf);
    for (const id of ids) this.node(id).start();
    const isNew = (a: NodeId, b: NodeId): boolean => ids.includes(a) || ids.includes(b);
    for (const [a, b] of this.#pairs(
      (one, other) => isNew(one, other) && this.isLinked(one, other),
    ))
      this.connect(a, b);
  }

  /** Whether a ping gets through. */
  protected isLinked(from: NodeId, to: NodeId): boolean {
    const message = { kind: 'ping' } as unknown as M;
    return !this.#isCut(from, to) && this.passes({ from, to, message });
  }
}
