/**
 * Seals (encrypts) the values of some keys before they leave this process, and opens (decrypts) them when they come
 * back. So the nodes store and replicate values that they cannot read. Runs in browsers, too.
 */
import { compareBytes, fromUtf8, startsWith, toHex, utf8 } from '../../base/bytes.ts';
import {
  formatSealed,
  isSealed,
  SEAL_NONCE_BYTES,
  parseSealed,
  type SealedValue,
} from '../../base/sealed-value.ts';
import { sanitize } from '../../base/text.ts';
import { decryptValue, encryptValue } from '../../crypto/value-encryption.ts';
import {
  sortSealingKeys,
  sealingKeyAtTime,
  type SealingKey,
  type SealingKeyFile,
} from '../../wire/sealing-file.ts';
import {
  MISSING_SEALING_KEY_ADVICE,
  describeMissingSealingKey,
  MissingSealingKeyError,
  SealError,
} from './seal-error.ts';

export interface SealerDeps {
  readonly randomBytes: (count: number) => Uint8Array;
  readonly wallMs: () => number;
}

/** The sealing keys from one key file. `fault` says why the file cannot be used, if so. */
export interface SealingKeyFileState extends SealingKeyFile {
  readonly fault?: string | undefined;
}

interface PrefixKeys {
  readonly prefix: Uint8Array;
  /** The sealing keys of this prefix, oldest first. */
  readonly keys: readonly SealingKey[];
  readonly fault: string | undefined;
}

/** Groups the sealing keys by prefix. The longest prefix comes first, because it takes precedence. */
function groupByPrefix(files: readonly SealingKeyFileState[]): readonly PrefixKeys[] {
  const prefixes = [...new Set(files.map(({ prefix }) => prefix))];
  return prefixes
    .map((prefix) => {
      const own = files.filter((file) => file.prefix === prefix);
      const { fault } = own.find((file) => file.fault !== undefined) ?? {};
      return { prefix: utf8(prefix), keys: sortSealingKeys(own), fault };
    })
    .toSorted((a, b) => b.prefix.length - a.prefix.length);
}

function nameOf(key: Uint8Array): string {
  return sanitize(fromUtf8(key) ?? `0x${toHex(key)}`);
}

/** The parts of an exported value, if it is sealed. Text is plain, because 72 random bytes are practically never UTF-8. */
function parseExported(value: Uint8Array): SealedValue | null {
  return isSealed(value) && fromUtf8(value) === null ? parseSealed(value) : null;
}

/** The 24 random bytes of a nonce practically never have fewer different values. */
const NONCE_VARIETY_MIN = 14;

export class Sealer {
  readonly #files: () => readonly SealingKeyFileState[];
  readonly #deps: SealerDeps;
  #known: readonly SealingKeyFileState[] = [];
  #rings: readonly PrefixKeys[] = [];
  /** The results of `open` that look sealed themselves. */
  readonly #lookalikes = new WeakSet<Uint8Array>();
  #isForImport = false;

  /** `files` returns the current sealing keys. It must return the same array until they change. */
  constructor(files: () => readonly SealingKeyFileState[], deps: SealerDeps) {
    this.#files = files;
    this.#deps = deps;
  }

  /** A sealer for the values of an export, which are still sealed if it was made without their sealing key. */
  forImport(): Sealer {
    const sealer = new Sealer(this.#files, this.#deps);
    sealer.#isForImport = true;
    return sealer;
  }

  /** What an export must contain for a value that was read. A plain value that an import would take for sealed is sealed. */
  toExported(key: Uint8Array, value: Uint8Array): Uint8Array {
    return this.onlyLooksSealed(value) && parseExported(value) !== null
      ? this.seal(key, value)
      : value;
  }

  /** Whether `open` has decrypted this value, although it has the form of a sealed one. */
  onlyLooksSealed(value: Uint8Array): boolean {
    return this.#lookalikes.has(value);
  }

  #currentRings(): readonly PrefixKeys[] {
    const files = this.#files();
    if (files === this.#known) return this.#rings;
    this.#known = files;
    this.#rings = groupByPrefix(files);
    return this.#rings;
  }

  #ringOf(key: Uint8Array): PrefixKeys | undefined {
    return this.#currentRings().find(({ prefix }) => startsWith(key, prefix));
  }

  /**
   * Q4: the sealing keys that may open a value of `key`. The keys of all its prefixes qualify, because the value may be
   * older than the sealing key of the longest prefix. Keys of unrelated prefixes do not, because their holders could
   * then forge values.
   */
  #openingKeys(key: Uint8Array): readonly SealingKey[] {
    return this.#currentRings().flatMap(({ prefix, keys }) =>
      startsWith(key, prefix) ? keys : [],
    );
  }

  /** Whether there is a sealing key now. Without one, all values stay as they are. */
  get hasKeys(): boolean {
    return this.#currentRings().length > 0;
  }

  /** Whether the values of this key are sealed here. */
  covers(key: Uint8Array): boolean {
    return this.#ringOf(key) !== undefined;
  }

  /** Whether any key from `start` up to `end` is sealed here. A null `end` means no upper bound. */
  coversAny(start: Uint8Array, end: Uint8Array | null): boolean {
    return this.#currentRings().some(
      ({ prefix }) =>
        startsWith(start, prefix) ||
        (compareBytes(prefix, start) >= 0 && (end === null || compareBytes(prefix, end) < 0)),
    );
  }

  /** An object whose identity changes whenever the key files do. */
  get version(): object {
    return this.#currentRings();
  }

  /** Why a key file for `key` cannot be used; undefined if all can. */
  faultFor(key: Uint8Array): string | undefined {
    return this.#currentRings().find(({ prefix, fault }) => fault && startsWith(key, prefix))
      ?.fault;
  }

  /**
   * Q4: encrypts a value. Returns it unchanged only if no sealing key covers `key`.
   * @throws SealError if a key file for `key` cannot be used, if the value is ciphertext, or if an imported value was
   * sealed for another key
   */
  seal(key: Uint8Array, value: Uint8Array): Uint8Array {
    const fault = this.faultFor(key);
    if (fault !== undefined) throw new SealError(`${nameOf(key)} cannot be sealed: ${fault}`);
    const sealing = this.keyFor(key);
    if (sealing === undefined) return value;
    if (!this.#isForImport) this.#refuseCiphertext(key, value);
    const keyId = this.#isForImport ? parseExported(value)?.keyId : undefined;
    if (keyId !== undefined && this.#ringWith(keyId) === undefined) return value;
    // An imported value is sealed again, because it may have the key of a shorter prefix, which more parties hold.
    const plain = keyId === undefined ? value : this.open(key, value);
    const nonce = this.#deps.randomBytes(SEAL_NONCE_BYTES);
    const box = encryptValue(plain, { secret: sealing.secret, nonce, name: key });
    return formatSealed({ keyId: sealing.id, nonce, box });
  }

  /**
   * Q4: scans and watches return the ciphertext of a value that they cannot open. If that were sealed again, readers would
   * get it as the value. It may have passed through other processes, so only its form shows it.
   */
  #refuseCiphertext(key: Uint8Array, value: Uint8Array): void {
    const sealed = this.onlyLooksSealed(value) ? null : parseExported(value);
    if (sealed === null || new Set(sealed.nonce).size < NONCE_VARIETY_MIN) return;
    const { keyId } = sealed;
    const why =
      this.#ringWith(keyId) === undefined
        ? describeMissingSealingKey(keyId)
        : `sealed with the sealing key ${keyId}`;
    throw new SealError(
      `the value for ${nameOf(key)} is already ${why}. Read the value again with that key, and put the opened value`,
    );
  }

  #ringWith(keyId: string): PrefixKeys | undefined {
    return this.#currentRings().find(({ keys }) => keys.some(({ id }) => id === keyId));
  }

  /**
   * Q4: throws if `value`, as `seal` returned it, uses the sealing key of a shorter prefix than the configuration
   * requires for `key`. `required` lists the configuration's sealed prefixes, each of which must use its own sealing
   * key.
   * @throws SealError
   */
  checkOwnKey(key: Uint8Array, value: Uint8Array, required: readonly string[]): void {
    const sealed = required.length === 0 ? null : parseSealed(value);
    const ring = sealed === null ? undefined : this.#ringWith(sealed.keyId);
    if (ring === undefined) return;
    const inner = required.find((each) => {
      const prefix = utf8(each);
      return prefix.length > ring.prefix.length && startsWith(key, prefix);
    });
    if (inner === undefined) return;
    throw new SealError(
      `${nameOf(key)} needs the sealing key for ${sanitize(inner)}, which is missing here: ${MISSING_SEALING_KEY_ADVICE}`,
    );
  }

  /** The sealing key with which new values of `key` are sealed. */
  keyFor(key: Uint8Array): SealingKey | undefined {
    return sealingKeyAtTime(this.#ringOf(key)?.keys ?? [], this.#deps.wallMs());
  }

  /**
   * Returns the value unchanged if it is not sealed, or if no sealing key covers `key`.
   *
   * @throws SealError
   */
  open(key: Uint8Array, value: Uint8Array): Uint8Array {
    // A plain value needs no look at the key files.
    const sealed = parseSealed(value);
    if (sealed === null || !this.covers(key)) return value;
    const { keyId, nonce, box } = sealed;
    const known = this.#openingKeys(key).filter(({ id }) => id === keyId);
    for (const { secret } of known) {
      const opened = decryptValue(box, { secret, nonce, name: key });
      if (opened === null) continue;
      if (isSealed(opened)) this.#lookalikes.add(opened);
      return opened;
    }
    throw this.whyUnopened(key, keyId);
  }

  /** Explains why a value of `key` that names the sealing key `keyId` has stayed sealed. */
  whyUnopened(key: Uint8Array, keyId: string): SealError {
    const name = nameOf(key);
    if (this.#openingKeys(key).some(({ id }) => id === keyId))
      return new SealError(
        `the value of ${name} was tampered with, or written for another key: the sealing key ${keyId} cannot decrypt it`,
      );
    const foreign = this.#ringWith(keyId);
    if (foreign !== undefined)
      return new SealError(
        `the value of ${name} is forged or misplaced: its sealing key ${keyId} belongs to the prefix ${sanitize(fromUtf8(foreign.prefix) ?? '')}`,
      );
    const fault = this.faultFor(key);
    const why =
      fault === undefined
        ? describeMissingSealingKey(keyId)
        : `sealed with the sealing key ${keyId}: ${fault}`;
    return new MissingSealingKeyError(`the value of ${name} is ${why}`);
  }
}
