/**
 * One real client without nodes. Its handshakes succeed, and afterwards it gets only the frames that the fuzzer gives
 * it. Its clock and its random numbers repeat, so the answers of a recorded run fit the questions of every later one.
 */
import { Random } from '../../src/base/random.ts';
import { TangaroaClient } from '../../src/client/client.ts';
import type { Connection, ConnectionEvents } from '../../src/client/ports.ts';
import type { ClientId, NodeId } from '../../src/consensus/model/ids.ts';
import { HandshakeAcceptor } from '../../src/crypto/acceptor.ts';
import { EpochHistory } from '../../src/crypto/epochs.ts';
import { decodeHandshake, encodeHandshake } from '../../src/wire/handshake.ts';
import { NODE_RUNTIME } from '../sim/node-runtime.ts';
import { simulatedClientClock } from '../sim/simulator/clients/library.ts';
import { fakeEd25519 as ed25519 } from '../lib/protocol/fake-ed25519.ts';
import { VirtualTimeScheduler } from '../sim/simulator/scheduler.ts';
import type { FuzzCluster } from './fuzz-cluster.ts';

export interface SentFrame {
  readonly node: NodeId;
  readonly frame: Uint8Array;
}

export class IsolatedClient {
  readonly client: TangaroaClient;
  /** The frames that the client has sent after its handshakes, oldest first. */
  readonly sent: SentFrame[] = [];
  /** How many connections the client has closed. */
  closed = 0;
  readonly #cluster: FuzzCluster;
  readonly #scheduler = new VirtualTimeScheduler();
  readonly #links = new Map<NodeId, ConnectionEvents>();
  /** One generator for each length, so that a further handshake does not shift the nonces of reads. */
  readonly #generators = new Map<number, Random>();

  constructor(id: ClientId, cluster: FuzzCluster) {
    const { genesis, context, keys } = cluster;
    const scheduler = this.#scheduler;
    const wallMs = (): number => genesis.document.createdMs + scheduler.nowMs;
    this.#cluster = cluster;
    this.client = new TangaroaClient(
      { genesis, secretKey: keys.secretOf(id) as Uint8Array },
      {
        transport: (_address, events, node) => this.#connect(node as NodeId, events),
        clock: simulatedClientClock({ scheduler, wallMs }),
        randomBytes: (count) => this.#randomBytes(count),
        digest: context.digest,
        ed25519,
      },
    );
  }

  /** Delivers a frame over the link of a node, if that link is up. */
  async receive(from: NodeId, frame: Uint8Array): Promise<void> {
    this.#links.get(from)?.received(frame);
    await this.pass(0);
  }

  async pass(ms: number): Promise<void> {
    const scheduler = this.#scheduler;
    const untilMs = scheduler.nowMs + ms;
    scheduler.after(ms, () => undefined);
    do {
      scheduler.step();
      await NODE_RUNTIME.settled();
    } while ((scheduler.nextMs ?? Infinity) <= untilMs);
  }

  #randomBytes(count: number): Uint8Array {
    const random = this.#generators.get(count) ?? new Random(count);
    this.#generators.set(count, random);
    return Uint8Array.from({ length: count }, () => random.below(256));
  }

  #connect(node: NodeId, events: ConnectionEvents): Connection {
    const { genesis, context, keys } = this.#cluster;
    const soon = (run: () => void): void => this.#scheduler.after(0, run);
    const acceptor = new HandshakeAcceptor(
      { clusterId: genesis.clusterId, self: node, nonce: '22'.repeat(32), channel: null },
      {
        sign: (message) => keys.sign(message, keys.secretOf(node) as Uint8Array),
        ...new EpochHistory(genesis.entry).forHandshakes(context, { ed25519 }),
      },
    );
    const handshake = (bytes: Uint8Array): void => {
      const frame = decodeHandshake(bytes);
      if (!frame.ok) throw new Error(`the client sent a malformed handshake: ${frame.reason}`);
      const step = acceptor.receive(frame.value);
      for (const next of step.frames) soon(() => events.received(encodeHandshake(next)));
      if (step.type === 'accepted') this.#links.set(node, events);
    };
    soon(() => events.opened());
    return {
      bufferedBytes: 0,
      receivedBytes: null,
      send: (frame) => {
        if (this.#links.get(node) === events) this.sent.push({ node, frame });
        else handshake(frame);
      },
      close: () => {
        this.closed++;
        this.#links.delete(node);
        soon(() => events.closed('closed'));
      },
    };
  }
}
