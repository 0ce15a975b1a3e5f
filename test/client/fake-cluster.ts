/**
 * A cluster as a client sees it, without consensus. It has one shared log, which grows while a quorum of nodes is up,
 * real frames, real handshakes, and the faults that a test chooses. Everything runs on one fake clock, so each run is
 * the same.
 */
import { toHex } from '../../src/base/bytes.ts';
import { TangaroaClient } from '../../src/client/client.ts';
import {
  NULL_CONNECTION,
  type ClientDeps,
  type ClientOptions,
  type ConnectionEvents,
} from '../../src/client/ports.ts';
import { DEFAULT_PARAMETERS, type Configuration } from '../../src/consensus/model/configuration.ts';
import type { Epoch, Hash, NodeId } from '../../src/consensus/model/ids.ts';
import { quorumSize } from '../../src/consensus/model/quorum.ts';
import type { ClientRequest } from '../../src/consensus/model/request.ts';
import type { Ed25519 } from '../../src/crypto/ed25519.ts';
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import { makeGenesis, type Genesis } from '../../src/wire/genesis.ts';
import type { WireContext } from '../../src/wire/context.ts';
import { faultModelOf, entryHasherOf, type ProtocolName } from '../../src/wire/protocol.ts';
import { Random } from '../../src/base/random.ts';
import { proveNextEpoch } from '../../scripts/lib/fixtures/epochs.ts';
import { fakeEd25519, testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';
import { FakeClock } from './fake-clock.ts';
import { FakeNode } from './fake-node.ts';
import { FakeMachine } from './fake-machine.ts';

export const CLIENT_KEY = testSecretKey(1_000);
export const ADMIN_KEY = testSecretKey(1_001);

export interface FakeClusterOptions {
  readonly ed25519?: Ed25519;
  /** How many administrators must sign a change. Alice is an administrator then, too. */
  readonly administrators?: number;
  /** The nonce of the genesis document, 32 bytes in hexadecimal. */
  readonly nonce?: string;
  /** The format version of the key-value service. */
  readonly edition?: number;
  /** Q4: the prefixes that accept only sealed values. */
  readonly sealed?: readonly string[];
  /** The role of Alice. */
  readonly role?: 'reader' | 'writer';
}

export interface FrameDelays {
  /** The delays after which copies of a frame arrive. No delay drops the frame, and two duplicate it. */
  (frame: Uint8Array): readonly number[];
}

export class FakeCluster {
  readonly clock = new FakeClock();
  readonly genesis: Genesis;
  readonly context: WireContext;
  readonly machine = new FakeMachine();
  readonly nodes: FakeNode[];
  leader: FakeNode;
  term = 1;
  /** The milliseconds from a request's arrival until it is in the log. */
  orderMs = 2;
  plan: FrameDelays = () => [1];
  /** L1: the exporter value of every link's TLS channel; null for plain links. */
  channel: string | null = null;
  /** C10: whether each entry has the requests of many clients. */
  isCrowded = false;
  /** Whether nodes report that they have links to each other. */
  isLinked = true;
  readonly #waiting = new Map<Hash, ClientRequest>();
  #seed = 1;

  readonly ed25519: Ed25519;

  constructor(
    size = 4,
    protocol: ProtocolName = 'tangaroa',
    {
      ed25519 = fakeEd25519,
      administrators = 1,
      nonce = '11'.repeat(32),
      edition = 1,
      sealed = [],
      role = 'writer',
    }: FakeClusterOptions = {},
  ) {
    this.ed25519 = ed25519;
    this.genesis = makeGenesis(
      {
        protocol,
        name: 'test',
        edition,
        nonce,
        createdMs: 0,
        voters: Array.from({ length: size }, (_, i) => ({
          id: `n${i + 1}` as NodeId,
          publicKey: toHex(ed25519.publicKey(testSecretKey(i))),
          address: `127.0.0.1:${7001 + i}`,
        })),
        clients: [
          {
            name: 'alice',
            publicKey: toHex(ed25519.publicKey(CLIENT_KEY)),
            role: administrators > 1 ? 'admin' : role,
          },
          {
            name: 'root',
            publicKey: toHex(ed25519.publicKey(ADMIN_KEY)),
            role: 'admin',
          },
        ],
        administrators,
        sealed,
        parameters: DEFAULT_PARAMETERS,
      },
      nativeDigest,
    );
    const { clusterId } = this.genesis;
    this.context = {
      clusterId,
      digest: nativeDigest,
      naming: entryHasherOf(protocol, nativeDigest),
    };
    this.nodes = this.genesis.configuration.members.map(
      ({ id }, i) => new FakeNode(this, id, testSecretKey(i)),
    );
    this.leader = this.node(1);
  }

  /** The node with a number, beginning at 1. */
  node(number: number): FakeNode {
    return this.nodes[number - 1] as FakeNode;
  }

  client(options: Partial<ClientOptions> = {}, deps: Partial<ClientDeps> = {}): TangaroaClient {
    const random = new Random(this.#seed++);
    return new TangaroaClient(
      { genesis: this.genesis, secretKey: CLIENT_KEY, ...options },
      {
        transport: (address, events) => this.connect(address, events),
        clock: this.clock,
        randomBytes: (count) => Uint8Array.from({ length: count }, () => random.below(256)),
        digest: nativeDigest,
        ed25519: this.ed25519,
        ...deps,
      },
    );
  }

  /** Lets time pass until `promise` has settled, and returns its result. */
  until<T>(promise: Promise<T>, limitMs?: number): Promise<T> {
    return this.clock.until(promise, limitMs);
  }

  /** Lets time pass until `promise` has failed, and returns its error. */
  failureOf(promise: Promise<unknown>, limitMs?: number): Promise<unknown> {
    return this.clock.failureOf(promise, limitMs);
  }

  /** Makes these nodes silent. */
  mute(...numbers: readonly number[]): void {
    for (const number of numbers) this.node(number).mute = true;
  }

  hearAll(): void {
    for (const node of this.nodes) node.mute = false;
  }

  /** The number of requests that each node has received since its list was last cleared. */
  get asked(): readonly number[] {
    return this.nodes.map(({ requests }) => requests.length);
  }

  forgetRequests(): void {
    for (const { requests } of this.nodes) requests.length = 0;
  }

  /** Pretends that other processes with the client's key have used all sequence numbers up to this one. */
  useUpTo(number: bigint): void {
    this.machine.useUpTo(number, this.genesis.configuration.clients[0]!.id);
  }

  elect(node: FakeNode): void {
    this.leader = node;
    this.term++;
  }

  /** Adds the next node, such as n5 to four nodes. It knows what the others know. */
  join(): FakeNode {
    const number = this.nodes.length;
    const node = new FakeNode(this, `n${number + 1}` as NodeId, testSecretKey(number));
    for (const proof of this.node(1).epochs.proofsAfter(0 as Epoch)) node.epochs.add(proof);
    this.nodes.push(node);
    return node;
  }

  /** G6: all nodes enter the next epoch, with the given changes, and notify their clients. */
  enter(change: Partial<Configuration>): void {
    const { clusterId } = this.genesis;
    const secretOf = (id: NodeId): Uint8Array => testSecretKey(Number(id.slice(1)) - 1);
    const signers = { clusterId, ed25519: this.ed25519, secretOf };
    const proof = proveNextEpoch(this.node(1).epochs, change, signers);
    for (const node of this.nodes) node.enter(proof);
  }

  get hasQuorum(): boolean {
    const { protocol } = this.genesis.document;
    const { voters } = this.node(1).epochs.configuration;
    const up = this.nodes.filter((node) => node.up && voters.includes(node.id)).length;
    return up >= quorumSize(voters.length, faultModelOf(protocol));
  }

  /**
   * Handles a request at a node. The leader orders it, and others forward it (N1). It waits while there is no quorum.
   */
  order(request: ClientRequest): void {
    if (this.#waiting.has(request.digest)) return;
    this.#waiting.set(request.digest, request);
    this.clock.after(this.orderMs, () => this.goOn());
  }

  goOn(): void {
    if (!this.hasQuorum || !this.leader.up || this.leader.stalls) return;
    for (const request of this.#waiting.values()) {
      const executed = this.machine.apply(request);
      for (const node of this.nodes)
        if (this.#answers(node, request)) node.reply(request, executed);
    }
    this.#waiting.clear();
    for (const { waiting } of this.nodes) waiting.applied(this.machine.index);
  }

  /** In a Raft cluster, only the nodes that were asked answer. */
  #answers(node: FakeNode, { digest }: ClientRequest): boolean {
    const wasAsked = node.requests.some((request) => request.digest === digest);
    return node.up && (wasAsked || this.genesis.document.protocol === 'tangaroa');
  }

  connect(address: string, events: ConnectionEvents) {
    const { members } = this.node(1).epochs.configuration;
    const member = members.find((other) => other.address === address);
    const node = this.nodes.find(({ id }) => id === member?.id);
    if (node !== undefined) return node.accept(events);
    this.clock.after(1, () => events.closed('connection refused'));
    return NULL_CONNECTION;
  }
}

/**
 * A cluster, and a client with an open session, so that a test sees only its own requests. The key `a` has the value 1.
 */
export async function clusterWithSession(
  of: FakeCluster = new FakeCluster(),
  options: Partial<ClientOptions> = {},
): Promise<{
  readonly cluster: FakeCluster;
  readonly client: TangaroaClient;
  readonly clock: FakeClock;
}> {
  const client = of.client(options);
  await of.until(client.put('a', '1'));
  of.forgetRequests();
  return { cluster: of, client, clock: of.clock };
}
