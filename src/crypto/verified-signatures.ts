/** Caches verified signatures, so that certificates made of them need no new checks (M6). */
import { assert } from '../base/assert.ts';
import { equalBytes } from '../base/bytes.ts';
import type { PublicKey, Signature } from '../consensus/model/ids.ts';

/** A signature counts only for the key that verified it, because a node has different keys in different epochs (G10). */
interface Remembered {
  readonly signature: Signature;
  readonly key: PublicKey;
}

/**
 * Holds at most `max` statements by digest, each with its last valid signature. Two generations approximate an LRU
 * cache. A hit in the old generation moves the statement to the young one. When the young generation is full, the old
 * one is dropped.
 */
export class VerifiedSignatures {
  readonly #generationMax: number;
  #young = new Map<string, Remembered>();
  #old = new Map<string, Remembered>();

  constructor(max: number) {
    assert(max >= 2, 'a cache of two generations needs two slots');
    this.#generationMax = Math.floor(max / 2);
  }

  has(statement: string, signature: Signature, key: PublicKey): boolean {
    const young = this.#young.get(statement);
    const known = young ?? this.#old.get(statement);
    if (known === undefined) return false;
    if (!equalBytes(known.signature, signature) || !equalBytes(known.key, key)) return false;
    if (young === undefined) this.add(statement, signature, key);
    return true;
  }

  add(statement: string, signature: Signature, key: PublicKey): void {
    if (this.#young.size >= this.#generationMax) {
      this.#old = this.#young;
      this.#young = new Map();
    }
    this.#young.set(statement, { signature, key });
  }
}
