/** The traitors of a run: their coordinator, a traitor for each of their nodes, and their access to the network. */
import type { CoreDeps } from '../../../consensus/core.ts';
import { keyIn } from '../../../consensus/model/change.ts';
import { memberOf } from '../../../consensus/model/configuration.ts';
import type { Configuration } from '../../../consensus/model/configuration.ts';
import type { Entry } from '../../../consensus/model/entry.ts';
import type { Epoch, NodeId, PublicKey } from '../../../consensus/model/ids.ts';
import type { PeerMessage } from '../../../consensus/model/message.ts';
import type { Signer } from '../../../crypto/sign.ts';
import { isSnapshotFrame } from '../../../wire/snapshot.ts';
import { nodeAt } from '../network.ts';
import type { Network, Place } from '../network.ts';
import type { Conspirators, Grounds } from '../protocol.ts';
import { attackOf } from './catalogue.ts';
import { Coordinator } from './coordination.ts';
import type { Possession } from './possessed.ts';
import { Traitor } from './traitor.ts';
import { Twins } from './twins.ts';

export class Conspiracy implements Conspirators {
  readonly ids: ReadonlySet<NodeId>;
  readonly #coordinator: Coordinator;
  readonly #traitors: ReadonlyMap<NodeId, Traitor>;
  readonly #twins: Twins;
  /** Whether traitors overhear replies to clients. Only attacks on etcd servers and watches need them. */
  readonly #hearsAnswers: boolean;

  /** `signerBy`: returns a signer with a key that the node has or had; null stands for the present key. */
  constructor(grounds: Grounds, signerBy: (node: NodeId, key: PublicKey | null) => Signer) {
    const { plan, genesis, context, scheduler, traitorRandom: random, trace } = grounds;
    const { traitors: newcomers = [], attacks: onEpochs = [] } = plan.changes ?? {};
    const { attacks: onSnapshots = [] } = plan.snapshots ?? {};
    const { attacks: onAnswers = [] } = plan.etcd ?? {};
    const onWatches = plan.watches ?? [];
    const plans = [...plan.traitors, ...newcomers].map(
      (each) => [grounds.nodeIds[each.node] as NodeId, each] as const,
    );
    const ids = plans.map(([id]) => id);
    this.#hearsAnswers = (plan.etcd !== null || plan.watches !== null) && ids.length > 0;
    this.ids = new Set(ids);
    const configurationOf = (epoch?: Epoch): Configuration =>
      this.#coordinator.configurationOf(epoch);
    const penOf = (self: NodeId): Signer =>
      makeTraitorSigner({ self, configurationOf, signerBy: (key) => signerBy(self, key) });
    const signers = new Map(ids.map((id) => [id, penOf(id)]));
    this.#coordinator = new Coordinator({
      genesis,
      context,
      random: random.fork(),
      signers,
      signerBy,
    });
    const twinned = new Set(plans.filter(([, { twin }]) => twin).map(([id]) => id));
    this.#twins = new Twins({
      scheduler,
      random: random.fork(),
      coordinator: this.#coordinator,
      twinned,
    });
    this.#traitors = new Map(
      plans.map(([id, { attacks }]) => {
        const all = [...attacks, ...onEpochs, ...onSnapshots, ...onAnswers, ...onWatches];
        const armed = all.map(({ name, trigger }) => ({
          kind: grounds.scripts?.get(name)?.tangaroa ?? attackOf(name),
          trigger,
        }));
        const say = (what: string): void => trace.add(scheduler.nowMs, id, what);
        const deps = {
          coordinator: this.#coordinator,
          scheduler,
          random: random.fork(),
          trace: say,
        };
        return [id, new Traitor(id, armed, deps)];
      }),
    );
  }

  /** Lets the traitors overhear all frames, and splits the traffic between twins. */
  join(network: Network): void {
    if (this.ids.size === 0) return;
    network.tap = (from, to, frame) => {
      if (!isSnapshotFrame(frame)) this.#coordinator.overhear(from, to, frame);
    };
    network.splits = (from, to, frame) => this.#twins.splits(from, to, frame);
  }

  overhearAnswer(from: NodeId, frame: Uint8Array): void {
    if (this.#hearsAnswers) this.#coordinator.overhearAnswer(from, frame);
  }

  /** Whether a traitor has signed with the stolen key that an honest node had in this epoch. */
  isRobbed(id: NodeId, epoch: Epoch): boolean {
    return this.#coordinator.isRobbed(id, epoch);
  }

  /** G6: called when a node starts the epoch that this entry begins. */
  enter(id: NodeId, genesis: Entry): void {
    if (this.ids.has(id)) this.#coordinator.enter(genesis);
  }

  /** The wrapper that applies a traitor's attacks. Null for honest nodes, and for the second process of a twin. */
  possessionOf(place: Place): Possession<PeerMessage> | null {
    return place === nodeAt(place) ? (this.#traitors.get(nodeAt(place)) ?? null) : null;
  }

  /** How often each attack acted. */
  get exercised(): ReadonlyMap<string, number> {
    const sums = new Map<string, number>();
    for (const traitor of this.#traitors.values())
      for (const [name, count] of traitor.exercised) sums.set(name, (sums.get(name) ?? 0) + count);
    if (this.#twins.kept > 0) sums.set('twins', this.#twins.kept);
    return sums;
  }
}

interface TraitorSignerDeps {
  readonly self: NodeId;
  /** The configuration of an epoch that a traitor's node has entered; by default the newest. */
  readonly configurationOf: (epoch?: Epoch) => Configuration;
  /** Returns a signer with the given key of the node, or with its current key if it never had that one. */
  readonly signerBy: (key: PublicKey | null) => Signer;
}

/** A traitor has every key that its node ever had, and signs with the key for the statement's epoch. */
function makeTraitorSigner({ self, configurationOf, signerBy }: TraitorSignerDeps): Signer {
  const by = (statement: { readonly kind: string; readonly epoch?: Epoch }): Signer => {
    const member = memberOf(configurationOf(statement.epoch), self);
    if (member === null) return signerBy(null);
    return signerBy(statement.kind === 'ready' ? keyIn(member) : member.publicKey);
  };
  const sign: CoreDeps['sign'] = (statement) => by(statement).sign(statement);
  return {
    sign,
    signBody: (body) => by(body).signBody(body),
    signRefusal: (body) => by({ kind: 'refusal' }).signRefusal(body),
    signSuccession: (body) => by({ kind: 'succession' }).signSuccession(body),
  };
}
