/**
 * Finds secret keys whose fake public keys are valid curve points, because nodes check the keys in a configuration
 * change (G4). Only one key in sixteen is valid, so the results are cached.
 */
import { publicKeyProblem } from '../../../src/crypto/key.ts';
import { fakeEd25519, testSecretKey } from '../../lib/protocol/fake-ed25519.ts';

const found = new Map<number, Uint8Array[]>();

/** Returns the valid key with the zero-based index `number`, searching from `firstSeed`. */
export function nthValidSecretKey(firstSeed: number, number: number): Uint8Array {
  const keys = found.get(firstSeed) ?? [];
  found.set(firstSeed, keys);
  let seed = keys.length === 0 ? firstSeed : seedOf(keys.at(-1) as Uint8Array) + 1;
  for (; keys.length <= number; seed++) {
    const key = testSecretKey(seed);
    if (publicKeyProblem(fakeEd25519.publicKey(key)) === null) keys.push(key);
  }
  return keys[number] as Uint8Array;
}

function seedOf(key: Uint8Array): number {
  return new DataView(key.buffer).getUint32(0);
}
