/**
 * Seals the values of some keys before they leave this process, and opens them when they come back. The members of the
 * cluster store, order and prove bytes that they cannot read. Runs in browsers, too.
 */
import { compareBytes, fromUtf8, startsWith, toHex, utf8 } from '../../base/bytes.ts';
import { formatSealed, NONCE_BYTES, parseSealed } from '../../base/sealed-value.ts';
import { shown } from '../../base/text.ts';
import { decrypt, encrypt } from '../../crypto/box.ts';
import { sealingKeyAt, type SealingKey, type SealingKeys } from '../../wire/sealing-file.ts';
import { missingKey, SealError } from './seal-error.ts';

export interface SealerDeps {
  readonly randomBytes: (count: number) => Uint8Array;
  readonly wallMs: () => number;
}

interface Ring {
  readonly prefix: Uint8Array;
  readonly keys: readonly SealingKey[];
}

/** A prefix may have several files, for example after copies under other names. Each key counts once. */
function keysFor(wanted: string, files: readonly SealingKeys[]): readonly SealingKey[] {
  const all = files.flatMap(({ prefix, keys }) => (prefix === wanted ? keys : []));
  return all.filter(({ id }, at) => all.findIndex((other) => other.id === id) === at);
}

/** The keys by prefix; the longest prefix first, because it decides. */
function ringsOf(files: readonly SealingKeys[]): readonly Ring[] {
  const prefixes = [...new Set(files.map(({ prefix }) => prefix))];
  return prefixes
    .map((each) => ({
      prefix: utf8(each),
      keys: keysFor(each, files),
    }))
    .toSorted((a, b) => b.prefix.length - a.prefix.length);
}

export class Sealer {
  readonly #files: () => readonly SealingKeys[];
  readonly #deps: SealerDeps;
  #known: readonly SealingKeys[] = [];
  #rings: readonly Ring[] = [];

  /** `files`: the present sealing keys; the same list until something has changed. */
  constructor(files: () => readonly SealingKeys[], deps: SealerDeps) {
    this.#files = files;
    this.#deps = deps;
  }

  #present(): readonly Ring[] {
    const files = this.#files();
    if (files === this.#known) return this.#rings;
    this.#known = files;
    this.#rings = ringsOf(files);
    return this.#rings;
  }

  #ringOf(key: Uint8Array): Ring | undefined {
    return this.#present().find(({ prefix }) => startsWith(key, prefix));
  }

  /**
   * Q4: the keys of all prefixes of `key`, because a value may be older than the key for the longest one. The key of any
   * other prefix opens nothing here, or its holders could forge values.
   */
  #openingKeys(key: Uint8Array): readonly SealingKey[] {
    return this.#present().flatMap(({ prefix, keys }) => (startsWith(key, prefix) ? keys : []));
  }

  /** Whether there is a sealing key now. Without one, all values stay as they are. */
  get hasKeys(): boolean {
    return this.#present().length > 0;
  }

  /** Whether the values of this key are sealed here. */
  covers(key: Uint8Array): boolean {
    return this.#ringOf(key) !== undefined;
  }

  /** Whether this covers any key from `start` up to `end`; null: without an end. */
  coversAny(start: Uint8Array, end: Uint8Array | null): boolean {
    return this.#present().some(
      ({ prefix }) =>
        startsWith(start, prefix) ||
        (compareBytes(prefix, start) >= 0 && (end === null || compareBytes(prefix, end) < 0)),
    );
  }

  /** Returns the value unchanged if this does not cover its key. */
  seal(key: Uint8Array, value: Uint8Array): Uint8Array {
    const sealing = this.keyFor(key);
    if (sealing === undefined) return value;
    const nonce = this.#deps.randomBytes(NONCE_BYTES);
    const box = encrypt(value, { secret: sealing.secret, nonce, name: key });
    return formatSealed({ keyId: sealing.id, nonce, box });
  }

  /** The key that now seals values of `key`. */
  keyFor(key: Uint8Array): SealingKey | undefined {
    return sealingKeyAt(this.#ringOf(key)?.keys ?? [], this.#deps.wallMs());
  }

  /**
   * Returns the value unchanged if it is not sealed, or if this does not cover its key.
   *
   * @throws SealError
   */
  open(key: Uint8Array, value: Uint8Array): Uint8Array {
    const ring = this.#ringOf(key);
    const sealed = ring === undefined ? null : parseSealed(value);
    if (sealed === null) return value;
    const { keyId, nonce, box } = sealed;
    const known = this.#openingKeys(key).filter(({ id }) => id === keyId);
    for (const { secret } of known) {
      const opened = decrypt(box, { secret, nonce, name: key });
      if (opened !== null) return opened;
    }
    const name = shown(fromUtf8(key) ?? `0x${toHex(key)}`);
    const foreign = this.#present().find(({ keys }) => keys.some(({ id }) => id === keyId));
    if (known.length === 0 && foreign !== undefined)
      throw new SealError(
        `the value of ${name} is forged or misplaced: its sealing key ${keyId} belongs to the prefix ${shown(fromUtf8(foreign.prefix) ?? '')}`,
      );
    if (known.length === 0) throw new SealError(`the value of ${name} is ${missingKey(keyId)}`);
    throw new SealError(
      `the value of ${name} was changed, or written for another key: the sealing key ${keyId} does not open it`,
    );
  }
}
