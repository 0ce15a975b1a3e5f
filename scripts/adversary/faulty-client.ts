/**
 * A client that the configuration lists, but that breaks the rules (C2, L2). It writes only to store keys that no other
 * client uses. Whatever it does, honest nodes must keep equal states, agree on the results of its requests, and serve
 * the other clients.
 */
import type { Random } from '../../src/base/random.ts';
import type { ClientId, Hash, NodeId, Signature } from '../../src/consensus/model/ids.ts';
import type { ClientReply, NodeToClientMessage } from '../../src/consensus/model/message.ts';
import type { ClientRequest } from '../../src/consensus/model/request.ts';
import type { ReadStatement, RequestStatement } from '../../src/consensus/model/statement.ts';
import { encodeClientMessage } from '../../src/wire/client.ts';
import type { WireContext } from '../../src/wire/context.ts';
import { encodeCommands, makeRequest } from '../../src/wire/request.ts';
import type { EpochProof } from '../../src/consensus/model/certificate.ts';
import type { MessageVerifier } from '../../src/crypto/verify.ts';
import type { AttackScheduler } from './environment.ts';

export interface FaultyClientAttack {
  readonly name: string;
  readonly play: (faulty: FaultyClient) => void;
}

export interface FaultyClientDeps {
  readonly scheduler: AttackScheduler;
  readonly random: Random;
  /** The newest epoch that the client knows. */
  readonly cluster: {
    readonly nodes: readonly NodeId[];
    readonly verifier: MessageVerifier;
    follow(proofs: readonly EpochProof[]): boolean;
  };
  /** The honest client in whose name this client makes requests. */
  readonly victim: ClientId;
  readonly isHonest: (node: NodeId) => boolean;
  readonly sign: (statement: RequestStatement | ReadStatement) => Signature;
  readonly context: WireContext;
  readonly send: (to: NodeId, frame: Uint8Array) => void;
  /** The checker of the client's requests and their results. */
  readonly requests: {
    asked(digest: string, name: string): void;
    replied(node: NodeId, reply: ClientReply): void;
  };
  readonly trace: (what: string) => void;
  /** The attacks from which the client draws its own, and its longest pause between two. */
  readonly attacks: readonly FaultyClientAttack[];
  readonly pauseMsMax: number;
}

export type RequestOverrides = Partial<RequestStatement>;

export class FaultyClient {
  readonly id: ClientId;
  readonly victim: ClientId;
  readonly random: Random;
  readonly context: WireContext;
  /** How often each attack has run. */
  readonly exercised: Map<string, number> = new Map<string, number>();
  /** The next unused sequence number. */
  next = 1n;
  /** The sequence number that the client acknowledges, unless an attack overrides it. */
  acknowledged = 0n;
  /** C2: the current session, or undefined for the default session of the client's key. */
  session: string | undefined;
  readonly #deps: FaultyClientDeps;
  readonly #attacks: readonly FaultyClientAttack[];
  /** The requests that the client sent with a valid signature, oldest first. */
  readonly #sent = new Map<Hash, ClientRequest>();

  constructor(id: ClientId, deps: FaultyClientDeps) {
    this.id = id;
    this.victim = deps.victim;
    this.random = deps.random;
    this.context = deps.context;
    this.#deps = deps;
    const drawn = deps.attacks.filter(() => deps.random.chance(1, 2));
    this.#attacks = drawn.length === 0 ? deps.attacks : drawn;
    if (this.#attacks.length > 0) this.#scheduleNext();
  }

  #scheduleNext(): void {
    this.#deps.scheduler.after(this.random.below(this.#deps.pauseMsMax), () => {
      const { name, play } = this.random.pick(this.#attacks);
      this.exercised.set(name, (this.exercised.get(name) ?? 0) + 1);
      this.#deps.trace(name);
      play(this);
      this.#scheduleNext();
    });
  }

  get nodes(): readonly NodeId[] {
    return this.#deps.cluster.nodes;
  }

  later(delayMs: number, run: () => void): void {
    this.#deps.scheduler.after(delayMs, run);
  }

  get sent(): readonly ClientRequest[] {
    return [...this.#sent.values()];
  }

  /** Makes a request with a valid signature. It uses the next sequence numbers, unless `overrides` has others. */
  request(commands: readonly Uint8Array[], overrides: RequestOverrides = {}): ClientRequest {
    const statement = this.statement(commands, overrides);
    const { sign } = this.#deps;
    const request = makeRequest(statement, sign(statement), commands, this.context);
    if (statement.client === this.id) {
      this.#sent.set(request.digest, request);
      this.#deps.requests.asked(request.digest, `rogue ${statement.first}`);
    }
    return request;
  }

  statement(commands: readonly Uint8Array[], overrides: RequestOverrides = {}): RequestStatement {
    const statement: RequestStatement = {
      kind: 'client-request',
      client: this.id,
      first: this.next,
      count: commands.length,
      commandsDigest: this.context.digest(encodeCommands(commands)),
      acknowledged: this.acknowledged,
      ...(this.session === undefined ? {} : { session: this.session }),
      ...overrides,
    };
    if (overrides.first === undefined) this.next += BigInt(commands.length);
    return statement;
  }

  send(to: NodeId, request: ClientRequest): void {
    this.sendFrame(to, encodeClientMessage({ kind: 'client-request', request }));
  }

  sendToAll(request: ClientRequest): void {
    for (const node of this.nodes) this.send(node, request);
  }

  sendFrame(to: NodeId, frame: Uint8Array): void {
    this.#deps.send(to, frame);
  }

  sendRead(to: NodeId, nonce: string, query: Uint8Array): void {
    const queryDigest = this.context.digest(query);
    const statement: ReadStatement = { kind: 'read', client: this.id, nonce, queryDigest };
    const signature = this.#deps.sign(statement);
    this.sendFrame(to, encodeClientMessage({ kind: 'read', statement, signature, query }));
  }

  receive(from: NodeId, message: NodeToClientMessage): void {
    const { isHonest, cluster, requests } = this.#deps;
    if (message.kind === 'succession') return void cluster.follow([message.body]);
    if (message.kind !== 'client-reply' || !isHonest(from)) return;
    if (message.signed.statement.client !== this.id || message.signed.signer !== from) return;
    if (cluster.verifier.reply(message).type === 'verified') requests.replied(from, message);
  }
}
