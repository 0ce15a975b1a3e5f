/**
 * A simulated node's current and next key, as `NodeKeys` keeps them in a real data directory (G4). Former keys are kept
 * too, so that traitors can use them.
 */
import { equalBytes } from '../../../../src/base/bytes.ts';
import type { PublicKey } from '../../../../src/consensus/model/ids.ts';
import type { KeyPair } from '../../../../src/platform/native-crypto.ts';
import { fakeEd25519 } from '../../../lib/protocol/fake-ed25519.ts';
import { nthValidSecretKey } from '../valid-keys.ts';

/** Keys that are created during a run are derived from seeds starting here. Each node has its own range of seeds. */
const FIRST_KEY = 100_000;
const KEYS_PER_NODE = 10_000;

function pairOf(secretKey: Uint8Array): KeyPair {
  return { secretKey, publicKey: fakeEd25519.publicKey(secretKey) };
}

export class SimNodeKeys {
  /** The node's index, from 0. */
  readonly #node: number;
  #made = 0;
  #present: KeyPair;
  /** Created on first use, because most runs change no key, and finding a valid one takes a while. */
  #next: KeyPair | null = null;
  readonly #history: KeyPair[];

  /** `first` is the secret key that belongs to the node's entry in the genesis, or null for a node that joins later. */
  constructor(node: number, first: Uint8Array | null) {
    this.#node = node;
    this.#history = [];
    this.#present = first === null ? this.#make() : this.#keep(pairOf(first));
  }

  #make(): KeyPair {
    return this.#keep(
      pairOf(nthValidSecretKey(FIRST_KEY + KEYS_PER_NODE * this.#node, this.#made++)),
    );
  }

  #keep(pair: KeyPair): KeyPair {
    this.#history.push(pair);
    return pair;
  }

  get present(): KeyPair {
    return this.#present;
  }

  get next(): KeyPair {
    return (this.#next ??= this.#make());
  }

  get all(): readonly KeyPair[] {
    return [this.#present, this.next];
  }

  pairOf(publicKey: PublicKey | null | undefined): KeyPair | null {
    if (!publicKey) return null;
    if (equalBytes(this.#present.publicKey, publicKey)) return this.#present;
    return equalBytes(this.next.publicKey, publicKey) ? this.next : null;
  }

  /** G4: all administrators get the same next key. */
  request(): Promise<KeyPair> {
    return Promise.resolve(this.next);
  }

  /** Finds any key pair that this node ever had, as an attacker with its old disks could. */
  stolen(publicKey: PublicKey): KeyPair | null {
    return this.#history.find((pair) => equalBytes(pair.publicKey, publicKey)) ?? null;
  }

  /** G8: called with the key that the configuration lists. If that is the next key, it becomes the current one. */
  settle(listed: PublicKey): Promise<void> {
    if (this.pairOf(listed) !== this.next) return Promise.resolve();
    this.#present = this.next;
    this.#next = null;
    return Promise.resolve();
  }

  /** Creates new keys, for a new data directory. */
  renew(): void {
    this.#present = this.#make();
    this.#next = null;
  }
}
