/** Real nodes with links on loopback, and ends of links that the test controls. */
import { randomBytes } from 'node:crypto';
import { connect, type AddressInfo, type Server, type Socket } from 'node:net';
import { afterEach, beforeEach } from 'vitest';
import { WebSocket, type ClientOptions } from 'ws';
import { chainHasher } from '../../src/consensus/model/entry.ts';
import type {
  HandshakeFrame,
  LinkSession,
  RejectFrame,
} from '../../src/consensus/model/handshake.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import type { EpochHistory } from '../../src/crypto/epochs.ts';
import { HandshakeInitiator, type HandshakeInitiatorOptions } from '../../src/crypto/initiator.ts';
import type { Clock, ConnectionId, Logger } from '../../src/replica/ports.ts';
import { formatAddress, type Address } from '../../src/network/address.ts';
import { systemClock } from '../../src/platform/clock.ts';
import { NodeLinks } from '../../src/network/node-links.ts';
import { secureRandomBytes, nativeDigest as digest } from '../../src/platform/native-crypto.ts';
import type { NodeTlsSettings } from '../../src/network/tls/demultiplexer.ts';
import { decodeHandshake, encodeHandshake } from '../../src/wire/handshake.ts';
import { isLinkFrame } from '../../src/wire/link-frame.ts';
import {
  CLIENT,
  CLUSTER,
  ed25519,
  epochsAfter,
  handshakeDeps,
  keyOf,
  LOOPBACK,
} from '../../scripts/lib/fixtures/handshakes.ts';
import { within } from '../support/wait.ts';

/** A node that a test can dial. */
export interface DialableNode {
  readonly id: NodeId;
  readonly links: { readonly address: Address };
}

export interface NetworkTestNode extends DialableNode {
  readonly links: NodeLinks;
  readonly log: string[];
  readonly peerFrames: { from: NodeId; bytes: Uint8Array }[];
  readonly clientFrames: Uint8Array[];
  /** The connection of each of `clientFrames`. */
  readonly clientConnections: ConnectionId[];
  readonly connected: NodeId[];
  disconnectedClients: number;
  /** How often and how much work was charged to others. */
  charges: number;
  chargedUs: number;
  /** For how long the host pauses reading from all links. */
  holdsMs: number;
  /** Signs with the key for new links. */
  sign: (message: Uint8Array) => Uint8Array;
  /** Called at once with the sender of each frame from a peer. */
  onPeerFrame: (from: NodeId) => void;
}

export class NetworkFixture implements AsyncDisposable {
  readonly #nodes: NetworkTestNode[] = [];
  readonly #addresses = new Map<string, Address>();
  readonly #sockets: WebSocket[] = [];

  /** Starts a node. If a peer has not started yet, the node dials it again later. */
  async node(
    name: string,
    listen: Address = LOOPBACK,
    clock: Clock = systemClock,
    epochs: EpochHistory = epochsAfter(),
    tls: NodeTlsSettings | null = null,
    lateTls: () => Promise<NodeTlsSettings | null> = () => Promise.resolve(null),
  ): Promise<NetworkTestNode> {
    const id = name as NodeId;
    const log: string[] = [];
    const write: Logger = (level, code, text) => log.push(`${level} ${code}: ${text}`);
    const links = new NodeLinks(
      { self: id, clusterId: CLUSTER, epochs, listen },
      {
        log: write,
        clock,
        linkSigner: () => node.sign,
        ed25519,
        randomBytes: secureRandomBytes,
        random: () => 0,
        tls,
        lateTls,
        addressOf: (peer) => this.#addresses.get(peer) ?? { host: '127.0.0.1', port: 1 },
      },
    );
    const node: NetworkTestNode = {
      id,
      links,
      log,
      peerFrames: [],
      clientFrames: [],
      clientConnections: [],
      connected: [],
      disconnectedClients: 0,
      charges: 0,
      chargedUs: 0,
      holdsMs: 0,
      sign: keyOf(name).sign,
      onPeerFrame: () => undefined,
    };
    this.#nodes.push(node);
    await links.start({
      acceptsUpload: () => true,
      peerFrame: (from, bytes) => {
        node.peerFrames.push({ from, bytes });
        node.onPeerFrame(from);
      },
      clientFrame: (_, bytes, from) => {
        node.clientFrames.push(bytes);
        node.clientConnections.push(from as ConnectionId);
      },
      charge: (_role, _id, us) => {
        node.charges++;
        node.chargedUs += us;
        return node.holdsMs;
      },
      peerConnected: (peer) => node.connected.push(peer),
      clientDisconnected: () => node.disconnectedClients++,
    });
    this.knows(name, links.address);
    return node;
  }

  /** Sets the address at which the others dial `name`. */
  knows(name: string, address: Address): void {
    this.#addresses.set(name, address);
  }

  /** Opens a WebSocket to `node`, without a handshake. */
  async open(
    node: DialableNode,
    autoPong = true,
    tls: ClientOptions | null = null,
  ): Promise<TestWebSocket> {
    const url = `${tls === null ? 'ws' : 'wss'}://${formatAddress(node.links.address)}/`;
    const end = new TestWebSocket(new WebSocket(url, { autoPong, ...tls }));
    this.#sockets.push(end.ws);
    await end.opened;
    return end;
  }

  /** Starts beta, and connects a client to it. */
  async client(
    clock?: Clock,
  ): Promise<{ readonly node: NetworkTestNode; readonly end: TestWebSocket }> {
    const node = await this.node('beta', LOOPBACK, clock);
    return { node, end: await this.join(node) };
  }

  /** Opens a link to `node` with a complete handshake, by default as its client. */
  async join(
    node: DialableNode,
    as: Partial<HandshakeInitiatorOptions> = {},
    autoPong = true,
  ): Promise<TestWebSocket> {
    const end = await this.open(node, autoPong);
    await end.prove(initiator(node, as));
    return end;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const ws of this.#sockets) ws.terminate();
    await Promise.all(this.#nodes.map(({ links }) => links.stop()));
  }
}

/** Gives each test of a file its own fixture. */
export function useNetworkFixture(enter: (stage: NetworkFixture) => void): void {
  let stage: NetworkFixture;
  beforeEach(() => enter((stage = new NetworkFixture())));
  afterEach(() => stage[Symbol.asyncDispose]());
}

export const isUp = (node: NetworkTestNode, peer: string): boolean =>
  node.links.peers().get(peer as NodeId)?.connected === true;

/** The initiator, as CLIENT or as a voter with the key of its name. */
export function initiator(
  node: DialableNode,
  options: Partial<HandshakeInitiatorOptions> = {},
  key?: string,
  epochs?: EpochHistory,
): HandshakeInitiator {
  const defaults: HandshakeInitiatorOptions = {
    channel: null,
    clusterId: CLUSTER,
    role: 'client',
    id: CLIENT,
    acceptor: node.id,
    nonce: randomBytes(32).toString('hex'),
  };
  const chosen = { ...defaults, ...options };
  const name = key ?? (chosen.role === 'client' ? 'client' : chosen.id);
  return new HandshakeInitiator(chosen, handshakeDeps(name, epochs));
}

/** The test's end of a WebSocket. */
export class TestWebSocket {
  readonly ws: WebSocket;
  readonly opened: Promise<void>;
  readonly closed: Promise<{ code: number; reason: string }>;
  socket: Socket | null = null;
  session: LinkSession | null = null;
  readonly pongs: Uint8Array[] = [];
  /** M7: the frames that `next` skips, because a node announces itself to a peer every second. */
  readonly envelopes: Uint8Array[] = [];
  readonly #frames: Uint8Array[] = [];
  readonly #waiting: ((frame: Uint8Array | null) => void)[] = [];
  #isClosed = false;

  constructor(ws: WebSocket) {
    this.ws = ws;
    ws.on('upgrade', (response) => (this.socket = response.socket));
    ws.on('error', () => undefined);
    ws.on('pong', (data) => this.pongs.push(new Uint8Array(data)));
    ws.on('message', (data: Buffer) => this.#arrived(new Uint8Array(data)));
    this.opened = new Promise((resolve, fail) => {
      ws.once('open', resolve);
      ws.once('error', fail);
    });
    this.closed = new Promise((resolve) => {
      ws.once('close', (code, reason) => {
        this.#isClosed = true;
        for (const wake of this.#waiting.splice(0)) wake(null);
        resolve({ code, reason: reason.toString() });
      });
    });
  }

  send(bytes: Uint8Array): void {
    this.ws.send(bytes);
  }

  sendFrame(frame: HandshakeFrame): void {
    this.ws.send(encodeHandshake(frame));
  }

  sendFrames(frames: readonly HandshakeFrame[]): void {
    for (const frame of frames) this.sendFrame(frame);
  }

  /** The next message, or null if the link ended first. */
  async next(): Promise<Uint8Array | null> {
    const frame = this.#frames.shift();
    if (frame !== undefined) return frame;
    if (this.#isClosed) return null;
    return within(
      new Promise((resolve) => this.#waiting.push(resolve)),
      'a frame or the end of the link',
    );
  }

  async nextFrame(): Promise<HandshakeFrame> {
    const bytes = await this.next();
    if (bytes === null) throw new Error('the link ended');
    const context = { clusterId: CLUSTER, digest, naming: chainHasher(digest) };
    const decoded = decodeHandshake(bytes, context);
    if (!decoded.ok) throw new Error(decoded.reason);
    return decoded.value;
  }

  /** The whole handshake. */
  async prove(side: HandshakeInitiator): Promise<void> {
    this.sendFrame(side.hello);
    for (;;) {
      const step = side.receive(await this.nextFrame());
      if (step.type === 'connected') return void (this.session = step.session);
      if (step.type === 'failed') throw new Error(`${step.code}: ${step.reason}`);
      this.sendFrames(step.frames);
    }
  }

  /** Waits for a Reject, and for the end of the link after it. */
  async rejection(): Promise<RejectFrame> {
    const frame = await this.nextFrame();
    if (frame.kind !== 'reject') throw new Error(`no reject but a ${frame.kind}`);
    if ((await this.next()) !== null) throw new Error('something came after the reject');
    return frame;
  }

  #arrived(bytes: Uint8Array): void {
    if (isLinkFrame(bytes)) return void this.envelopes.push(bytes);
    const wake = this.#waiting.shift();
    if (wake === undefined) this.#frames.push(bytes);
    else wake(bytes);
  }
}

/** Lets `server` listen, and returns its address. */
export async function listenOnLoopback(server: Server): Promise<Address> {
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
}

/** Opens a socket that only sends `text`. Resolves when the node closes it. */
export async function sendRawText(
  node: DialableNode,
  text: string,
  heard: (chunk: Buffer) => void = () => undefined,
): Promise<void> {
  const socket = connect(node.links.address.port, '127.0.0.1');
  socket.on('error', () => undefined);
  socket.on('data', heard);
  const closed = new Promise<void>((resolve) => socket.once('close', () => resolve()));
  socket.write(text);
  await closed;
}
