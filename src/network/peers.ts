/**
 * The peers to which a node keeps links (L1): the members of the newest configuration that it can prove. The node with
 * the lower id dials first. The other one also dials once it has had no link for an election timeout, because the first
 * may know only an outdated address.
 */
import { assert } from '../base/assert.ts';
import { equalBytes } from '../base/bytes.ts';
import { limits } from '../base/limits.ts';
import type { NodeId, PublicKey } from '../consensus/model/ids.ts';
import type { Address } from './address.ts';
import { sourceAddressOf, parseAddress } from './address.ts';
import { CLOSE_CODES } from './connection.ts';
import type { Connection } from './connection.ts';
import { Dialer } from './dialer.ts';
import type { DialerDeps } from './dialer.ts';
import type { PeerFeature } from '../replica/ports.ts';
import type { HandshakesOptions } from './handshakes.ts';

export interface PeerLinkState {
  readonly dialer: Dialer;
  connection: Connection | null;
  /** The node that dialed the last connection, and when that connection came up. */
  dialedBy: NodeId | null;
  upSinceMs: number;
  /** The key with which the peer last proved its name. */
  key: PublicKey | null;
  missingSinceMs: number;
  /** The source address of the peer's last connection. Until the first one, it is the address in the configuration. */
  origin: string;
  lastHeardMs: number | null;
  /** The features that the peer has announced over this link. */
  knows: Set<PeerFeature>;
  /** The admin port that the peer has announced for its listed host. */
  adminPort?: number | undefined;
}

export interface PeersDeps extends DialerDeps {
  /** The address at which to dial a peer. By default the one in the configuration. */
  readonly addressOf?: ((peer: NodeId) => Address) | undefined;
}

export function describeReplacedKey(id: NodeId): string {
  return `this key of ${id} is not listed any more`;
}

export class PeerTable {
  readonly #options: HandshakesOptions;
  readonly #deps: PeersDeps;
  readonly all: Map<NodeId, PeerLinkState> = new Map();
  #isDialing = false;

  constructor(options: HandshakesOptions, deps: PeersDeps) {
    this.#options = options;
    this.#deps = deps;
    this.refresh();
  }

  /** Starts to dial all peers, including those that are added later. */
  start(): void {
    this.#isDialing = true;
    this.refresh();
  }

  stop(): void {
    this.#isDialing = false;
    for (const { dialer } of this.all.values()) dialer.stop();
  }

  /**
   * Updates the set of peers after a new epoch or the end of a link. A removed node keeps its link as long as it needs
   * it, and must redial on its own (G8), so that no node dials a machine that may be switched off.
   */
  refresh(): void {
    const { self, epochs } = this.#options;
    const listed = new Set(epochs.configuration.members.map(({ id }) => id));
    listed.delete(self);
    for (const [id, { connection, dialer, key }] of this.all) {
      // L1: the owner of the new key dials again with it.
      if (key !== null && !epochs.isLatestKey(id, key))
        connection?.close(CLOSE_CODES.policy, describeReplacedKey(id));
      if (listed.has(id) || connection !== null) continue;
      dialer.stop();
      this.all.delete(id);
    }
    for (const id of listed) {
      const { dialer } = this.of(id);
      if (this.#isDialing) dialer.start();
    }
  }

  /** Creates the record if necessary. A peer that is not listed must have authenticated. */
  of(id: NodeId): PeerLinkState {
    const peer = this.all.get(id) ?? this.#make(id);
    this.all.set(id, peer);
    return peer;
  }

  /**
   * L1: whether a new link uses an older key than the present link. An old key may have been stolen, so such a link
   * never replaces one with a newer key.
   */
  isOutdated(id: NodeId, key: PublicKey): boolean {
    const { connection, key: currentKey } = this.of(id);
    if (connection === null || currentKey === null) return false;
    const keys = this.#options.epochs.keysOf('peer', id);
    const ageOf = (each: PublicKey): number => keys.findIndex((known) => equalBytes(known, each));
    return ageOf(key) > ageOf(currentKey);
  }

  /**
   * L1: whether both ends dialed before either had a link. Then both keep the link that the lower id dialed. Otherwise
   * the present link may be half open, and the new one replaces it.
   */
  isCrossed(id: NodeId, key: PublicKey, dialedBy: NodeId): boolean {
    const { connection, key: currentKey, ...last } = this.of(id);
    return (
      connection !== null &&
      currentKey !== null &&
      equalBytes(key, currentKey) &&
      last.dialedBy !== null &&
      last.dialedBy < dialedBy &&
      this.#deps.nowMs() - last.upSinceMs < limits.handshakeTimeoutMs
    );
  }

  /** Whether a peer that last connected from `origin` has no link. */
  isMissing(origin: string): boolean {
    return [...this.all.values()].some(
      (peer) => peer.connection === null && peer.origin === origin,
    );
  }

  #make(id: NodeId): PeerLinkState {
    const { self } = this.#options;
    const address = (): Address => this.#addressOf(id);
    const shouldDial = (): boolean =>
      peer.connection === null && (self < id || this.#isOverdue(peer));
    const peer: PeerLinkState = {
      dialer: new Dialer({ peer: id, shouldDial, address }, this.#deps),
      connection: null,
      dialedBy: null,
      upSinceMs: 0,
      key: null,
      missingSinceMs: this.#deps.nowMs(),
      origin: sourceAddressOf(address().host),
      lastHeardMs: null,
      knows: new Set(),
    };
    return peer;
  }

  #isOverdue({ missingSinceMs }: PeerLinkState): boolean {
    const { electionTimeoutMs } = this.#options.epochs.configuration.parameters;
    return this.#deps.nowMs() - missingSinceMs > electionTimeoutMs;
  }

  #addressOf(id: NodeId): Address {
    const known = this.#deps.addressOf?.(id);
    if (known !== undefined) return known;
    const listed = this.#options.epochs.addressOf(id);
    const address = listed === null ? null : parseAddress(listed);
    assert(address !== null, `${listed} is an address`);
    return address;
  }
}
