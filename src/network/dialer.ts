/**
 * Keeps a link to one peer up: dials, authenticates (L1), and dials again when the link ends. The delay before the next
 * attempt doubles with every failure, and has jitter so that two nodes do not redial at the same moment. Only a link
 * that lasted for `REDIAL_BACKOFF.stableMs` resets the delay, because a link to a faulty peer may end at once.
 */
import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';
import { dialDelayMs, handshakeTimeoutMs, REDIAL_BACKOFF } from '../base/redial.ts';
import { errorText } from '../base/text.ts';
import type { HandshakeFrame, LinkSession } from '../consensus/model/handshake.ts';
import type { NodeId, PublicKey } from '../consensus/model/ids.ts';
import { clearTimeout, setTimeout } from '../platform/clock.ts';
import type { Logger } from '../replica/ports.ts';
import { formatAddress, type Address } from './address.ts';
import { CLOSE_CODES, Connection } from './connection.ts';
import { handshakeHandlers, sendHandshakeFrames, type HandshakeFactory } from './handshakes.ts';
import { channelBindingOf, describeTlsError } from './tls/channel.ts';
import { peerDialOptions, type NodeTlsSettings } from './tls/demultiplexer.ts';
import { TlsDialBudget } from './tls/input/dial-budget.ts';
import { dialWebSocket } from './web-socket.ts';

export interface DialerOptions {
  readonly peer: NodeId;
  /** Called before each attempt. Returns false if there is a link, or if the other end should dial. */
  readonly shouldDial: () => boolean;
  /** Called before each attempt. */
  readonly address: () => Address;
}

export interface DialerDeps extends Pick<HandshakeFactory, 'initiate' | 'context'> {
  readonly log: Logger;
  readonly nowMs: () => number;
  /** Uniformly distributed in [0, 1). */
  readonly random: () => number;
  /** Null without TLS. */
  readonly tls: () => NodeTlsSettings | null;
  /** Whether the newest known configuration demands encrypted links. */
  readonly isEncrypted: () => boolean;
  /**
   * Called when the link is up. The peer has authenticated with `key`. The callee takes ownership of the connection.
   */
  readonly authenticated: (connection: Connection, peer: NodeId, key: PublicKey) => void;
}

export class Dialer {
  #isStarted = false;
  readonly #options: DialerOptions;
  readonly #deps: DialerDeps;
  #ws: WebSocket | null = null;
  /** Null until the handshake is complete. */
  #upSinceMs: number | null = null;
  /** Ends a handshake that takes too long, or starts the next attempt. */
  #timer: NodeJS.Timeout | undefined;
  #failures = 0;
  readonly #budget: TlsDialBudget;
  /** Why this attempt failed. Only the first reason is kept. */
  #failure: string | null = null;
  /**
   * Why the last attempt failed; null once a link comes up. A failure is logged only if its reason differs from this
   * one.
   */
  lastFailure: string | null = null;
  #isStopped = false;

  constructor(options: DialerOptions, deps: DialerDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#budget = new TlsDialBudget(deps.nowMs);
  }

  /** Starts to dial. Further calls have no effect. */
  start(): void {
    if (!this.#isStarted) this.#dial();
    this.#isStarted = true;
  }

  #dial(): void {
    this.#upSinceMs = null;
    this.#failure = null;
    if (!this.#options.shouldDial()) {
      this.#timer = setTimeout(() => this.#dial(), REDIAL_BACKOFF.maxMs);
      return;
    }
    const target = this.#options.address();
    const address = formatAddress(target);
    const node = { kind: 'node', name: this.#options.peer, host: target.host } as const;
    const overTls = peerDialOptions(node, this.#deps.tls(), this.#deps.isEncrypted());
    const ws = dialWebSocket(
      address,
      { autoPong: false, budget: this.#budget },
      overTls,
      (step) => {
        if (step === 'handshaking') this.#limitHandshake();
      },
    );
    if (ws === null) return this.#ended(`cannot connect to ${address}`);
    this.#ws = ws;
    ws.on('upgrade', ({ socket }) => ws.once('open', () => this.#startHandshake(ws, socket)));
    ws.on('error', (error) => (this.#failure ??= describeTlsError(error) ?? errorText(error)));
    ws.once('close', (code, reason) =>
      this.#ended(this.#failure ?? (reason.toString() || `connection closed (${code})`)),
    );
  }

  #limitHandshake(): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.#failure ??= 'the handshake timed out';
      this.#ws?.terminate();
    }, handshakeTimeoutMs(this.#failures));
  }

  /** Stops dialing. An established link stays open, and its owner must close it. */
  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    if (this.#upSinceMs === null) this.#ws?.terminate();
  }

  #startHandshake(ws: WebSocket, socket: Socket): void {
    const { nowMs, initiate, context } = this.#deps;
    const initiator = initiate(this.#options.peer, channelBindingOf(socket));
    const fail = (reason: string): void => {
      this.#failure ??= reason;
      connection.close(CLOSE_CODES.policy, reason);
    };
    const receive = (frame: HandshakeFrame): void => {
      const step = initiator.receive(frame);
      if (step.type === 'failed') fail(`${step.code}: ${step.reason}`);
      else if (step.type === 'connected') this.#up(connection, step);
      else sendHandshakeFrames(connection, step.frames);
    };
    const connection = new Connection(
      ws,
      socket,
      handshakeHandlers(initiator, context, receive, fail),
      nowMs,
    );
    sendHandshakeFrames(connection, [initiator.hello]);
  }

  #up(connection: Connection, { key, session }: { key: PublicKey; session: LinkSession }): void {
    connection.session = session;
    clearTimeout(this.#timer);
    this.#upSinceMs = this.#deps.nowMs();
    this.lastFailure = null;
    this.#deps.authenticated(connection, this.#options.peer, key);
  }

  #ended(reason: string): void {
    clearTimeout(this.#timer);
    if (this.#isStopped) return;
    const { log, nowMs, random } = this.#deps;
    const { peer, address } = this.#options;
    if (this.#upSinceMs === null && reason !== this.lastFailure) {
      this.lastFailure = reason;
      log('info', 'dial-failed', reason, { peer, address: formatAddress(address()) });
    }
    if (this.#upSinceMs !== null && nowMs() - this.#upSinceMs >= REDIAL_BACKOFF.stableMs)
      this.#failures = 0;
    this.#timer = setTimeout(() => this.#dial(), dialDelayMs(this.#failures, random()));
    this.#failures++;
  }
}
