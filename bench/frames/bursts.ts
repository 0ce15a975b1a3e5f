/**
 * The longest turn of the event loop that bursts of small frames cause (L2). The receiver is a whole node, or a client's
 * transport, in this process. The senders only write prepared bytes to real sockets, and read nothing.
 */
import { once } from 'node:events';
import { connect, type AddressInfo, type Socket } from 'node:net';
import path from 'node:path';
import process from 'node:process';
import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { WebSocket, WebSocketServer } from 'ws';
import { assert } from '../../src/base/assert.ts';
import { toHex } from '../../src/base/bytes.ts';
import { ClientIdentity } from '../../src/client/identity.ts';
import { LINK_NONCE_BYTES } from '../../src/consensus/model/handshake.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { EpochHistory } from '../../src/crypto/epochs.ts';
import type { HandshakeInitiator } from '../../src/crypto/initiator.ts';
import { nodeClientDeps, nodeTransport } from '../../src/network/client-transport.ts';
import { readCluster } from '../../src/network/cluster-directory.ts';
import { createHandshakeFactory } from '../../src/network/handshakes.ts';
import { channelBindingOf, encryptedDialOptions, startTls } from '../../src/network/tls/channel.ts';
import { ENCRYPTION_SUPPORT_HEADER, rawDataToBytes } from '../../src/network/web-socket.ts';
import { bestNativeEd25519, secureRandomBytes } from '../../src/platform/native-crypto.ts';
import { startNode } from '../../src/server/node.ts';
import { readKeyFile } from '../../src/storage/key-files.ts';
import { decodeHandshake, encodeHandshake } from '../../src/wire/handshake.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { times } from '../costs/meter.ts';

export interface BurstRow {
  readonly sender: 'strangers' | 'readers' | 'a peer' | 'a node, to a client';
  readonly keys: number;
  readonly connections: number;
  readonly frames: keyof typeof FIRST_BYTES;
  /** With `short records`, each frame has a TLS record of its own. */
  readonly link: 'plain' | 'TLS' | 'TLS with short records';
}

export interface MeasuredBurst extends BurstRow {
  readonly turnUs: number;
}

/** RFC 6455, 5.2: the first byte of each frame, in turn. No frame has a payload. */
const FIRST_BYTES = {
  pings: [0x89],
  pongs: [0x8a],
  'empty frames': [0x82],
  fragments: [0x02, ...times(62, () => 0x00), 0x80],
} as const;

const RECEIVER = 'node1' as NodeId;
const PEER = 'node2' as NodeId;
/** One read of a socket. */
const READ_BYTES = 65_536;
/** A single link gets more, because Node.js reads a socket up to 32 times in a turn. */
const LINK_BYTES = 32 * READ_BYTES;
/** The size of a TLS record around an empty frame. */
const SHORT_RECORD_BYTES = 28;
const WATCHED_MS = 1_500;

function rowsOf(
  senders: Pick<BurstRow, 'sender' | 'keys' | 'connections'>,
  link: BurstRow['link'],
  ...kinds: readonly BurstRow['frames'][]
): BurstRow[] {
  return kinds.map((frames) => ({ ...senders, frames, link }));
}

const SENDERS = [
  // The quota of one address.
  { sender: 'strangers', keys: 0, connections: 16 },
  { sender: 'readers', keys: 1, connections: 60 },
  { sender: 'readers', keys: 16, connections: 64 },
  { sender: 'a peer', keys: 1, connections: 1 },
] as const;

export const BURST_ROWS: readonly BurstRow[] = [
  ...SENDERS.flatMap((senders) => [
    ...rowsOf(senders, 'plain', 'pings', 'empty frames', 'fragments'),
    ...rowsOf(senders, 'TLS', 'pings'),
    ...rowsOf(senders, 'TLS with short records', 'pings'),
  ]),
  ...rowsOf({ sender: 'readers', keys: 16, connections: 1_024 }, 'plain', 'pings'),
  ...rowsOf(
    { sender: 'a node, to a client', keys: 0, connections: 1 },
    'plain',
    'pings',
    'pongs',
    'empty frames',
    'fragments',
  ),
];

/** Only the end that has dialed masks its frames. */
function burstOf(frames: BurstRow['frames'], bytes: number, isMasked: boolean): Buffer {
  const rest = isMasked ? [0x80, 0, 0, 0, 0] : [0];
  const pattern = Buffer.from(FIRST_BYTES[frames].flatMap((first) => [first, ...rest]));
  return Buffer.alloc(bytes - (bytes % pattern.length), pattern);
}

/** The CPU time of the longest turn from now on. */
async function longestTurnUs(): Promise<number> {
  let longestUs = 0;
  for (const endMs = performance.now() + WATCHED_MS; performance.now() < endMs;) {
    const began = process.cpuUsage();
    await setImmediate();
    const { user, system } = process.cpuUsage(began);
    longestUs = Math.max(longestUs, user + system);
  }
  return longestUs;
}

export function measureBurst(row: BurstRow): Promise<number> {
  return row.sender === 'a node, to a client' ? measureClient(row) : measureNode(row);
}

async function measureClient({ frames }: BurstRow): Promise<number> {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const ignore = (): void => undefined;
  const connection = nodeTransport(address, { opened: ignore, received: ignore, closed: ignore });
  const [ws, { socket }] = (await once(server, 'connection')) as [WebSocket, { socket: Socket }];
  ws.on('error', ignore).pause();
  // Large frames first let the kernel widen the connection's window.
  for (let sent = 0; sent < 64; sent++)
    await new Promise((written) => ws.send(Buffer.alloc(4 * READ_BYTES), written));
  await longestTurnUs();
  socket.write(burstOf(frames, LINK_BYTES, false));
  const turnUs = await longestTurnUs();
  connection.close();
  ws.terminate();
  server.close();
  return turnUs;
}

async function measureNode(row: BurstRow): Promise<number> {
  const readers = times(Math.max(1, row.keys), (at) => `reader${at}`);
  const flags = readers.map((name) => `--client=${name}:reader`);
  if (row.link !== 'plain') flags.push('--encrypted');
  await using cluster = await RealCluster.make(4, ['--client=admin:admin', ...flags]);
  const store = cluster.dataDirectory(RECEIVER);
  await using _ = await startNode({ store }, { log: () => undefined });
  const initiators = await Promise.all(
    readers.map((name) => initiatorOf(row.sender, name, cluster)),
  );
  const port = Number(cluster.genesis.configuration.members[0]?.address.split(':')[1]);
  const links: BurstLink[] = [];
  try {
    for (let at = 0; at < row.connections; at++) {
      links.push(new BurstLink(port, row.link));
      await links.at(-1)?.open(initiators[at % initiators.length] ?? null);
    }
    const bytes = row.connections === 1 ? LINK_BYTES : READ_BYTES;
    for (const link of links) await link.prepare(row.frames, bytes);
    await setImmediate();
    for (const link of links) link.release();
    return await longestTurnUs();
  } finally {
    for (const link of links) link.destroy();
  }
}

type Initiate = (channel: string | null) => HandshakeInitiator;

async function initiatorOf(
  sender: BurstRow['sender'],
  reader: string,
  cluster: RealCluster,
): Promise<Initiate | null> {
  if (sender === 'strangers') return null;
  if (sender === 'readers') {
    const identity = new ClientIdentity(
      await readCluster(cluster.directory, reader),
      nodeClientDeps(),
    );
    return (channel) =>
      identity.handshake(RECEIVER, toHex(secureRandomBytes(LINK_NONCE_BYTES)), channel);
  }
  const { clusterId, entry } = cluster.genesis;
  const { secretKey } = await readKeyFile(
    path.join(cluster.dataDirectory(PEER), 'node.key'),
    'node',
  );
  const ed25519 = bestNativeEd25519();
  const { initiate } = createHandshakeFactory(
    { self: PEER, clusterId, epochs: new EpochHistory(entry) },
    {
      linkSigner: () => (message) => ed25519.sign(message, secretKey),
      ed25519,
      randomBytes: secureRandomBytes,
    },
  );
  return (channel) => initiate(RECEIVER, channel);
}

/** A connection that can hold its bytes back after encryption, so that they arrive in one read. */
class BurstLink {
  readonly #tcp: Socket;
  readonly #socket: Socket;
  readonly #hasShortRecords: boolean;
  #held: Buffer[] | null = null;

  constructor(port: number, link: BurstRow['link']) {
    this.#tcp = connect({ host: '127.0.0.1', port, noDelay: true });
    const relay = new Duplex({
      read: () => undefined,
      write: (chunk: Buffer, _, written) => {
        if (this.#held === null) this.#tcp.write(chunk);
        else this.#held.push(chunk);
        written();
      },
    }) as Socket;
    this.#tcp.on('data', (chunk) => relay.push(chunk)).on('error', () => undefined);
    this.#tcp.on('close', () => relay.destroy());
    this.#socket = link === 'plain' ? relay : startTls(encryptedDialOptions(), relay, '127.0.0.1');
    this.#hasShortRecords = link === 'TLS with short records';
  }

  async open(initiate: Initiate | null): Promise<void> {
    const ws = new WebSocket('ws://127.0.0.1/', {
      createConnection: () => this.#socket,
      headers: { [ENCRYPTION_SUPPORT_HEADER]: '1' },
    });
    await once(ws, 'open');
    const initiator = initiate?.(channelBindingOf(this.#socket));
    if (initiator !== undefined) await authenticate(ws, initiator);
    ws.on('error', () => undefined);
  }

  async prepare(frames: BurstRow['frames'], bytes: number): Promise<void> {
    this.#tcp.pause();
    this.#held = [];
    const part = burstOf(frames, this.#hasShortRecords ? 6 : bytes, true);
    const parts = this.#hasShortRecords ? bytes / SHORT_RECORD_BYTES : 1;
    for (let at = 0; at < parts; at++)
      await new Promise((written) => this.#socket.write(part, written));
    this.#held = [Buffer.concat(this.#held)];
  }

  release(): void {
    for (const chunk of this.#held ?? []) this.#tcp.write(chunk);
  }

  destroy(): void {
    this.#tcp.destroy();
  }
}

function authenticate(ws: WebSocket, initiator: HandshakeInitiator): Promise<void> {
  return new Promise((resolve, reject) => {
    ws.send(encodeHandshake(initiator.hello));
    ws.once('close', () => reject(new Error('the node has closed a link during its handshake')));
    ws.on('message', (data) => {
      const frame = decodeHandshake(rawDataToBytes(data));
      assert(frame.ok, 'a node sends well-formed handshake frames');
      const step = initiator.receive(frame.value);
      if (step.type === 'failed') return reject(new Error(step.reason));
      if (step.type !== 'connected')
        return step.frames.forEach((next) => ws.send(encodeHandshake(next)));
      ws.removeAllListeners('message');
      resolve();
    });
  });
}
