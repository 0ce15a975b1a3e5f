/** An attacker without a valid key, which tries handshakes, and keeps as many connections open as it can. */
import type { Socket } from 'node:net';
import { ENCRYPTION_SUPPORT_HEADER } from '../../../src/network/web-socket.ts';
import type { AttackReporter } from '../reporter.ts';
import {
  describeHandshakeOutcome,
  isHandshake,
  reportRefusedTransport,
  type HandshakeOutcome,
} from './handshake.ts';
import { RawLink } from './link.ts';
import type { TargetNode } from './pace.ts';
import { openSocket } from './socket.ts';

/** How long to listen on a link after the node has refused it. No data may arrive in that time. */
const AFTERWARDS_MS = 200;
const CONNECT_MS = 3_000;
/** The most open connections to all nodes together. Beyond that, the oldest one is closed. */
const HELD_MAX = 4_000;

/**
 * Attempts an unauthorised handshake, and reports if the node accepts it or sends data. `what` names the attempt in the
 * report, and `from` is the attacker's address.
 */
export async function attemptIntrusion(
  reporter: AttackReporter,
  target: TargetNode,
  what: string,
  shake: (link: RawLink) => Promise<HandshakeOutcome>,
  from?: string,
): Promise<void> {
  const { node } = target;
  const link = await RawLink.dial(target, from);
  const outcome = link === null ? null : await shake(link);
  reportRefusedTransport(reporter, outcome);
  if (outcome?.type === 'welcomed') reporter.broke(`${node} accepted an intruder (${what})`);
  if (outcome?.type === 'leaked')
    reporter.broke(`${node} sent data (kind ${outcome.frame[1]}) to an intruder (${what})`);
  // L1: from now on, the node may send only frames of the handshake.
  link?.listen((frame) => {
    if (!isHandshake(frame))
      reporter.broke(`${node} sent data (kind ${frame[1]}) to an intruder (${what})`);
  });
  await link?.end(AFTERWARDS_MS);
  await link?.close();
  reporter.did(`${what}: ${describeHandshakeOutcome(outcome)}`);
}

/** Holds connections open for as long as the nodes allow. Disposal closes them all. */
export class HeldSockets implements Disposable {
  readonly #reporter: AttackReporter;
  readonly #held = new Set<Socket>();
  #open = 0;
  #most = 0;

  constructor(reporter: AttackReporter) {
    this.#reporter = reporter;
  }

  /**
   * Opens a connection from an address, and completes TLS if the cluster is encrypted. Null if the node refuses it.
   * Ignores the data that it receives.
   */
  async open(target: TargetNode, from: string): Promise<Socket | null> {
    const socket = openSocket(target, from);
    this.#reporter.did('connections tried');
    this.#hold(socket);
    return new Promise((resolve) => {
      const timer = setTimeout(() => socket.destroy(), CONNECT_MS);
      socket.once(target.isEncrypted === true ? 'secureConnect' : 'connect', () => {
        clearTimeout(timer);
        this.#reporter.say('let in');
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
    this.#reporter.say(`peak concurrent connections: ${this.#most}`);
    if (this.#most === 0) this.#reporter.missed('no node accepted a connection');
    for (const socket of this.#held) socket.destroy();
  }
}

/** The HTTP request that opens a WebSocket (RFC 6455, 4.1). */
export function webSocketUpgradeRequest({ address }: TargetNode): string {
  return (
    `GET / HTTP/1.1\r\nHost: ${address}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
    `${ENCRYPTION_SUPPORT_HEADER}: 1\r\n` +
    'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n'
  );
}
