/** Real links on loopback. The peer does not speak WebSocket, or breaks its rules. */
import { connect } from 'node:net';
import { limits } from '../../../src/base/limits.ts';
import { concatBytes } from '../../../src/base/bytes.ts';
import type { HandshakeFrame } from '../../../src/consensus/model/handshake.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { HandshakeAcceptor, type HandshakeAcceptorStep } from '../../../src/crypto/acceptor.ts';
import { HandshakeInitiator, type HandshakeInitiatorStep } from '../../../src/crypto/initiator.ts';
import { NodeLinks } from '../../../src/network/node-links.ts';
import { encodeHandshake } from '../../../src/wire/handshake.ts';
import {
  CLIENT,
  CLUSTER,
  ed25519,
  epochsAfter,
  SteppedClock,
  handshakeDeps,
  keyOf,
  LOOPBACK,
} from '../../lib/fixtures/handshakes.ts';
import { UncaughtErrorCollector } from '../oracles.ts';
import { decodeSteps, encodeSteps, type FuzzStep } from '../steps.ts';
import { FuzzInvariantError, type FuzzTarget, type FuzzVerdict } from '../target.ts';

/** The kinds of steps: write bytes, let the node read, or end the connection. */
const KIND = { write: 0, wait: 1, end: 2 } as const;
const KINDS = 3;
const SELF = 'alpha' as NodeId;
/** The node uses the same nonce each time, so that a recorded answer is valid. */
const NONCE = new Uint8Array(32).fill(0x6e);
/** How long a connection may stay open after the input has ended. The side that closes it has one second to do so. */
const LINGER_MS = 2_500;
const HONEST_EVERY = 16;

const quiet = (): void => undefined;
const latin = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'latin1'));

const UPGRADE = latin(
  `GET / HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
    `Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n`,
);

const OPCODE = { more: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const;

/** Encodes one frame (RFC 6455, 5.2). A client masks it, here with zeros. */
function wsFrame(opcode: number, payload: Uint8Array, isMasked = true, isLast = true): Uint8Array {
  const mask = isMasked ? 0x80 : 0;
  const head = Buffer.alloc(10);
  head[0] = (isLast ? 0x80 : 0) | opcode;
  const isShort = payload.length < 126;
  head[1] = mask | (isShort ? payload.length : 127);
  head.writeUInt32BE(payload.length, 6);
  return concatBytes(head.subarray(0, isShort ? 2 : 10), new Uint8Array(isMasked ? 4 : 0), payload);
}

const write = (...parts: readonly Uint8Array[]): FuzzStep => ({
  kind: KIND.write,
  who: 0,
  bytes: concatBytes(...parts),
});
const WAIT: FuzzStep = { kind: KIND.wait, who: 0, bytes: new Uint8Array(0) };

/** The next frame of an end, if both ends know the same epochs. */
function onlyFrame(step: HandshakeAcceptorStep | HandshakeInitiatorStep): HandshakeFrame {
  const [frame] = 'frames' in step ? step.frames : [];
  if (frame === undefined) throw new Error('an honest handshake step produced no frame');
  return frame;
}

/** The data that an honest client writes: upgrade, Hello, Answer. */
function proofOf(): { readonly hello: Uint8Array; readonly answer: Uint8Array } {
  const acceptor = new HandshakeAcceptor(
    { clusterId: CLUSTER, self: SELF, nonce: Buffer.from(NONCE).toString('hex'), channel: null },
    handshakeDeps(SELF),
  );
  const client = { role: 'client', id: CLIENT, acceptor: SELF, nonce: '7f'.repeat(32) } as const;
  const initiator = new HandshakeInitiator(
    { clusterId: CLUSTER, channel: null, ...client },
    handshakeDeps('client'),
  );
  const answer = onlyFrame(initiator.receive(onlyFrame(acceptor.receive(initiator.hello))));
  const [hello, proof] = [initiator.hello, answer].map((frame) =>
    wsFrame(OPCODE.binary, encodeHandshake(frame)),
  ) as [Uint8Array, Uint8Array];
  return { hello, answer: proof };
}

/** Data after the proof: in one piece and in many, with control frames in between, and all other kinds of frames. */
function chatter(isMasked: boolean): readonly (readonly FuzzStep[])[] {
  const data = new Uint8Array(300).fill(7);
  const frame = (opcode: number, payload: Uint8Array, isLast = true): FuzzStep =>
    write(wsFrame(opcode, payload, isMasked, isLast));
  const { more, text, binary, close, ping, pong } = OPCODE;
  const one = Uint8Array.of(1);
  return [
    [frame(binary, data)],
    [frame(binary, data, false), frame(ping, one), frame(more, data, false), frame(more, data)],
    [frame(ping, new Uint8Array(125)), frame(pong, new Uint8Array(0)), frame(binary, data)],
    [frame(text, Uint8Array.of(0x61))],
    [frame(close, Uint8Array.of(3, 0xe8)), frame(binary, data)],
    [frame(close, Uint8Array.of(3))],
    [frame(ping, new Uint8Array(126))],
    [frame(3, data)],
    [write(Uint8Array.of(0x82, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff))],
    [write(Uint8Array.of(0x82, 0xff, 0, 0, 0, 0, 0, 0x80, 0, 1))],
    [write(Uint8Array.of(0xf2, 0x80, 0, 0, 0, 0))],
    Array.from({ length: 60 }, () => frame(more, one, false)),
    Array.from({ length: 60 }, () => frame(ping, one)),
    [frame(binary, new Uint8Array(0)), frame(binary, new Uint8Array(70_000))],
  ];
}

/** Waits until the node has handled its input. */
async function turn(): Promise<void> {
  for (let i = 0; i < 6; i++) await new Promise((resolve) => void setImmediate(resolve));
}

/** The listening node, and the frames that it received. */
class Listening {
  readonly #clock = new SteppedClock();
  readonly #uncaught = new UncaughtErrorCollector();
  readonly #links = new NodeLinks(
    { self: SELF, clusterId: CLUSTER, epochs: epochsAfter(), listen: LOOPBACK },
    {
      log: quiet,
      tls: null,
      clock: this.#clock,
      linkSigner: () => keyOf(SELF).sign,
      ed25519,
      randomBytes: () => NONCE,
      random: () => 0,
      // No node listens at this address.
      addressOf: () => ({ host: '127.0.0.1', port: 1 }),
    },
  );
  frames = 0;

  async start(): Promise<this> {
    const heard = (_: string, bytes: Uint8Array): void => {
      this.frames++;
      if (bytes.length > limits.frameBytesMax)
        throw new FuzzInvariantError('a frame exceeds the size limit');
    };
    const ends = { charge: () => 0, peerConnected: quiet, clientDisconnected: quiet };
    await this.#links.start({
      peerFrame: heard,
      clientFrame: heard,
      acceptsUpload: () => true,
      ...ends,
    });
    return this;
  }

  /** Writes the steps, ends, and waits until the connection is closed. */
  async hear(input: Uint8Array): Promise<FuzzVerdict> {
    this.frames = 0;
    const socket = connect(this.#links.address.port, '127.0.0.1');
    const chunks: Buffer[] = [];
    socket.on('data', (chunk: Buffer) => chunks.push(chunk));
    socket.on('error', () => socket.destroy());
    const closed = new Promise((resolve) => socket.once('close', resolve));
    for (const { kind, bytes } of decodeSteps(input).slice(0, 64)) {
      if (socket.destroyed || kind % KINDS === KIND.end) break;
      if (kind % KINDS === KIND.wait) await turn();
      else socket.write(bytes);
    }
    await turn();
    if (!socket.destroyed) socket.end();
    const timer = setTimeout(() => socket.destroy(), LINGER_MS);
    await closed;
    clearTimeout(timer);
    // Lets time pass, so that the node's limit on failed handshakes recovers, and it accepts the next input.
    this.#clock.pass(20_000);
    for (let turns = 0; turns < 200 && this.#open > 0; turns++)
      await new Promise((resolve) => setTimeout(resolve, 5));
    this.#uncaught.check();
    if (this.#open > 0)
      throw new FuzzInvariantError(
        `${this.#open} connections are still open after their peers disconnected`,
      );
    const read = Buffer.concat(chunks).toString('latin1');
    const end = /\u0088./su.exec(read)?.[0].length ?? 0;
    const amount = Math.min(4, Math.floor(read.length / 120));
    return `${read.slice(0, 12)} ${Math.min(3, this.frames)} frames ${end} ${amount}`;
  }

  get #open(): number {
    const { clients, unauthenticated } = this.#links.counts;
    return clients + unauthenticated;
  }

  async stop(): Promise<void> {
    await this.#links.stop();
    this.#uncaught.stop();
  }
}

const { hello, answer } = proofOf();
const proof = [write(UPGRADE), WAIT, write(hello), WAIT, write(answer), WAIT];
const honest = encodeSteps([...proof, ...(chatter(true)[0] ?? [])]);
let listening: Promise<Listening> | null = null;
let cases = 0;

export const acceptedLinksTarget: FuzzTarget = {
  name: 'accepted-links',
  takes: 'a node that listens (`NodeLinks`, real sockets): HTTP, WebSocket, handshake, data',
  holds: 'no connection leaks, frames stay within the size limit, and an honest client is served',
  shape: 'steps',
  seeds: () =>
    [
      [write(UPGRADE)],
      [write(latin('GET / HTTP/1.1\r\nHost: x\r\n\r\n'))],
      [write(latin(`POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nffffffff\r\n`))],
      [write(new Uint8Array(40_000).fill(0x41))],
      [write(latin('GET / HTTP/1.1\r\nHost: x\r\nExpect: x\r\n\r\n')), WAIT, write(UPGRADE)],
      [write(latin('\r\n\r\n')), WAIT, write(UPGRADE)],
      [write(UPGRADE, hello, answer)],
      [write(UPGRADE), WAIT, write(answer)],
      [write(UPGRADE), WAIT, write(wsFrame(OPCODE.binary, new Uint8Array(40_000)))],
      [write(UPGRADE), WAIT, write(hello), { ...WAIT, kind: KIND.end }],
      [write(UPGRADE.subarray(0, 60)), WAIT, write(UPGRADE.subarray(60)), WAIT, write(hello)],
      ...[...chatter(true), ...chatter(false)].map((steps) => [...proof, ...steps]),
    ].map(encodeSteps),
  run: async (input) => {
    const node = await (listening ??= new Listening().start());
    const verdict = await node.hear(input);
    if (++cases % HONEST_EVERY === 0) {
      await node.hear(honest);
      if (node.frames !== 1) throw new FuzzInvariantError('an honest client is not served');
    }
    return verdict;
  },
  close: async () => (await listening)?.stop(),
};
