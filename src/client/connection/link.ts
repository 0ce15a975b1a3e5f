/**
 * The link to one node. It dials, authenticates (L1), transfers frames, and redials with exponential backoff and
 * jitter.
 */
import { backoffMs } from '../../base/backoff.ts';
import { sanitizeRemoteText } from '../../base/text.ts';
import { handshakeTimeoutMs, REDIAL_BACKOFF } from '../../base/redial.ts';
import { toHex } from '../../base/bytes.ts';
import { limits } from '../../base/limits.ts';
import type { Random } from '../../base/random.ts';
import type { MissingNode } from '../errors.ts';
import type { Member } from '../../consensus/model/configuration.ts';
import { LINK_NONCE_BYTES, type LinkSession } from '../../consensus/model/handshake.ts';
import type { NodeId, PublicKey } from '../../consensus/model/ids.ts';
import type { HandshakeInitiator } from '../../crypto/initiator.ts';
import { decodeHandshake, encodeHandshake } from '../../wire/handshake.ts';
import type { ClientIdentity } from '../identity.ts';
import type { ClientDeps, Connection, ConnectionEvents } from '../ports.ts';

/** A connected node that does not answer for this long counts as missing. */
const SILENT_MS = 1_500;
/** If not even a part of an answer arrives for this long, the client dials the node again. */
const DEAD_MS = 15_000;
/**
 * Replaces `DEAD_MS` while a large frame may be in transit: the time that a slow network needs for the largest frame.
 */
const LARGE_FRAME_DEAD_MS = 60_000;
/** Frames of at least this size count as large, for `LARGE_FRAME_DEAD_MS`. */
const LARGE_BYTES = 65_536;

type LinkFault = Pick<MissingNode, 'reason' | 'code'>;

/** Reported for a node while the first attempt to connect to it is still running. */
const CONNECTING: LinkFault = { reason: 'no answer yet', code: 'connecting' };
const NEEDS_TLS =
  'the links of this cluster are encrypted, but the transport has dialed without TLS. A browser needs wss, and a node with a certificate';
const ENCRYPTED = 'reconnecting, because links are now encrypted';

type State =
  | { readonly type: 'idle'; readonly retryAtMs: number }
  | { readonly type: 'dialing'; readonly connection: Connection; readonly sinceMs: number }
  | {
      readonly type: 'proving';
      readonly connection: Connection;
      readonly sinceMs: number;
      readonly initiator: HandshakeInitiator;
    }
  | { readonly type: 'up'; readonly connection: Connection; readonly sinceMs: number }
  | { readonly type: 'closed' };

interface PendingAnswer {
  readonly sinceMs: number;
  /** The time when bytes last arrived, and the connection's count of received bytes at that time. */
  stillSinceMs: number;
  receivedBytes: number | null;
  /** Whether a large frame was queued on the connection during the wait, which may delay the answer. */
  isBehind: boolean;
}

export interface ClientLinkEvents {
  up(link: ClientLink): void;
  down(link: ClientLink): void;
  received(link: ClientLink, frame: Uint8Array): void;
}

export interface ClientLinkDeps extends Pick<ClientDeps, 'transport' | 'clock' | 'randomBytes'> {
  readonly identity: ClientIdentity;
  readonly random: Random;
  readonly events: ClientLinkEvents;
}

export class ClientLink {
  readonly member: Member;
  readonly #deps: ClientLinkDeps;
  #state: State = { type: 'idle', retryAtMs: 0 };
  #failures = 0;
  #ended = 0;
  /** Why the last connection ended; null while the link is up. */
  #fault: LinkFault | null = null;
  #pending: PendingAnswer | null = null;
  #wasDialedEncrypted = false;
  #session: LinkSession | null = null;

  constructor(member: Member, deps: ClientLinkDeps) {
    this.member = member;
    this.#deps = deps;
  }

  get id(): NodeId {
    return this.member.id;
  }

  get isUp(): boolean {
    return this.#state.type === 'up';
  }

  /** L5: the revision of this link, or of the last one while it is down. It is 0 if the node runs 0.6.0 or earlier. */
  get revision(): number {
    return this.#session?.revision ?? 0;
  }

  /** L7: the node's key, if it has signed this link's TLS channel. */
  get boundKey(): PublicKey | null {
    return this.#session?.boundKey ?? null;
  }

  /** How many connections have ended, including those that never came up. */
  get ended(): number {
    return this.#ended;
  }

  /** Why the node does not serve this client; null if the node does. */
  get whyMissing(): LinkFault | null {
    if (!this.isUp) return this.#fault ?? CONNECTING;
    const silentMs = this.#pending === null ? 0 : this.#nowMs() - this.#pending.sinceMs;
    return silentMs >= SILENT_MS
      ? { reason: `silent for ${Math.round(silentMs / 100) / 10} s` }
      : null;
  }

  /**
   * Sends a frame. Returns false if the link is down or its buffer is full (L2). Then the frame is lost, as on any
   * network.
   */
  send(frame: Uint8Array): boolean {
    if (this.#state.type !== 'up') return false;
    const { connection } = this.#state;
    if (connection.bufferedBytes + frame.length > limits.clientQueueBytesMax) return false;
    connection.send(frame);
    return true;
  }

  /** Called after sending a frame that an honest node answers at once. */
  expectAnswer(): void {
    const nowMs = this.#nowMs();
    this.#pending ??= { sinceMs: nowMs, stillSinceMs: nowMs, receivedBytes: null, isBehind: false };
  }

  /**
   * Clears the node's last rejection, because the new configuration may list this client. Drops a plain connection if
   * TLS is now required.
   */
  onNewEpoch(): void {
    if (this.#fault !== null) this.#fault = { reason: this.#fault.reason };
    if (this.isUp && this.#mayBePlain) this.drop(ENCRYPTED);
  }

  /**
   * L1: whether the configuration requires TLS, but this connection was dialed before it did. The client closes such a
   * connection itself, because a faulty node might keep it open.
   */
  get #mayBePlain(): boolean {
    return this.#deps.identity.configuration.encrypted && !this.#wasDialedEncrypted;
  }

  tick(nowMs: number): void {
    const state = this.#state;
    if (state.type === 'idle' && nowMs >= state.retryAtMs) this.#dial(nowMs);
    else if (state.type === 'dialing' && state.connection.isWaiting === true)
      this.#state = { ...state, sinceMs: nowMs };
    else if (state.type === 'dialing' && this.#isLate(state, nowMs)) this.drop('does not answer');
    else if (state.type === 'proving' && this.#isLate(state, nowMs))
      this.drop('the handshake took too long', 'timeout');
    else if (state.type === 'up' && this.#pending !== null && isDead(state, this.#pending, nowMs))
      this.drop(`was silent for ${Math.round((nowMs - this.#pending.sinceMs) / 1_000)} s`);
  }

  /** Ends this connection, for example after an invalid signature (L2). The next one is dialed after a pause. */
  drop(reason: string, code?: LinkFault['code']): void {
    const state = this.#state;
    if (state.type === 'closed' || state.type === 'idle') return;
    this.#fault = { reason, ...(code && { code }) };
    this.#pending = null;
    this.#ended++;
    const nowMs = this.#nowMs();
    // Only a stable link resets the backoff, because a link to a faulty node may break repeatedly.
    if (state.type === 'up' && nowMs - state.sinceMs >= REDIAL_BACKOFF.stableMs) this.#failures = 0;
    const pauseMs = backoffMs(REDIAL_BACKOFF, this.#failures++);
    const retryAtMs = nowMs + pauseMs / 2 + this.#deps.random.below(pauseMs / 2 + 1);
    this.#state = { type: 'idle', retryAtMs };
    state.connection.close();
    if (state.type === 'up') this.#deps.events.down(this);
  }

  close(): void {
    const state = this.#state;
    this.#state = { type: 'closed' };
    if ('connection' in state) state.connection.close();
  }

  #isLate({ sinceMs }: { readonly sinceMs: number }, nowMs: number): boolean {
    return nowMs - sinceMs >= handshakeTimeoutMs(this.#failures);
  }

  #nowMs(): number {
    return this.#deps.clock.monotonicMs();
  }

  #dial(sinceMs: number): void {
    // Events of an abandoned connection are ignored.
    const isCurrent = (): boolean =>
      'connection' in this.#state && this.#state.connection === connection;
    const events: ConnectionEvents = {
      opened: () => {
        if (isCurrent()) this.#prove(connection);
      },
      received: (frame) => {
        if (isCurrent()) this.#receive(frame);
      },
      closed: (reason, code) => {
        if (isCurrent()) this.drop(sanitizeRemoteText(reason), code);
      },
    };
    const { address } = this.member;
    this.#wasDialedEncrypted = this.#deps.identity.configuration.encrypted;
    const connection: Connection = this.#deps.transport(
      address,
      events,
      this.id,
      this.#wasDialedEncrypted,
    );
    this.#state = { type: 'dialing', connection, sinceMs };
  }

  #prove(connection: Connection): void {
    // L1: a Hello that names an encrypted epoch tells the node that this connection was dialed with TLS.
    if (this.#mayBePlain) return this.drop(ENCRYPTED);
    if (this.#wasDialedEncrypted && connection.isPlain === true)
      return this.drop(NEEDS_TLS, 'version');
    const nonce = toHex(this.#deps.randomBytes(LINK_NONCE_BYTES));
    const initiator = this.#deps.identity.handshake(this.id, nonce, connection.channel ?? null);
    this.#state = { type: 'proving', connection, sinceMs: this.#nowMs(), initiator };
    connection.send(encodeHandshake(initiator.hello));
  }

  #receive(bytes: Uint8Array): void {
    const state = this.#state;
    if (state.type === 'up') {
      this.#pending = null;
      this.#deps.events.received(this, bytes);
    }
    if (state.type !== 'proving') return;
    const { connection, initiator } = state;
    const frame = decodeHandshake(
      bytes,
      initiator.takesEpochs ? this.#deps.identity.context : null,
    );
    if (!frame.ok) return this.drop(`sent a bad handshake frame: ${frame.reason}`, 'malformed');
    const step = initiator.receive(frame.value);
    switch (step.type) {
      case 'answer':
        for (const next of step.frames) connection.send(encodeHandshake(next));
        return;
      case 'connected':
        if (this.#mayBePlain) return this.drop(ENCRYPTED);
        if (!this.#deps.identity.isLatestKey(this.id, step.key))
          return this.drop('it authenticated with a key that is no longer in the configuration');
        this.#state = { type: 'up', connection, sinceMs: this.#nowMs() };
        this.#fault = null;
        this.#session = step.session;
        return this.#deps.events.up(this);
      case 'failed': {
        const isRejected = step.by === 'acceptor';
        return this.drop(
          isRejected ? `rejects this client: ${sanitizeRemoteText(step.reason)}` : step.reason,
          step.code,
        );
      }
    }
  }
}

function isDead(
  { connection }: { readonly connection: Connection },
  pending: PendingAnswer,
  nowMs: number,
): boolean {
  const { bufferedBytes, receivedBytes } = connection;
  if (bufferedBytes >= LARGE_BYTES) pending.isBehind = true;
  if (receivedBytes !== pending.receivedBytes) {
    pending.receivedBytes = receivedBytes;
    pending.stillSinceMs = nowMs;
  }
  const isUnseen = pending.isBehind || receivedBytes === null;
  return nowMs - pending.stillSinceMs >= (isUnseen ? LARGE_FRAME_DEAD_MS : DEAD_MS);
}
