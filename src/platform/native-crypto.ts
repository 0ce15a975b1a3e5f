/**
 * Native Ed25519 and SHA-256.
 *
 * Measured (Node 20, one core): verify 51 µs with libsodium, 109 µs with node:crypto; SHA-256 to hexadecimal of
 * 64 / 1024 / 16384 bytes: `crypto.hash` 0.6 / 1.0 / 9.4 µs, `createHash` 1.9 / 1.2 / 10.5, libsodium 1.1 / 5.2 / 54.
 */
import { createPrivateKey, createPublicKey, hash, randomBytes, sign, verify } from 'node:crypto';
import { createRequire } from 'node:module';
import type { HashFunction, Hash, PublicKey } from '../consensus/model/ids.ts';
import { withStrictEd25519Checks, type Ed25519, type NativeEd25519 } from '../crypto/ed25519.ts';

/** SHA-256, as 64 lower-case hexadecimal digits. */
export const nativeDigest: HashFunction = (bytes) => hash('sha256', bytes, 'hex') as Hash;

/**
 * Random bytes for keys and nonces. They are copied into a Uint8Array, because a Buffer may be a view of a shared pool.
 */
export function secureRandomBytes(count: number): Uint8Array {
  return new Uint8Array(randomBytes(count));
}

/** The functions of sodium-native that are used here. That package has no type declarations. */
interface Sodium {
  crypto_sign_verify_detached(
    signature: Uint8Array,
    message: Uint8Array,
    publicKey: Uint8Array,
  ): boolean;
  crypto_sign_detached(signature: Uint8Array, message: Uint8Array, secretKey64: Uint8Array): void;
  crypto_sign_seed_keypair(
    publicKey: Uint8Array,
    secretKey64: Uint8Array,
    secretKey32: Uint8Array,
  ): void;
}

/** libsodium, or null if its optional package is not installed or has no build for this platform. */
export function loadSodium(
  load: () => unknown = () => createRequire(import.meta.url)('sodium-native'),
): NativeEd25519 | null {
  try {
    const sodium = load() as Sodium;
    // Webpack throws only at the first failed load of a module, and then returns its empty exports.
    return 'crypto_sign_detached' in sodium ? sodiumEd25519(sodium) : null;
  } catch {
    // This is not an error: node:crypto is the fallback, and `NativeEd25519.name` reports which library is used.
    return null;
  }
}

/**
 * Caches the result of `make` for each key, because `make` costs as much as verifying a signature. Keys are compared by
 * object identity, which works because a configuration reuses its key arrays.
 */
function memoizeByKey<T>(make: (key: Uint8Array) => T): (key: Uint8Array) => T {
  const known = new WeakMap<Uint8Array, T>();
  return (key) => {
    const made = known.get(key) ?? make(key);
    known.set(key, made);
    return made;
  };
}

function sodiumEd25519(sodium: Sodium): NativeEd25519 {
  // libsodium signs with the seed and the public key together.
  const expand = memoizeByKey((seed) => {
    const secretKey64 = new Uint8Array(64);
    sodium.crypto_sign_seed_keypair(new Uint8Array(32), secretKey64, seed);
    return secretKey64;
  });
  return {
    name: 'libsodium',
    verify: (signature, message, publicKey) =>
      sodium.crypto_sign_verify_detached(signature, message, publicKey),
    sign(message, secretKey32) {
      const signature = new Uint8Array(64);
      sodium.crypto_sign_detached(signature, message, expand(secretKey32));
      return signature;
    },
    publicKey: (secretKey32) => expand(secretKey32).slice(32),
  };
}

/** RFC 8410: the bytes before the key in its DER form. */
const SPKI_PREFIX = Buffer.from('302a300506032b6570032100', 'hex');
const PKCS8_PREFIX = Buffer.from('302e020100300506032b657004220420', 'hex');

/** OpenSSL through node:crypto, which is always available. */
export function nodeCryptoEd25519(): NativeEd25519 {
  const publicObject = memoizeByKey((key) =>
    createPublicKey({ key: Buffer.concat([SPKI_PREFIX, key]), format: 'der', type: 'spki' }),
  );
  const privateObject = memoizeByKey((seed) =>
    createPrivateKey({ key: Buffer.concat([PKCS8_PREFIX, seed]), format: 'der', type: 'pkcs8' }),
  );
  return {
    name: 'node:crypto',
    verify: (signature, message, publicKey) =>
      verify(null, message, publicObject(publicKey), signature),
    sign: (message, secretKey32) => new Uint8Array(sign(null, message, privateObject(secretKey32))),
    publicKey(secretKey32) {
      const der = createPublicKey(privateObject(secretKey32)).export({
        format: 'der',
        type: 'spki',
      });
      return new Uint8Array(der.subarray(-32));
    },
  };
}

/** Ed25519 from the fastest native library that is available, with the encoding checks of L3. */
export function bestNativeEd25519(): Ed25519 {
  return withStrictEd25519Checks(loadSodium() ?? nodeCryptoEd25519());
}

/** Explains why this process is slower than it could be; null if it has libsodium. */
export function describeMissingSodium(): string | null {
  return loadSodium() === null
    ? 'runs without libsodium, so signatures take about twice as long'
    : null;
}

export interface KeyPair {
  /** 32 bytes (RFC 8032). */
  readonly secretKey: Uint8Array;
  readonly publicKey: PublicKey;
}

export function deriveKeyPair(secretKey: Uint8Array): KeyPair {
  return { secretKey, publicKey: bestNativeEd25519().publicKey(secretKey) };
}
