/**
 * The knowledge that the traitors of a run share: all frames in the network, the traitors' keys, and their plans.
 * Traitors can collect the signatures of honest nodes and clients, but can forge them only with keys that their owners
 * have since replaced.
 */
import { equalBytes } from '../../src/base/bytes.ts';
import type { Random } from '../../src/base/random.ts';
import {
  leaderRotation,
  memberOf,
  type Configuration,
} from '../../src/consensus/model/configuration.ts';
import { configurationOfEntry, type Entry } from '../../src/consensus/model/entry.ts';
import type { Epoch, NodeId, PublicKey, Term } from '../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../src/consensus/model/message.ts';
import { quorumSize } from '../../src/consensus/model/quorum.ts';
import type { NodeSigner } from '../../src/crypto/sign.ts';
import type { WireContext } from '../../src/wire/context.ts';
import { decodeNodeToClientMessage } from '../../src/wire/client.ts';
import type { Genesis } from '../../src/wire/genesis.ts';
import { decodePeerMessage } from '../../src/wire/peer.ts';
import { ObservedTraffic } from './observed-traffic.ts';
import { nodeIdOfAddress, type ProcessAddress } from './environment.ts';

export interface TraitorCoordinatorOptions {
  readonly genesis: Genesis;
  readonly context: WireContext;
  readonly random: Random;
  readonly signers: ReadonlyMap<NodeId, NodeSigner>;
  /** Returns a signer for a key that the node has or once had. If this option is absent, traitors steal no keys. */
  readonly signerBy?: (node: NodeId, key: PublicKey) => NodeSigner;
}

interface EpochVoters {
  readonly order: readonly NodeId[];
  readonly traitors: readonly NodeId[];
  readonly honest: readonly NodeId[];
}

function votersIn(entry: Entry, signers: TraitorCoordinatorOptions['signers']): EpochVoters {
  const order = leaderRotation(configurationOfEntry(entry));
  return {
    order,
    traitors: order.filter((id) => signers.has(id)),
    honest: order.filter((id) => !signers.has(id)),
  };
}

/** A traitor that overhears the messages in the network. */
interface NetworkListener {
  overhear(from: NodeId, to: ProcessAddress, message: PeerMessage): void;
}

export class TraitorCoordinator {
  readonly context: WireContext;
  readonly random: Random;
  readonly overheard: ObservedTraffic;
  /** The first entry of the newest epoch that any traitor has entered. */
  #firstEntry: Entry;
  readonly #configurations = new Map<Epoch, Configuration>();
  readonly #signers: ReadonlyMap<NodeId, NodeSigner>;
  readonly #signerBy: TraitorCoordinatorOptions['signerBy'];
  /** The honest nodes' keys that traitors have used, each identified by node and epoch. */
  readonly #stolenKeys = new Set<string>();
  readonly #decoded = new WeakMap<Uint8Array, PeerMessage | null>();
  readonly #learned = new WeakSet<Uint8Array>();
  readonly #listeners: NetworkListener[] = [];
  #voters: EpochVoters;

  constructor({ genesis, context, random, signers, signerBy }: TraitorCoordinatorOptions) {
    this.#signerBy = signerBy;
    this.#firstEntry = genesis.entry;
    this.#configurations.set(genesis.configuration.epoch, genesis.configuration);
    this.context = context;
    this.random = random;
    this.overheard = new ObservedTraffic(genesis.entry);
    this.#signers = signers;
    this.#voters = votersIn(genesis.entry, signers);
  }

  /** Called when a traitor enters an epoch, or starts in one. */
  enter(entry: Entry): void {
    if (configurationOfEntry(entry).epoch <= this.epoch) return;
    this.#firstEntry = entry;
    this.#voters = votersIn(entry, this.#signers);
    this.#configurations.set(this.epoch, this.configuration);
  }

  /**
   * Returns the configuration of an epoch. Returns the newest one if `epoch` is omitted, or if no traitor has entered
   * that epoch.
   */
  configurationOf(epoch: Epoch = this.epoch): Configuration {
    return this.#configurations.get(epoch) ?? this.configuration;
  }

  get genesis(): { readonly entry: Entry; readonly configuration: Configuration } {
    return { entry: this.#firstEntry, configuration: this.configuration };
  }

  get configuration(): Configuration {
    return configurationOfEntry(this.#firstEntry);
  }

  get epoch(): Epoch {
    return this.configuration.epoch;
  }

  get members(): readonly NodeId[] {
    return this.configuration.members.map(({ id }) => id);
  }

  /** E1: the voters of the newest epoch in the order in which they lead. */
  get order(): readonly NodeId[] {
    return this.#voters.order;
  }

  /** The traitors among the voters, in the order in which they lead. */
  get traitors(): readonly NodeId[] {
    return this.#voters.traitors;
  }

  get honest(): readonly NodeId[] {
    return this.#voters.honest;
  }

  get quorum(): number {
    return quorumSize(this.order.length);
  }

  /** A traitor's signer. All traitors can use it. */
  signer(id: NodeId): NodeSigner {
    const signer = this.#signers.get(id);
    if (signer === undefined) throw new Error(`${id} is honest: traitors cannot sign for it`);
    return signer;
  }

  /**
   * Returns a signer with a member's former key, and the last epoch in which the member voted with it; null if there is
   * no such key.
   */
  stealFormerKey(id: NodeId): { readonly epoch: Epoch; readonly signer: NodeSigner } | null {
    const present = memberOf(this.configuration, id);
    if (present === null || this.#signerBy === undefined) return null;
    for (const former of [...this.#configurations.values()].toReversed()) {
      const key = former.voters.includes(id) ? memberOf(former, id)?.publicKey : undefined;
      if (key === undefined || equalBytes(key, present.publicKey)) continue;
      this.#stolenKeys.add(`${id} ${former.epoch}`);
      return { epoch: former.epoch, signer: this.#signerBy(id, key) };
    }
    return null;
  }

  isKeyStolen(id: NodeId, epoch: Epoch): boolean {
    return this.#stolenKeys.has(`${id} ${epoch}`);
  }

  isTraitor(id: NodeId): boolean {
    return this.#signers.has(id);
  }

  /** E1: the designated leader of a term. */
  candidateOf(term: number): NodeId {
    const { length } = this.order;
    const turn = term - this.#firstEntry.header.term - 1;
    return this.order[((turn % length) + length) % length] as NodeId;
  }

  /** The first term at or after `term` whose designated leader is a traitor. */
  nextTraitorTerm(term: number): Term {
    for (let next = term; ; next++) if (this.isTraitor(this.candidateOf(next))) return next as Term;
  }

  /** All traitors. Each can use the links of the others. */
  get listeners(): readonly NetworkListener[] {
    return this.#listeners;
  }

  listen(traitor: NetworkListener): void {
    this.#listeners.push(traitor);
  }

  /** Decodes a frame; the same frame returns the same object. */
  read(frame: Uint8Array): PeerMessage {
    const message = this.readAny(frame);
    if (message === null) throw new Error('an invalid frame');
    return message;
  }

  /** Like `read`, but returns null for invalid frames, which traitors may send. */
  readAny(frame: Uint8Array): PeerMessage | null {
    const known = this.#decoded.get(frame);
    if (known !== undefined) return known;
    const decoded = decodePeerMessage(frame, this.context);
    const message = decoded.ok ? decoded.value : null;
    this.#decoded.set(frame, message);
    return message;
  }

  /** Called for every frame from a node to a client. */
  overhearAnswer(from: NodeId, frame: Uint8Array): void {
    if (this.isTraitor(from)) return;
    const decoded = decodeNodeToClientMessage(frame, this.context);
    if (decoded.ok && decoded.value.kind === 'read-reply') this.overheard.learnReply(decoded.value);
  }

  /** Called for every frame between nodes. */
  overhear(from: ProcessAddress, to: ProcessAddress, frame: Uint8Array): void {
    const sender = nodeIdOfAddress(from);
    const message = this.isTraitor(sender) ? this.readAny(frame) : this.read(frame);
    if (message === null) return;
    if (!this.#learned.has(frame)) this.overheard.learn(sender, message);
    this.#learned.add(frame);
    for (const traitor of this.#listeners) traitor.overhear(sender, to, message);
  }
}
