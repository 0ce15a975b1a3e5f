/** An attacker without a valid key, which tries handshakes, and keeps as many connections open as it can. */
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import type { Witness } from '../attack.ts';
import { fateOf, isHandshake } from './handshake.ts';
import type { Outcome } from './handshake.ts';
import { RawLink } from './link.ts';
import type { Target } from './pace.ts';

/** How long to listen on a link after the node has refused it. No data may arrive in that time. */
const AFTERWARDS_MS = 200;
const CONNECT_MS = 3_000;
/** The most open connections to all nodes together. Beyond that, the oldest one is closed. */
const HELD_MAX = 4_000;

/**
 * Attempts an unauthorised handshake, and reports if the node accepts it or sends data. `what` names the attempt in the
 * report, and `from` is the attacker's address.
 */
export async function intrude(
  witness: Witness,
  { node, address }: Target,
  what: string,
  shake: (link: RawLink) => Promise<Outcome>,
  from?: string,
): Promise<void> {
  const link = await RawLink.dial(address, from);
  const outcome = link === null ? null : await shake(link);
  if (outcome?.type === 'welcomed') witness.broke(`${node} let in ${what}`);
  if (outcome?.type === 'leaked')
    witness.broke(`${node} sent data (kind ${outcome.frame[1]}) to ${what}`);
  // L1: from now on, the node may send only frames of the handshake.
  link?.listen((frame) => {
    if (!isHandshake(frame)) witness.broke(`${node} sent data to ${what} (kind ${frame[1]})`);
  });
  await link?.end(AFTERWARDS_MS);
  await link?.close();
  witness.did(`${what}: ${fateOf(outcome)}`);
}

/** Holds TCP connections open for as long as the nodes allow. Disposal closes them all. */
export class Sockets implements Disposable {
  readonly #witness: Pick<Witness, 'did' | 'say'>;
  readonly #held = new Set<Socket>();
  #open = 0;
  #most = 0;

  constructor(witness: Pick<Witness, 'did' | 'say'>) {
    this.#witness = witness;
  }

  /** Opens a connection from an address; null if the node refuses it. Ignores the data that it receives. */
  async open({ address }: Target, from: string): Promise<Socket | null> {
    const { hostname: host, port } = new URL(`ws://${address}/`);
    const socket = connect({ host, port: Number(port), localAddress: from });
    this.#witness.did('connections tried');
    this.#hold(socket);
    return new Promise((resolve) => {
      const timer = setTimeout(() => socket.destroy(), CONNECT_MS);
      socket.once('connect', () => {
        clearTimeout(timer);
        this.#witness.say('let in');
        this.#most = Math.max(this.#most, ++this.#open);
        socket.once('close', () => this.#open--);
        resolve(socket);
      });
      socket.once('close', () => {
        clearTimeout(timer);
        resolve(null);
      });
    });
  }

  #hold(socket: Socket): void {
    this.#held.add(socket);
    socket.on('error', () => socket.destroy());
    socket.on('data', () => undefined);
    socket.once('close', () => this.#held.delete(socket));
    const [oldest] = this.#held;
    if (this.#held.size > HELD_MAX) oldest?.destroy();
  }

  [Symbol.dispose](): void {
    this.#witness.say(`connections held at once, at most: ${this.#most}`);
    for (const socket of this.#held) socket.destroy();
  }
}

/** The HTTP request that opens a WebSocket (RFC 6455, 4.1). */
export function upgradeRequest({ address }: Target): string {
  return (
    `GET / HTTP/1.1\r\nHost: ${address}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
    'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n'
  );
}
