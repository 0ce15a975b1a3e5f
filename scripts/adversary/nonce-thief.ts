/**
 * A faulty client that sees the nonce of another client's read, and asks first under that nonce. Honest nodes then sign
 * genuine answers that carry the victim's nonce, but answer another query, or another client (C12).
 *
 * The thief signs with its own key, or with the victim's, as a second process of that key would. Either way, the network
 * hands the answers to the victim.
 */
import { equalBytes } from '../../src/base/bytes.ts';
import type { Random } from '../../src/base/random.ts';
import type { ClientId, NodeId, Signature } from '../../src/consensus/model/ids.ts';
import type { ReadStatement } from '../../src/consensus/model/statement.ts';
import type { ReadReply, ReadRequest } from '../../src/consensus/model/message.ts';
import { decodeClientMessage, encodeClientMessage } from '../../src/wire/client.ts';
import type { AttackEnvironment } from './environment.ts';

/** How long the network holds back a read whose nonce was stolen, so that the thief's answers arrive first. */
const HEAD_START_MS = 200;
const QUERIES_KEPT = 32;

/** A read of the thief under a stolen nonce. */
interface Theft {
  readonly victim: ClientId;
  readonly asker: ClientId;
  readonly frame: Uint8Array;
}

export interface NonceThiefDeps {
  readonly world: AttackEnvironment & {
    readonly network: { readonly faults: { readonly nonceReusePerMille: number } };
    readonly protocol: {
      makeClientSigner(client: ClientId): (statement: ReadStatement) => Signature;
    };
  };
  readonly random: Random;
  /** The clients whose keys the thief has, besides those of its victims. */
  readonly ownKeys: readonly ClientId[];
  /** Delivers a frame to a node at once, over a connection of `client`. */
  readonly toNode: (client: ClientId, node: NodeId, frame: Uint8Array) => void;
}

export class NonceThief {
  /** How often the thief has used its own key, and the victim's. */
  readonly exercised: Map<string, number> = new Map<string, number>();
  readonly #deps: NonceThiefDeps;
  /** The nonces that the thief has seen; null for those that it left alone. */
  readonly #thefts = new Map<string, Theft | null>();
  /** The newest queries that the thief has seen. */
  #queries: readonly Uint8Array[] = [];

  constructor(deps: NonceThiefDeps) {
    this.#deps = deps;
  }

  /** Called when a victim sends a frame to a node. Returns how long the network holds that frame back. */
  overhear(victim: ClientId, node: NodeId, frame: Uint8Array): number {
    const { world, random, toNode } = this.#deps;
    const { nonceReusePerMille } = world.network.faults;
    if (nonceReusePerMille === 0) return 0;
    const sent = decodeClientMessage(frame, world.context);
    if (!sent.ok || sent.value.kind !== 'read') return 0;
    const read = sent.value;
    const { nonce } = read.statement;
    if (!this.#thefts.has(nonce)) {
      const isStolen = random.chance(nonceReusePerMille, 1000);
      this.#thefts.set(nonce, isStolen ? this.#steal(victim, read) : null);
      this.#queries = [...this.#queries.slice(-QUERIES_KEPT), read.query];
    }
    const theft = this.#thefts.get(nonce) ?? null;
    if (theft === null) return 0;
    world.scheduler.after(1, () => toNode(theft.asker, node, theft.frame));
    return HEAD_START_MS;
  }

  /** The client to which the network also hands a reply that a node has sent to `client`, or null. */
  victimOf(client: ClientId, { signed }: ReadReply): ClientId | null {
    const theft = this.#thefts.get(signed.statement.nonce);
    return theft?.asker === client && theft.victim !== client ? theft.victim : null;
  }

  #steal(victim: ClientId, { statement: { nonce }, query: asked }: ReadRequest): Theft {
    const { world, random, ownKeys } = this.#deps;
    const asker = random.pick([victim, ...ownKeys]);
    const isOwnKey = asker !== victim;
    const query = isOwnKey && random.chance(1, 2) ? asked : this.#otherQuery(asked);
    const attack = isOwnKey ? 'client: stolen-nonce' : 'client: stolen-nonce-and-key';
    this.exercised.set(attack, (this.exercised.get(attack) ?? 0) + 1);
    world.trace.add(world.scheduler.nowMs, 'rogue', `${attack} of ${victim.slice(0, 8)}: ${nonce}`);
    const queryDigest = world.context.digest(query);
    const statement = { kind: 'read', client: asker, nonce, queryDigest } as const;
    const signature = world.protocol.makeClientSigner(asker)(statement);
    const frame = encodeClientMessage({ kind: 'read', statement, signature, query });
    return { victim, asker, frame };
  }

  /**
   * A query whose answer has the form that the victim expects: an earlier one with the same opcode, or the same with
   * another last byte, which in a get is another key.
   */
  #otherQuery(asked: Uint8Array): Uint8Array {
    const { random } = this.#deps;
    const alike = this.#queries.filter((seen) => seen[0] === asked[0] && !equalBytes(seen, asked));
    if (alike.length > 0 && random.chance(1, 2)) return random.pick(alike);
    return asked.map((byte, at) => (at === asked.length - 1 ? byte ^ 1 : byte));
  }
}
