/**
 * Attacks: what a traitor does besides running the protocol. An attack changes what its node receives and sends, and
 * sends messages of its own. Attacks are composed: each sees the result of the previous one.
 */
import type { Random } from '../../../base/random.ts';
import type { CoreStatus, Input } from '../../../consensus/core.ts';
import type { ClientId, NodeId } from '../../../consensus/model/ids.ts';
import type { NodeToClientMessage, PeerMessage } from '../../../consensus/model/message.ts';
import type { ClientRequest } from '../../../consensus/model/request.ts';
import type { SnapshotFrame } from '../../../wire/snapshot.ts';
import type { Place } from '../network.ts';
import type { Traitor } from './traitor.ts';

/** What a node receives: the message of a peer, or the request of a client. */
export type Incoming<M = PeerMessage> =
  M | { readonly kind: 'client-request'; readonly request: ClientRequest };

/** A client for a `client-request`, and a peer for all other messages. */
export type Sender = NodeId | ClientId;

/** What every attack can do with its node. `M`: messages between nodes; `R`: those to clients. */
export interface AttackNode<M, R = NodeToClientMessage> {
  readonly id: NodeId;
  /** The other members. */
  readonly peers: readonly NodeId[];
  /** The status of its honest core. */
  readonly status: CoreStatus;
  /** A monotonic clock, which is virtual in the simulator. */
  readonly nowMs: number;
  /** Seeded, so that a seed of the simulator can be replayed. */
  readonly random: Random;
  /** Sends a message, which no attack sees. */
  send(to: NodeId | 'all', message: M): void;
  /** The same for a client. */
  reply(client: ClientId, message: R): void;
  /** Calls `action` later, if the node still runs. */
  delay(delayMs: number, action: () => void): void;
  /** Counts an action of the attack, and adds a line to the trace. */
  log(text: string): void;
}

/**
 * The hooks of an attack, which are created for each node `T` and seed. A hook that gets a message returns the messages
 * that take its place. Built-in attacks sign what they change. For scripts, `script.ts` does that.
 */
export interface Attack<M = PeerMessage, T = Traitor> {
  /** Called for each message that the node would send to a peer. */
  onSend?(message: M, to: NodeId, node: T): readonly M[];
  /** Called for each verified message, before the node's core gets it. */
  onReceive?(message: Incoming<M>, from: Sender, node: T): readonly Incoming<M>[];
  /** Called for each message that the node would send to a client. */
  onReply?(message: NodeToClientMessage, client: ClientId, node: T): readonly NodeToClientMessage[];
  /** Called with every tick of the node (25 ms). */
  onTick?(node: T): void;
  /** Only for built-in attacks: `onSend` for frames about snapshots, which do not pass through the core (K5). */
  onSendSnapshot?(frame: SnapshotFrame, to: NodeId, node: T): readonly SnapshotFrame[];
  /** Only for built-in attacks: called for every input of the core, before `onReceive`. Null drops it. */
  onInput?(input: Input<M>, node: T): Input<M> | null;
  /** Only for built-in attacks: called for every message that the attacker can see in the network. */
  onOverhear?(from: NodeId, to: Place, message: M, node: T): void;
}

/** When an attack is active. Drawn from the seed, and checked at every opportunity. */
export type Trigger =
  | { readonly type: 'always' }
  | { readonly type: 'chance'; readonly perMille: number }
  /** In terms T with T mod `every` = `rest`. */
  | { readonly type: 'terms'; readonly every: number; readonly rest: number }
  /** While its node's commit index is in every other block of `length` indexes. */
  | { readonly type: 'indexes'; readonly length: number }
  /** Whenever the function returns true. */
  | { readonly type: 'switch'; readonly isOn: () => boolean }
  /** Alternately active and inactive. */
  | { readonly type: 'spells'; readonly onMs: number; readonly offMs: number };

export interface Circumstances {
  readonly random: Random;
  readonly status: CoreStatus;
  readonly nowMs: number;
}

export function isOn(trigger: Trigger, me: Circumstances): boolean {
  switch (trigger.type) {
    case 'always':
      return true;
    case 'chance':
      return me.random.chance(trigger.perMille, 1000);
    case 'terms':
      return me.status.term % trigger.every === trigger.rest;
    case 'indexes':
      return Math.floor(me.status.committed.index / trigger.length) % 2 === 1;
    case 'switch':
      return trigger.isOn();
    case 'spells':
      return me.nowMs % (trigger.onMs + trigger.offMs) < trigger.onMs;
  }
}

/** An attack in a plan. */
export interface AttackPlan {
  readonly name: string;
  readonly trigger: Trigger;
}

/** An attack in plans, tables and `--attack`. */
export interface AttackKind<M = PeerMessage, T = Traitor> {
  readonly name: string;
  /** For `--list`: what the attack tries, with the rule that prevents it. */
  readonly tries: string;
  /** Whether the attack also makes sense in an epoch in which this traitor has no vote. */
  readonly needsNoVote?: true;
  readonly make: (me: T) => Attack<M, T>;
}

/** An attack of a plan, and when it is active. */
export interface Armament<M, T> {
  readonly kind: AttackKind<M, T>;
  readonly trigger: Trigger;
}
