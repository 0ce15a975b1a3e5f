/** G5: all configurations that a node or client knows, from the genesis on, with their proofs. */
import { assert } from '../base/assert.ts';
import { equalBytes } from '../base/bytes.ts';
import { OK, type Result } from '../base/result.ts';
import {
  findPromotedStandby,
  memberOf,
  type ClientRecord,
  type Configuration,
} from '../consensus/model/configuration.ts';
import type { EpochProof } from '../consensus/model/certificate.ts';
import { configurationOfEntry, positionOf, type Entry } from '../consensus/model/entry.ts';
import type { Position } from '../consensus/model/position.ts';
import type { PeerOrClient } from '../consensus/model/statement.ts';
import type {
  ClientId,
  ClusterId,
  HashFunction,
  Epoch,
  LogIndex,
  NodeId,
  PublicKey,
} from '../consensus/model/ids.ts';
import { checkEpochProof } from './change.ts';
import type { Ed25519 } from './ed25519.ts';
import { Listings, type ClientKeyRotation } from './listings.ts';
import {
  SignatureChecker,
  type SignatureCheckerDeps,
  type SignatureCheckerOptions,
} from './signatures.ts';

/** L1: the epochs that one side of a handshake can prove, and a function to learn newer ones. */
export interface HandshakeEpochDeps {
  readonly epochs: EpochHistory;
  readonly verify: Ed25519['verify'];
  /** Verifies a proof and moves on to its epoch. */
  readonly follow: (proof: EpochProof) => Result;
}

const VERIFIED_FOR: unique symbol = Symbol('the cluster whose genesis proves these epochs');

/**
 * The proofs of epoch 1 and all later epochs, each verified with the keys of the epoch before. Only `verifyEpochs`
 * creates such a list.
 */
export type VerifiedEpochs = readonly EpochProof[] & { readonly [VERIFIED_FOR]: ClusterId };

export function isVerifiedEpochs(value: unknown): value is VerifiedEpochs {
  return Array.isArray(value) && VERIFIED_FOR in value;
}

/**
 * G5: verifies proofs in their order, from the genesis on. Returns them, or what is wrong. A list that this function has
 * returned for the same cluster is not verified again.
 */
export function verifyEpochs(
  { clusterId, entry }: { readonly clusterId: ClusterId; readonly entry: Entry },
  proofs: readonly EpochProof[],
  { digest, ed25519 }: { readonly digest: HashFunction; readonly ed25519: Ed25519 },
): Result<VerifiedEpochs> {
  if (isVerifiedEpochs(proofs) && proofs[VERIFIED_FOR] === clusterId)
    return { ok: true, value: proofs };
  let last = entry;
  for (const [at, proof] of proofs.entries()) {
    const result = verifySuccessor(last, proof, { clusterId, digest }, { ed25519 });
    if (!result.ok)
      return { ok: false, reason: `the proof of epoch ${at + 1} is invalid: ${result.reason}` };
    last = proof.entry;
  }
  const marked = Object.defineProperty([...proofs], VERIFIED_FOR, { value: clusterId });
  return { ok: true, value: Object.freeze(marked) as VerifiedEpochs };
}

/** Verifies that `proof` proves the end of the epoch that began with the entry `epochStart`. */
function verifySuccessor(
  epochStart: Entry,
  proof: EpochProof,
  options: Omit<SignatureCheckerOptions, 'epochStart'>,
  deps: SignatureCheckerDeps,
): Result {
  const fault = checkEpochProof(proof, new SignatureChecker({ ...options, epochStart }, deps));
  if (fault === null) return OK;
  const reason =
    fault.type === 'other-epoch'
      ? `expected the proof of epoch ${configurationOfEntry(epochStart).epoch + 1}, but got that of epoch ${fault.epoch + 1}`
      : fault.reason;
  return { ok: false, reason };
}

export class EpochHistory {
  readonly #genesis: Entry;
  /** The proofs of epoch 1 and all later ones. */
  readonly #proofs: EpochProof[] = [];
  readonly #listings = new Listings();
  readonly #listeners: (() => void)[] = [];

  constructor(genesis: Entry, proofs?: VerifiedEpochs) {
    this.#genesis = genesis;
    this.#listings.add(genesis);
    for (const proof of proofs ?? []) this.add(proof);
  }

  /** Copies the history up to and including the epoch `last`. */
  copy(last: Epoch = this.configuration.epoch): EpochHistory {
    const copy = new EpochHistory(this.#genesis);
    for (const proof of this.#proofs.slice(0, last)) copy.add(proof);
    return copy;
  }

  /** The entry with which the newest epoch began. */
  get current(): Entry {
    return this.#proofs.at(-1)?.entry ?? this.#genesis;
  }

  get configuration(): Configuration {
    return configurationOfEntry(this.current);
  }

  /** Adds a proof that this node has committed or verified itself. Use `follow` for unverified proofs. */
  add(proof: EpochProof): void {
    const next = configurationOfEntry(proof.entry);
    assert(next.epoch === this.#proofs.length + 1, 'epochs follow one another');
    shareClientRecords(this.current, proof.entry);
    this.#proofs.push(proof);
    this.#listings.add(proof.entry);
    for (const listener of this.#listeners) listener();
  }

  /** Calls `listener` after each epoch that is added from now on. */
  watch(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Verifies a proof and moves on to its epoch. Ignores a proof of an epoch that is known already. */
  follow(
    proof: EpochProof,
    options: Omit<SignatureCheckerOptions, 'epochStart'>,
    deps: SignatureCheckerDeps,
  ): Result {
    if (proof.entry.header.epoch < this.configuration.epoch) return OK;
    const result = verifySuccessor(this.current, proof, options, deps);
    if (result.ok) this.add(proof);
    return result;
  }

  proofOf(epoch: Epoch): EpochProof | null {
    return this.#proofs[epoch - 1] ?? null;
  }

  proofsAfter(epoch: Epoch): readonly EpochProof[] {
    return this.#proofs.slice(epoch);
  }

  /** The proofs of all epochs later than `epoch` that began at or before `index`. */
  passedAt(index: LogIndex, epoch: Epoch): readonly EpochProof[] {
    return this.proofsAfter(epoch).filter(({ entry }) => entry.header.index <= index);
  }

  beginningOf(epoch: Epoch): Entry {
    return this.proofOf(epoch)?.entry ?? this.#genesis;
  }

  /** The position of an epoch's last entry; null if the epoch has not ended. */
  endOf(epoch: Epoch): Position | null {
    const next = this.proofOf((epoch + 1) as Epoch);
    return next && positionOf(next.entry);
  }

  configurationOf(epoch: Epoch): Configuration {
    return configurationOfEntry(this.beginningOf(epoch));
  }

  /** The most recent name of a client; null if no configuration ever listed it. */
  nameOf(id: ClientId): string | null {
    return this.#listings.clients.get(id)?.client.name ?? null;
  }

  /** The proof that ended the epoch of the committed entry at `index`; null if that epoch has not ended. */
  endAbove(index: LogIndex): EpochProof | null {
    let [low, high] = [0, this.#proofs.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#proofs[middle] as EpochProof).entry.header.index >= index) high = middle;
      else low = middle + 1;
    }
    return this.#proofs[low] ?? null;
  }

  forHandshakes(
    options: Omit<SignatureCheckerOptions, 'epochStart'>,
    deps: { readonly ed25519: Ed25519 },
  ): HandshakeEpochDeps {
    return {
      epochs: this,
      verify: (signature, message, key) => deps.ed25519.verify(signature, message, key),
      follow: (proof) => this.follow(proof, options, deps),
    };
  }

  /**
   * If a client was removed from the configuration, returns the reason for rejecting its link; otherwise null. Always
   * null for a node, because a removed node serves its peers until they can continue without it (G8).
   */
  whyRemoved(role: PeerOrClient, id: string): string | null {
    const until = this.#listings.clients.get(id)?.epoch;
    if (role === 'peer' || until === this.configuration.epoch) return null;
    return `this client was removed in epoch ${(until ?? 0) + 1}; the current epoch is ${this.configuration.epoch}`;
  }

  /**
   * Whether the configuration of `epoch`, or of a later epoch, lists the node. A removed node may read only the entries
   * from before its removal (L1).
   */
  isListedSince(id: NodeId, epoch: Epoch): boolean {
    return (this.#listings.nodes.get(id)?.epoch ?? -1) >= epoch;
  }

  /**
   * L1: the keys of a node in the last configuration that lists it: its next key, if any, and its current key. Any
   * other key of the node was replaced or withdrawn, and may have been stolen.
   */
  latestKeysOf(id: NodeId): readonly PublicKey[] {
    const { nextKey = null, publicKey = null } = this.#listings.nodes.get(id)?.member ?? {};
    return [nextKey, publicKey].filter((key) => key !== null);
  }

  /** L1: whether the node may use this key for its links. */
  isLatestKey(id: NodeId, key: PublicKey): boolean {
    return this.latestKeysOf(id).some((each) => equalBytes(each, key));
  }

  /** R3, B2, V1: the signers whose keys of `epoch` the newest configuration does not list. These may be stolen. */
  replacedSince(epoch: Epoch, signers: readonly NodeId[]): readonly NodeId[] {
    return signers.filter((id) => {
      const former = memberOf(this.configurationOf(epoch), id);
      const current = memberOf(this.configuration, id);
      return (
        former === null || current === null || !equalBytes(former.publicKey, current.publicKey)
      );
    });
  }

  /** V1: the epoch in which a member got its current key; the newest epoch for any other node. */
  keySince(id: NodeId): Epoch {
    const { epoch } = this.configuration;
    const node = this.#listings.nodes.get(id);
    return node?.epoch === epoch ? node.keySince : epoch;
  }

  /** V4: how many keys the nodes have had. */
  get nodeKeyCount(): number {
    return this.#listings.nodeKeyCount;
  }

  /** W14: for each client name whose key was replaced, when the previous key and the current key were added. */
  get keyChanges(): ReadonlyMap<string, ClientKeyRotation> {
    return this.#listings.keyChanges;
  }

  /** The standby that replaced a voter; null if none did. */
  replacementOf(id: NodeId): NodeId | null {
    const last = this.#listings.nodes.get(id)?.votedIn ?? null;
    if (last === null || last === this.configuration.epoch) return null;
    const around = [last, (last + 1) as Epoch].map((epoch) => this.configurationOf(epoch));
    return findPromotedStandby(around, id);
  }

  /** The last known address. */
  addressOf(id: NodeId): string | null {
    return this.#listings.nodes.get(id)?.member.address ?? null;
  }

  /** L1: the keys with which a node or client may authenticate, the newest first. They include removed keys. */
  keysOf(role: PeerOrClient, id: string): readonly PublicKey[] {
    if (role === 'peer') return this.#listings.nodes.get(id)?.keys ?? [];
    const listing = this.#listings.clients.get(id);
    return listing === undefined ? [] : [listing.client.publicKey];
  }
}

/**
 * Each configuration repeats all clients, and a decoded client takes ten times its encoded size. So the configuration
 * in `entry` gets the objects of the one in `before` in place of equal ones. Call this before the next entry is decoded.
 */
export function shareClientRecords(before: Entry, { content }: Entry): void {
  if (content.kind !== 'configuration') return;
  const known = new Map(configurationOfEntry(before).clients.map((client) => [client.id, client]));
  const clients = content.configuration.clients as ClientRecord[];
  for (const [at, client] of clients.entries()) {
    const same = known.get(client.id);
    if (same !== client && same?.name === client.name && same.role === client.role)
      clients[at] = same;
  }
}
