/** Sends and receives the frames and announcements of one link to a peer, as the link's version demands (L5, M7). */
import { limits } from '../base/limits.ts';
import type { PeerFeature } from '../replica/ports.ts';
import { frameReadUs, WORK_COST_US } from '../replica/work.ts';
import {
  decodeAnnouncement,
  encodeAnnouncement,
  isAnnouncement,
  isLinkFrame,
  type Announcement,
} from '../wire/link-frame.ts';
import { decodePong, encodePongs, type PeerAnnouncement } from './announcements.ts';
import type { Connection } from './connection.ts';
import type { SignedLink } from './signed-link.ts';
import { BASELINE_FEATURES } from '../replica/features.ts';

export interface PeerTrafficHandlers {
  /** Called with each frame for the host, without its envelope. */
  readonly frame: (bytes: Uint8Array) => void;
  readonly announced: (announced: PeerAnnouncement) => void;
  readonly malformed: (reason: string) => void;
  /** L2: charges the peer for an envelope, which the host does not see. */
  readonly charge: (us: number) => void;
}

export class PeerTraffic {
  readonly #connection: Connection;
  /** Null on a link of version 0. */
  readonly #link: SignedLink | null;
  readonly #handlers: PeerTrafficHandlers;
  #hasReceivedEnvelope = false;

  constructor(connection: Connection, link: SignedLink | null, handlers: PeerTrafficHandlers) {
    this.#connection = connection;
    this.#link = link;
    this.#handlers = handlers;
  }

  /** L5: the features that the handshake has proven. */
  get features(): readonly PeerFeature[] {
    return this.#link === null ? [] : BASELINE_FEATURES;
  }

  send(frame: Uint8Array): boolean {
    return this.#connection.send(this.#link?.wrap(frame) ?? frame, limits.peerQueueBytesMax);
  }

  /** Sends nothing behind a long queue, because a time that arrives late makes this node's clock look slow. */
  announce(own: Announcement): void {
    if (this.#connection.isCongested) return;
    if (this.#link !== null) this.send(encodeAnnouncement(own));
    else for (const payload of encodePongs(own)) this.#connection.pong(payload);
  }

  /** A10: call this before anything else is sent. An earlier release would close the link on this frame. */
  announceMachine(name: string): void {
    if (this.#namesMachines) this.send(encodeAnnouncement({ kind: 'machine', name }));
  }

  get #namesMachines(): boolean {
    return (this.#connection.session?.linkVersion ?? 0) >= 2;
  }

  /** The network can forge pongs, so they announce nothing for a peer that can sign. */
  onPong(payload: Uint8Array): void {
    if (this.#link === null) this.#handlers.announced(decodePong(payload));
  }

  onFrame(bytes: Uint8Array): void {
    const { frame, announced, malformed, charge } = this.#handlers;
    if (this.#link === null) return frame(bytes);
    const opened = this.#link.open(bytes);
    if (opened.type !== 'accepted') charge(frameReadUs(bytes.length));
    if (opened.type === 'replayed') return;
    if (isLinkFrame(bytes)) charge(WORK_COST_US.signature);
    if (opened.type === 'invalid') return malformed(opened.reason);
    const isFirstEnvelope = !this.#hasReceivedEnvelope;
    this.#hasReceivedEnvelope ||= isLinkFrame(bytes);
    if (!isAnnouncement(opened.frame)) return frame(opened.frame);
    const decoded = decodeAnnouncement(opened.frame);
    if (!decoded.ok) malformed(`malformed frame: ${decoded.reason}`);
    else if (decoded.value.kind === 'announcement') announced(decoded.value);
    else if (isFirstEnvelope && this.#namesMachines) announced({ machine: decoded.value.name });
    else malformed('only the first signed frame of link version 2 names a state machine');
  }
}
