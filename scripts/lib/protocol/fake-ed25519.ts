import type { Ed25519 } from '../../../src/crypto/ed25519.ts';

/** Two 32-bit multiplicative hashes over all parts. They detect any change, but are no protection against forgery. */
function mix(seed: number, ...parts: readonly Uint8Array[]): readonly [number, number] {
  let a = 0xdeadbeef ^ seed;
  let b = 0x41c6ce57 ^ seed;
  for (const part of parts) {
    for (const byte of part) {
      a = Math.imul(a ^ byte, 2654435761);
      b = Math.imul(b ^ byte, 1597334677);
    }
    a = Math.imul(a ^ (a >>> 16), 2246822507) ^ part.length;
    b = Math.imul(b ^ (b >>> 13), 3266489909) ^ part.length;
  }
  return [a >>> 0, b >>> 0];
}

/**
 * A fast deterministic replacement for Ed25519 with the same sizes (32, 32 and 64 bytes). It detects every accidental
 * change. The simulator's traitors must not forge signatures.
 */
export const fakeEd25519: Ed25519 = {
  verify(signature, message, publicKey) {
    if (signature.length !== 64) return false;
    const [a, b] = mix(1, publicKey, message);
    const view = new DataView(signature.buffer, signature.byteOffset, 64);
    for (let i = 0; i < 8; i++)
      if (view.getUint32(8 * i) !== a || view.getUint32(8 * i + 4) !== b) return false;
    return true;
  },
  sign(message, secretKey32) {
    const [a, b] = mix(1, fakeEd25519.publicKey(secretKey32), message);
    const signature = new Uint8Array(64);
    const view = new DataView(signature.buffer);
    for (let i = 0; i < 8; i++) {
      view.setUint32(8 * i, a);
      view.setUint32(8 * i + 4, b);
    }
    return signature;
  },
  publicKey(secretKey32) {
    return secretKey32.map((byte) => byte ^ 0xa5);
  },
};

/** Derives a secret key from `seed`. Anybody can guess it, so it is only for tests. */
export function testSecretKey(seed: number): Uint8Array {
  const key = new Uint8Array(32).fill(7);
  new DataView(key.buffer).setUint32(0, seed);
  return key;
}
