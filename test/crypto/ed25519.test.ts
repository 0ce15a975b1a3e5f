/** L3: tests that all libraries follow one rule for signatures. */
import * as noble from '@noble/ed25519';
import { sha512 } from '@noble/hashes/sha2.js';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { concatBytes, toHex } from '../../src/base/bytes.ts';
import { portableDigest } from '../../src/crypto/digest.ts';
import {
  verifyCofactored,
  portableEd25519,
  withStrictEd25519Checks,
  type Ed25519,
  type NativeEd25519,
} from '../../src/crypto/ed25519.ts';
import { loadSodium, nativeDigest, nodeCryptoEd25519 } from '../../src/platform/native-crypto.ts';
import {
  hex,
  itemAt,
  testSecretKey,
  makeTestCluster,
  certificateOf,
  chainOf,
} from '../../scripts/lib/fixtures/crypto.ts';
import { ED25519_VECTORS } from './ed25519-vectors.ts';
import { signingBytes } from '../../src/consensus/model/signing.ts';

const sodium = loadSodium();
const natives: readonly NativeEd25519[] =
  sodium === null ? [nodeCryptoEd25519()] : [sodium, nodeCryptoEd25519()];
const backends: readonly (readonly [string, Ed25519])[] = [
  ['portable', portableEd25519],
  ...natives.map((native) => [native.name, withStrictEd25519Checks(native)] as const),
];
const L = 2n ** 252n + 27742317777372353535851937790883648493n;

function addToS(signature: Uint8Array, value: bigint): Uint8Array {
  let s = value;
  for (let i = 0; i < 32; i++) s += BigInt(itemAt([...signature], 32 + i)) << BigInt(8 * i);
  const result = Uint8Array.from(signature);
  for (let i = 0; i < 32; i++) result[32 + i] = Number((s >> BigInt(8 * i)) & 255n);
  return result;
}

function littleEndian(bytes: Uint8Array): bigint {
  return bytes.reduceRight((value, byte) => (value << 8n) | BigInt(byte), 0n);
}

it('L3: libsodium is installed here, so that the tests include it', () => {
  const advice = 'The optional package sodium-native is missing, or does not support this platform';
  expect(
    natives.map(({ name }) => name),
    advice,
  ).toEqual(['libsodium', 'node:crypto']);
});

describe.each(backends)('L3: %s', (_, ed25519) => {
  it.each(ED25519_VECTORS.map((vector, number) => ({ number, ...vector })))(
    'decides edge case $number of "Taming the many EdDSAs": $valid',
    ({ message, publicKey, signature, valid }) => {
      expect(ed25519.verify(hex(signature), hex(message), hex(publicKey))).toBe(valid);
    },
  );

  it('agrees with the test vectors of RFC 8032, 7.1', () => {
    const secretKey = hex('4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb');
    const publicKey = ed25519.publicKey(secretKey);
    const signature = ed25519.sign(Uint8Array.of(0x72), secretKey);
    expect(toHex(publicKey)).toBe(
      '3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c',
    );
    expect(toHex(signature)).toBe(
      '92a009a9f0d4cab8720e820b5f642540a2b27b5416503f8fb3762223ebdb69da' +
        '085ac1e43e15996e458f3613d0f11d8c387b2eaeb4302aeeb00d291612bb0c00',
    );
    expect(ed25519.verify(signature, Uint8Array.of(0x72), publicKey)).toBe(true);
  });

  it('signs and verifies like noble, and notices every changed bit', async () => {
    await fc.assert(
      fc.property(
        fc.uint8Array({ minLength: 32, maxLength: 32 }),
        fc.uint8Array({ maxLength: 300 }),
        fc.nat(64 * 8 - 1),
        (secretKey, message, bit) => {
          const publicKey = ed25519.publicKey(secretKey);
          const signature = ed25519.sign(message, secretKey);
          expect(publicKey).toEqual(noble.getPublicKey(secretKey));
          expect(signature).toEqual(noble.sign(message, secretKey));
          expect(ed25519.verify(signature, message, publicKey)).toBe(true);
          const changed = Uint8Array.from(signature);
          changed[bit >> 3] = itemAt([...signature], bit >> 3) ^ (1 << (bit & 7));
          expect(ed25519.verify(changed, message, publicKey)).toBe(false);
          expect(ed25519.verify(signature, concatBytes(message, Uint8Array.of(0)), publicKey)).toBe(
            false,
          );
        },
      ),
      { numRuns: 12 },
    );
  });

  it('demands S < L', () => {
    const secretKey = testSecretKey(1);
    const message = Uint8Array.of(1, 2, 3);
    const signature = ed25519.sign(message, secretKey);
    const publicKey = ed25519.publicKey(secretKey);
    expect(ed25519.verify(addToS(signature, L), message, publicKey)).toBe(false);
    expect(ed25519.verify(addToS(signature, 0n), message, publicKey)).toBe(true);
  });

  it('refuses wrong lengths and invalid points without an exception', () => {
    const message = Uint8Array.of(1);
    const signature = ed25519.sign(message, testSecretKey(1));
    const publicKey = ed25519.publicKey(testSecretKey(1));
    const noPoint = hex(`02${'00'.repeat(31)}`);
    for (const [s, p] of [
      [signature.subarray(1), publicKey],
      [new Uint8Array(65), publicKey],
      [new Uint8Array(0), publicKey],
      [signature, publicKey.subarray(1)],
      [signature, new Uint8Array(33)],
      [signature, noPoint],
      [concatBytes(noPoint, signature.subarray(32)), publicKey],
    ] as const)
      expect(ed25519.verify(s, message, p)).toBe(false);
  });
});

describe('L3: all libraries agree', () => {
  const { BASE, ZERO } = noble.Point;
  const order8 = noble.Point.fromHex(
    'c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac03fa',
  );
  const small = Array.from({ length: 8 }, (_, i) => order8.multiply(BigInt(i), false));
  const secretKey = testSecretKey(0);
  const { scalar, point } = noble.utils.getExtendedPublicKey(secretKey);

  /** A signature that satisfies the cofactored equation: R = [r]B and the key have points of small order added. */
  function signWith(message: Uint8Array, r: bigint, toR: noble.Point, toKey: noble.Point) {
    const R = (r === 0n ? ZERO : BASE.multiply(r)).add(toR).toBytes();
    const publicKey = point.add(toKey).toBytes();
    const k = littleEndian(sha512(concatBytes(R, publicKey, message))) % L;
    const signature = addToS(concatBytes(R, new Uint8Array(32)), (r + k * scalar) % L);
    return { signature, message, publicKey };
  }

  const verdicts = ({ signature, message, publicKey }: ReturnType<typeof signWith>): boolean[] =>
    backends.map(([, ed25519]) => ed25519.verify(signature, message, publicKey));
  const all = (verdict: boolean): boolean[] => backends.map(() => verdict);

  it('on every point of small order added to R: only the identity passes', () => {
    for (const [i, toR] of small.entries()) {
      const signed = signWith(Uint8Array.of(i), 5n, toR, ZERO);
      expect(verdicts(signed)).toEqual(all(i === 0));
      expect(verifyCofactored(signed.signature, signed.message, signed.publicKey)).toBe(true);
      // Here R itself is of small order.
      expect(verdicts(signWith(Uint8Array.of(i), 0n, toR, ZERO))).toEqual(all(false));
    }
  });

  it('L2: a relayed signature that needs the cofactored equation evicts no other one from the cache', () => {
    const cluster = makeTestCluster(4, { ed25519: portableEd25519 });
    const { signatures } = cluster.verifier;
    const signed = itemAt(certificateOf(cluster, 'commit', chainOf(cluster, 1)).responses, 0);
    const bytes = signingBytes(cluster.context.clusterId, signed.signer, signed.statement);
    const checksOf = (r: bigint): number => {
      const before = signatures.checked;
      const { signature } = signWith(bytes, r, order8, ZERO);
      expect(signatures.relayed({ ...signed, signature })).toBeNull();
      return signatures.checked - before;
    };
    expect([5n, 6n, 5n].map(checksOf)).toEqual([41, 41, 0]);
  });

  it('on keys that no configuration may have', () => {
    let accepted = 0;
    for (let i = 0; i < 32; i++) {
      const [toR, toKey] = [itemAt(small, i % 8), itemAt(small, 1 + (i % 7))];
      const [first, ...others] = verdicts(signWith(Uint8Array.of(i), BigInt(i % 4), toR, toKey));
      expect(others).toEqual(others.map(() => first));
      if (first === true) accepted++;
    }
    expect(accepted).toBeGreaterThan(0);
  });

  it.each(ED25519_VECTORS.map((vector, number) => ({ number, ...vector })))(
    'the cofactored equation on canonical encodings says $withCofactor of edge case $number',
    ({ message, publicKey, signature, withCofactor }) => {
      expect(verifyCofactored(hex(signature), hex(message), hex(publicKey))).toBe(withCofactor);
    },
  );
});

it('the native digest is SHA-256, like the portable one', async () => {
  expect(nativeDigest(new Uint8Array(0))).toBe(
    'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855',
  );
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 5_000 }), (bytes) => {
      expect(nativeDigest(bytes)).toBe(portableDigest(bytes));
    }),
  );
});
