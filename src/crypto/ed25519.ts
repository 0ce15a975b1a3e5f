/**
 * Ed25519 (RFC 8032) under one rule for all nodes (L3): S < L, R and the key are canonical encodings of points that are
 * not of small order, and the encoding of [S]B - [k]A equals the bytes of R.
 *
 * libsodium, OpenSSL and `@noble/ed25519` all compute this. They differ only on points of small order and on encodings
 * that are not canonical. `isWellFormed` refuses both before any library is called.
 */
import * as noble from '@noble/ed25519';
import { sha512 } from '@noble/hashes/sha2.js';
import { assert } from '../base/assert.ts';
import { concatBytes, equalBytes } from '../base/bytes.ts';
import type { PublicKey, Signature } from '../consensus/model/ids.ts';
import { SIGNATURE_BYTES } from '../consensus/model/layout.ts';
import { hasSmallOrder, isCanonicalPoint } from './key.ts';

// The synchronous functions of `@noble/ed25519` need this global hook. Other modules may set it too, but always to the
// same function.
noble.hashes.sha512 = sha512;

const PUBLIC_KEY_BYTES = 32;
const SECRET_KEY_BYTES = 32;

export interface Ed25519 {
  /** Whether the signature is valid under L3's rule. It returns false for wrong lengths, and never throws. */
  verify(signature: Signature, message: Uint8Array, publicKey: PublicKey): boolean;
  /**
   * `secretKey32` is RFC 8032's 32-byte seed. The caller must not modify the array afterwards, because native key
   * objects are cached for it.
   */
  sign(message: Uint8Array, secretKey32: Uint8Array): Signature;
  publicKey(secretKey32: Uint8Array): PublicKey;
}

export interface NativeEd25519 extends Ed25519 {
  readonly name: string;
}

function isCanonical(signature: Signature, publicKey: PublicKey): boolean {
  return (
    signature.length === SIGNATURE_BYTES &&
    publicKey.length === PUBLIC_KEY_BYTES &&
    isCanonicalPoint(signature.subarray(0, 32)) &&
    isCanonicalPoint(publicKey)
  );
}

function isWellFormed(signature: Signature, publicKey: PublicKey): boolean {
  return (
    isCanonical(signature, publicKey) && !hasSmallOrder(signature) && !hasSmallOrder(publicKey)
  );
}

/**
 * Checks that [S]B - [k]A encodes to R. `@noble/ed25519` throws for S ≥ L and for bytes that encode no point; both
 * count as invalid.
 */
function verifyEquation(signature: Signature, message: Uint8Array, publicKey: PublicKey): boolean {
  const { BASE } = noble.Point;
  const r = signature.subarray(0, 32);
  const k = littleEndian(sha512(concatBytes(r, publicKey, message))) % noble.Point.CURVE().n;
  try {
    const kA = noble.Point.fromBytes(publicKey).multiply(k, false);
    const sB = BASE.multiply(littleEndian(signature.subarray(32)), false);
    return equalBytes(sB.subtract(kA).toBytes(), r);
  } catch {
    return false;
  }
}

function littleEndian(bytes: Uint8Array): bigint {
  return bytes.reduceRight((value, byte) => (value << 8n) | BigInt(byte), 0n);
}

/**
 * Verifies with the cofactored equation [8][S]B = [8]R + [8][k]A (ZIP-215), on canonical encodings. This is more
 * lenient than L3's usual rule: it also accepts a signature whose R has a small-order point added. So it is used only
 * for signatures that another node relays (L3). It takes about 2 ms.
 */
export function verifyCofactored(
  signature: Signature,
  message: Uint8Array,
  publicKey: PublicKey,
): boolean {
  return (
    isCanonical(signature, publicKey) &&
    noble.verify(signature, message, publicKey, { zip215: true })
  );
}

function checkSecretKey(secretKey32: Uint8Array): void {
  assert(secretKey32.length === SECRET_KEY_BYTES, 'a secret key has 32 bytes');
}

/** Ed25519 in pure JavaScript, for browsers. It verifies by the same rule as the nodes (L3). */
export const portableEd25519: Ed25519 = withStrictEd25519Checks({
  verify: verifyEquation,
  sign: (message, secretKey32) => noble.sign(message, secretKey32),
  publicKey: (secretKey32) => noble.getPublicKey(secretKey32),
});

/** Wraps a library so that it follows L3's rule: the encodings on which libraries disagree are rejected first. */
export function withStrictEd25519Checks(library: Ed25519): Ed25519 {
  return {
    verify: (signature, message, publicKey) =>
      isWellFormed(signature, publicKey) && library.verify(signature, message, publicKey),
    sign(message, secretKey32) {
      checkSecretKey(secretKey32);
      return library.sign(message, secretKey32);
    },
    publicKey(secretKey32) {
      checkSecretKey(secretKey32);
      return library.publicKey(secretKey32);
    },
  };
}
