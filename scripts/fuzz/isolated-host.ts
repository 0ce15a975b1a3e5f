/**
 * One real host with core, log and state machine. The fuzzer controls its peers, clients, clock and disk. The host gets
 * only the inputs of the steps, and must neither fail nor stop answering.
 */
import type { Position } from '../../src/consensus/model/position.ts';
import { Random } from '../../src/base/random.ts';
import { limits } from '../../src/base/limits.ts';
import type { ClientId, NodeId } from '../../src/consensus/model/ids.ts';
import type { NodeToClientMessage } from '../../src/consensus/model/message.ts';
import { makeClientSigner } from '../../src/crypto/sign.ts';
import type { ReplicaHostFailure } from '../../src/replica/failure.ts';
import { replayCommitted } from '../../src/replica/machine-entry.ts';
import type { AnyReplica } from '../../src/replica/host.ts';
import type { Links } from '../../src/replica/ports.ts';
import type { ReplicatedStateMachine } from '../../src/machine/machine.ts';
import { openLevelLog } from '../../src/storage/level-log.ts';
import { ReplyModeRegistry } from '../../src/replica/clients/reply-mode-registry.ts';
import { NodeMetrics } from '../../src/replica/node-metrics.ts';
import { raftReplicaFactory, tangaroaReplicaFactory } from '../../src/server/protocols.ts';
import { decodeNodeToClientMessage, encodeClientMessage } from '../../src/wire/client.ts';
import type { ProtocolName } from '../../src/wire/protocol.ts';
import { fakeEd25519 } from '../lib/fixtures/crypto.ts';
import { SteppedClock } from '../lib/fixtures/handshakes.ts';
import { memoryDatabase, open } from '../lib/fixtures/machine.ts';
import { WITHOUT_SEND_QUEUES } from '../lib/protocol/links.ts';
import { fuzzClusterOf } from './fuzz-cluster.ts';
import { FuzzInvariantError } from './target.ts';

/** This node was a follower in the recorded traffic, so it can follow the same history again. */
export const SELF = 'n3' as NodeId;
const START_WALL_MS = 1_790_000_000_000;
export const TICK_MS = 25;
/** L2: how long a client may have to wait, if the steps have used up its share of the node's time. */
const THROTTLED_MS_MAX = 1_000;

/** Deferred tasks wait for `settle`. */
class HandClock extends SteppedClock {
  deferred: (() => void)[] = [];
  override defer = (callback: () => void): void => void this.deferred.push(callback);
}

export class IsolatedHost {
  readonly protocol: ProtocolName;
  readonly clock = new HandClock(START_WALL_MS);
  readonly log = memoryDatabase();
  readonly #answers: NodeToClientMessage[] = [];
  readonly #closed = new Set<string>();
  #machine: ReplicatedStateMachine | null = null;
  #host: AnyReplica | null = null;
  #failure: ReplicaHostFailure | null = null;
  #reads = 0;
  /** The number of frames sent to peers, which distinguishes runs. */
  sent = 0;

  constructor(protocol: ProtocolName) {
    this.protocol = protocol;
  }

  get failure(): ReplicaHostFailure | null {
    return this.#failure;
  }

  get host(): AnyReplica {
    if (this.#host === null) throw new Error('the host is not open');
    return this.#host;
  }

  async open(): Promise<void> {
    const { members } = fuzzClusterOf(this.protocol).genesis.configuration;
    this.#machine = await open(memoryDatabase());
    await this.#begin();
    for (const { id } of members) if (id !== SELF) this.host.peerConnected(id);
    await this.settle();
  }

  /** Starts the next replica from the durable data, with the same links, log and state machine. */
  async succeed(): Promise<void> {
    void this.host.stop();
    await this.settle();
    await this.host.stopped;
    await this.#begin();
  }

  async #begin(): Promise<void> {
    const { genesis, context, keys } = fuzzClusterOf(this.protocol);
    const { configuration } = genesis;
    const machine = this.#machine as ReplicatedStateMachine;
    const publicKey = configuration.members.find(({ id }) => id === SELF)?.publicKey;
    if (publicKey === undefined) throw new Error('the fuzzed node is not a member of the cluster');
    const { store, recover, epochs } = await openLevelLog(this.log, {
      genesis: genesis.entry,
      damage: null,
      applied: machine.applied,
      context,
      owner: { id: SELF, publicKey },
      mark: { writes: 0, advance: () => undefined },
    });
    const recovered = await recover(machine.applied as Position, null);
    await replayCommitted({ recovered, epochs }, { machine, store });
    const present = { secretKey: keys.secretOf(SELF) ?? new Uint8Array(32), publicKey };
    const member = { self: SELF, keys: { present, pairOf: () => present } };
    const makeReplica =
      this.protocol === 'raft'
        ? raftReplicaFactory(member, { random: new Random(7) })
        : tangaroaReplicaFactory(member, fakeEd25519);
    this.#host = makeReplica(
      { ...recovered, applied: recovered.committed.index },
      {
        epochs,
        machine,
        store,
        links: this.#links(),
        clock: this.clock,
        log: () => undefined,
        context,
        knownEpochs: epochs,
        metrics: new NodeMetrics(),
        replyModes: new ReplyModeRegistry(),
        onState: () => undefined,
        onSettled: () => undefined,
      },
    );
    this.#host.stopped.catch((failure: ReplicaHostFailure) => (this.#failure = failure));
    this.#host.start();
  }

  #links(): Links {
    const { context } = fuzzClusterOf(this.protocol);
    return {
      sendToPeer: () => {
        this.sent++;
        return true;
      },
      sendToClient: (_, frame) => {
        const decoded = decodeNodeToClientMessage(frame, context);
        if (!decoded.ok)
          throw new FuzzInvariantError(`sent a client a malformed frame: ${decoded.reason}`);
        this.#answers.push(decoded.value);
        return 1;
      },
      ...WITHOUT_SEND_QUEUES,
      isClientConnected: (client) => !this.#closed.has(client),
      closePeer: (peer) => void this.#closed.add(peer),
      closeClient: (client) => void this.#closed.add(client),
      enter: () => undefined,
      peers: () => new Map(),
    };
  }

  /** A closed link is dialed again before the next frame. */
  fromPeer(peer: NodeId, frame: Uint8Array): void {
    if (this.#closed.delete(peer)) this.host.peerConnected(peer);
    this.host.peerFrame(peer, frame);
  }

  fromClient(client: ClientId, frame: Uint8Array): void {
    if (this.#closed.delete(client)) this.host.clientDisconnected(client);
    this.host.clientFrame(client, frame);
  }

  /** Waits until no task is deferred, and the memory database is idle. */
  async settle(): Promise<void> {
    for (let idle = 0; idle < 2;) {
      const { deferred } = this.clock;
      this.clock.deferred = [];
      for (const callback of deferred) callback();
      await new Promise((resolve) => void setImmediate(resolve));
      idle = this.clock.deferred.length === 0 ? idle + 1 : 0;
    }
  }

  /** Checks that every queue is within its limit. */
  checkQueues(): void {
    const { queues } = this.host.status();
    const { members, clients } = fuzzClusterOf(this.protocol).genesis.configuration;
    const bounds: readonly (readonly [number, number])[] = [
      [queues.peerBytes, members.length * limits.peerQueueBytesMax],
      [queues.clientBytes, clients.length * limits.clientQueueBytesMax],
      [queues.lookups + queues.reads, clients.length * limits.readsPerClientMax],
      [queues.sends, members.length * limits.heldSendsMax],
      [queues.entryBytes, limits.applyQueueBytesMax + limits.batchBytesMax],
    ];
    for (const [is, bound] of bounds)
      if (is > bound)
        throw new FuzzInvariantError(
          `a queue has size ${is}, above its limit of ${bound}: ${JSON.stringify(queues)}`,
        );
  }

  /** Checks that the host answers an honest client. */
  async checkAnswers(client: ClientId): Promise<void> {
    const { genesis, keys, context } = fuzzClusterOf(this.protocol);
    const secretKey = keys.secretOf(client) ?? new Uint8Array(32);
    const sign = makeClientSigner(
      { self: client, secretKey, clusterId: genesis.clusterId },
      { ed25519: fakeEd25519 },
    );
    const query = Uint8Array.of(0xff);
    const nonce = (++this.#reads).toString(16).padStart(32, 'f');
    const statement = { kind: 'read', client, nonce, queryDigest: context.digest(query) } as const;
    const read = { kind: 'read', statement, signature: sign(statement), query } as const;
    // A waiting frame may be invalid. The host would then close the link, and drop the read, too.
    await this.#passTimeUntil(() => this.host.status().queues.clientFrames === 0);
    this.fromClient(client, encodeClientMessage(read));
    await this.settle();
    const isAnswered = (): boolean =>
      this.#answers.some(
        (answer) => answer.kind === 'read-reply' && answer.signed.statement.nonce === nonce,
      );
    await this.#passTimeUntil(isAnswered);
  }

  async #passTimeUntil(isServed: () => boolean): Promise<void> {
    for (let waitedMs = 0; !isServed(); waitedMs += TICK_MS) {
      if (waitedMs > THROTTLED_MS_MAX)
        throw new FuzzInvariantError('an honest client got no answer');
      this.clock.jump(TICK_MS);
      await this.settle();
    }
  }

  /** Throws if the host has reported an internal error, or a disk error, because its disk never fails. */
  checkAlive(mayHalt: boolean): void {
    if (this.#failure === null || (mayHalt && this.#failure.code === 'halted')) return;
    const { cause } = this.#failure;
    throw cause instanceof Error ? cause : this.#failure;
  }

  async end(): Promise<void> {
    if (this.#failure === null) {
      void this.host.stop().catch(() => undefined);
      await this.settle();
    }
    await this.log.close();
  }
}
