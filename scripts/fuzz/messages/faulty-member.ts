/** A member that overhears all links, and sends generated messages beside or instead of those of its own core. */
import type { Random } from '../../../src/base/random.ts';
import type { InspectableCore } from '../../../src/consensus/core.ts';
import { memberOf, type Configuration } from '../../../src/consensus/model/configuration.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { ClientId, Epoch, NodeId } from '../../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import type { TangaroaState } from '../../../src/consensus/tangaroa/state.ts';
import { makeSigner } from '../../../src/crypto/sign.ts';
import type { VerificationResult } from '../../../src/crypto/verdict.ts';
import { encodeBody } from '../../../src/wire/body.ts';
import { configurationDigest } from '../../../src/wire/change.ts';
import { fakeEd25519 } from '../../lib/protocol/fake-ed25519.ts';
import type { SimCluster } from '../../sim/simulator/cluster.ts';
import type { SimNode } from '../../sim/simulator/node/node.ts';
import type { Bias } from './fields.ts';
import {
  ANSWERS,
  decodeNodeMessage,
  generateFrame,
  isPeerMessage,
  type MessageKind,
  type NodeMessage,
} from './generators.ts';
import { Knowledge, signatureId, walk } from './knowledge.ts';
import { Oracles } from './oracles.ts';
import { Parts, type FaultyKeys } from './parts.ts';

type TangaroaCore = InspectableCore<PeerMessage, TangaroaState>;

interface Generated {
  readonly frame: Uint8Array;
  readonly message: NodeMessage;
  readonly invented: readonly Entry[];
  /** What the receiver will do with the message if its state stays the same. */
  readonly outcome: 'unwanted' | VerificationResult<PeerMessage>['type'];
}

export function coreOf({ core }: SimNode): TangaroaCore | null {
  return core?.protocol === 'tangaroa' ? core.core : null;
}

export class FaultyMember {
  readonly node: SimNode;
  readonly oracles: Oracles;
  /** How many messages of each kind have passed the verifier to a core. Snapshot frames only have to be sent to a host. */
  readonly reached = new Map<MessageKind, number>();
  bias: Bias = new Map();
  /** Whether the messages of the member's own core are dropped. */
  isMute = false;
  /** Whether it also answers requests with generated messages. */
  answers = false;
  readonly #world: SimCluster;
  readonly #random: Random;
  readonly #client: ClientId;
  readonly #knowledge = new Knowledge();
  readonly #sent = new Set<string>();
  readonly #observed = new WeakSet<TangaroaCore>();
  readonly #overheard = new WeakMap<Uint8Array, NodeMessage | null>();
  #sending: Uint8Array | null = null;

  constructor(world: SimCluster, oldLog: readonly Entry[], random: Random) {
    this.#world = world;
    this.#random = random;
    const { clients } = world.genesis.configuration;
    this.#client = clients.find(({ id }) => world.kindOf(id) === 'program')?.id as ClientId;
    this.node = world.nodes.find(({ isHonest }) => !isHonest) as SimNode;
    this.oracles = new Oracles(world, oldLog);
    this.#knowledge.learn([world.genesis.entry, oldLog, world.history.proofsAfter(0 as Epoch)]);
    world.network.holdsMs = (from, _, frame) =>
      this.isMute && from === this.node.id && frame !== this.#sending ? Infinity : 0;
    world.network.tap = (from, to, frame) => {
      if (frame !== this.#sending)
        world.checkers.guard(() => this.#overhear(world.node(from as NodeId), to, frame));
    };
  }

  #overhear(from: SimNode, to: string, frame: Uint8Array): void {
    const known = this.#overheard.get(frame);
    const message = known ?? decodeNodeMessage(frame, this.#world.context);
    if (known === undefined) {
      this.#overheard.set(frame, message);
      this.#knowledge.learn(message);
      if (from.isHonest) this.oracles.checkSent(from.id, message);
    }
    if (message === null || to !== this.node.id || !this.answers) return;
    for (const kind of ANSWERS[message.kind] ?? [])
      this.#world.scheduler.after(0, () => this.attempt([from], kind, message));
  }

  /** G3: an administrator asks this member for a change, which it may pass on at any time. */
  receiveChange(): void {
    const { history, context, protocol } = this.#world;
    const { epoch, clients } = history.configuration;
    const configuration = { ...history.configuration, epoch: (epoch + 1) as Epoch };
    const digest = configurationDigest(configuration, context.digest);
    const signatures = clients
      .filter(({ role }) => role === 'admin')
      .toSorted((a, b) => (a.id < b.id ? -1 : 1))
      .map(({ id }) => ({
        client: id,
        signature: protocol.makeClientSigner(id)({ kind: 'change', configurationDigest: digest }),
      }));
    this.#knowledge.changes.push({ configuration, digest, signatures });
  }

  #keysIn(configuration: Configuration): FaultyKeys {
    const { context, protocol } = this.#world;
    const { id: self, keys } = this.node;
    const listed = memberOf(configuration, self)?.publicKey;
    const { secretKey } = (listed && keys.stolen(listed)) ?? keys.present;
    const signer = makeSigner(
      { self, secretKey, ...context },
      { ed25519: fakeEd25519, encodeBody },
    );
    const client = this.#client;
    return { self, signer, context, client, signAsClient: protocol.makeClientSigner(client) };
  }

  /**
   * Makes a message for a node, and shows it to the verifiers of two epochs. Null if no node could decode it. With `age`,
   * the message fits an epoch that many before the node's.
   */
  generate(to: SimNode, kind: MessageKind, request?: NodeMessage, age = 0): Generated | null {
    const { history, context } = this.#world;
    const core = coreOf(to);
    const status = core?.status();
    if (core === null || status === undefined || status.epoch > history.configuration.epoch)
      return null;
    const epoch = Math.max(0, status.epoch - age) as Epoch;
    const configuration = history.configurationOf(epoch);
    const situation = {
      status: { ...status, epoch },
      configuration,
      epochStart: history.entryOf(epoch),
      wallMs: this.#world.wallMs(),
      knowledge: this.#knowledge,
    };
    const parts = new Parts(situation, this.#random, this.bias, this.#keysIn(configuration));
    const frame = generateFrame(kind, parts, request);
    const message = frame && decodeNodeMessage(frame, context);
    if (frame === null || message === null) return null;
    const made = { frame, message, invented: parts.invented };
    if (!isPeerMessage(message)) return { ...made, outcome: 'verified' };
    // A new node passes through all earlier epochs.
    if (epoch > 0) this.oracles.verify(message, this.#random.below(epoch) as Epoch);
    const { type } = this.oracles.verify(message, epoch);
    return { ...made, outcome: core.wants(message, this.node.id) ? type : 'unwanted' };
  }

  /** Sends one message. It prefers one that reaches the first node's core, because an invalid one closes the link. */
  attempt(nodes: readonly SimNode[], kind: MessageKind, request?: NodeMessage): void {
    const [first] = nodes;
    if (first === undefined) return;
    for (let tries = request === undefined ? 4 : 8; tries > 0; tries--) {
      const made = this.generate(first, kind, request);
      if (made === null) continue;
      if (made.outcome === 'verified') this.#knowledge.learn(made.message);
      else if (!this.#random.chance(1, made.outcome === 'invalid' ? 100 : 20)) continue;
      this.#knowledge.keepForFetches(made.invented);
      for (const node of nodes) this.send(node, made);
      return;
    }
  }

  send(to: SimNode, { frame, message, outcome }: Generated): void {
    const { network, checkers } = this.#world;
    walk(message, (part) => {
      const { statement, digest } = part as ClientRequest;
      if ('commands' in part && statement.client === this.#client)
        checkers.requests.asked(digest, 'a request of the faulty client');
    });
    this.node.trace(`generates ${message.kind} for ${to.id} (${outcome})`);
    this.#observe(to);
    this.#sending = frame;
    const isLinked = network.send(this.node.id, to.id, frame);
    if (isPeerMessage(message)) this.#sent.add(signatureId(message.signed));
    else if (isLinked) this.#count(message);
  }

  /** A node's own verifier takes shortcuts that depend on its core, so the oracle also sees what that core gets. */
  #observe(node: SimNode): void {
    const core = coreOf(node);
    if (core === null || this.#observed.has(core)) return;
    this.#observed.add(core);
    const step = core.step.bind(core);
    const observed: typeof step = (input) => {
      if (
        input.type === 'received' &&
        input.from === this.node.id &&
        this.#sent.has(signatureId(input.message.signed))
      ) {
        this.#count(input.message);
        this.#world.checkers.guard(() =>
          this.oracles.checkGenuine(input.message, `${node.id} accepts`),
        );
      }
      return step(input);
    };
    Object.assign(core, { step: observed });
  }

  #count({ kind }: NodeMessage): void {
    this.reached.set(kind, (this.reached.get(kind) ?? 0) + 1);
  }
}
