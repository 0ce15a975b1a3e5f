/** G4: tests which keys may enter a configuration. */
import { Point } from '@noble/ed25519';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { portableEd25519 } from '../../src/crypto/ed25519.ts';
import {
  configurationKeyProblem,
  isCanonicalPoint,
  publicKeyProblem,
} from '../../src/crypto/key.ts';
import { hex, itemAt, makeTestCluster, testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';

const reasonOf = (text: string): string | null => publicKeyProblem(hex(text));
/**
 * All encodings of the eight points of small order (the paper's table 6): first the canonical ones, then the others.
 */
const SMALL = [
  `01${'00'.repeat(31)}`,
  `ec${'ff'.repeat(30)}7f`,
  '00'.repeat(32),
  `${'00'.repeat(31)}80`,
  'c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a',
  'c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac03fa',
  '26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05',
  '26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc85',
] as const;
const NOT_CANONICAL = [
  `01${'00'.repeat(30)}80`,
  `ec${'ff'.repeat(31)}`,
  `ed${'ff'.repeat(30)}7f`,
  `ed${'ff'.repeat(31)}`,
  `ee${'ff'.repeat(30)}7f`,
  `ee${'ff'.repeat(31)}`,
  `ff${'ff'.repeat(30)}7f`,
] as const;

describe('G4: a key', () => {
  it('is accepted if it comes from a secret key', () => {
    for (let seed = 0; seed < 5; seed++)
      expect(publicKeyProblem(portableEd25519.publicKey(testSecretKey(seed)))).toBe(null);
  });

  it('may not be the identity', () => {
    expect(reasonOf(SMALL[0])).toMatch(/identity/u);
  });

  it.each(SMALL.slice(1))('may not be of small order: %s', (text) => {
    expect(reasonOf(text)).toMatch(/prime-order/u);
  });

  it('may have no torsion component', () => {
    const key = Point.fromBytes(portableEd25519.publicKey(testSecretKey(1)));
    for (const small of SMALL.slice(1)) {
      const mixed = key.add(Point.fromHex(small, true)).toBytes();
      expect(publicKeyProblem(mixed)).toBe('is weak (not in the prime-order subgroup)');
    }
  });

  it.each(NOT_CANONICAL)('must be canonically encoded: %s', (text) => {
    expect(reasonOf(text)).toMatch(/canonical/u);
  });

  it('must lie on the curve, and have 32 bytes', () => {
    expect(reasonOf(`02${'00'.repeat(31)}`)).toMatch(/not a valid Ed25519 point/u);
    expect(reasonOf('00'.repeat(31))).toMatch(/31 bytes/u);
    expect(reasonOf('00'.repeat(33))).toMatch(/33 bytes/u);
  });

  it('is checked for every member and client, and the error names its owner', () => {
    const { configuration } = makeTestCluster(4, { ed25519: portableEd25519 });
    expect(configurationKeyProblem(configuration)).toBe(null);
    const bad = hex(SMALL[1]);
    const members = configuration.members.map((member, i) =>
      i === 2 ? { ...member, publicKey: bad } : member,
    );
    expect(configurationKeyProblem({ ...configuration, members })).toBe(
      'the key of node n02 is weak (not in the prime-order subgroup)',
    );
    const clients = configuration.clients.map((client) => ({ ...client, publicKey: bad }));
    expect(configurationKeyProblem({ ...configuration, clients })).toMatch(
      /key of client alice|key of client bob/u,
    );
  });
});

describe('L3: canonical encodings', () => {
  it('are those that noble encodes again without a change', async () => {
    const nearP = fc
      .tuple(fc.nat(255), fc.boolean())
      .map(([low, sign]) =>
        hex(`${low.toString(16).padStart(2, '0')}${'ff'.repeat(30)}${sign ? 'ff' : '7f'}`),
      );
    const near0 = fc
      .tuple(fc.nat(255), fc.boolean())
      .map(([low, sign]) =>
        hex(`${low.toString(16).padStart(2, '0')}${'00'.repeat(30)}${sign ? '80' : '00'}`),
      );
    const random = fc.uint8Array({ minLength: 32, maxLength: 32 });
    await fc.assert(
      fc.property(fc.oneof(nearP, near0, random), (bytes) => {
        let point: Point;
        try {
          point = Point.fromBytes(bytes, true);
        } catch {
          return;
        }
        expect(isCanonicalPoint(bytes)).toBe(bytes.every((byte, i) => byte === point.toBytes()[i]));
      }),
      { numRuns: 300 },
    );
  });

  it('depend on all bytes: an encoding one bit below the limit differs much from it', () => {
    for (const limit of [
      `ff${'ff'.repeat(30)}7f`,
      `ed${'ff'.repeat(31)}`,
      `01${'00'.repeat(30)}80`,
    ]) {
      expect(isCanonicalPoint(hex(limit))).toBe(false);
      for (let i = 1; i < 31; i++) {
        const bytes = hex(limit);
        bytes[i] = itemAt([...bytes], i) ^ 1;
        expect(isCanonicalPoint(bytes)).toBe(true);
      }
    }
  });

  it('include all canonical encodings of small order, and none of the others', () => {
    expect(SMALL.map((text) => isCanonicalPoint(hex(text)))).toEqual(SMALL.map(() => true));
    expect(NOT_CANONICAL.map((text) => isCanonicalPoint(hex(text)))).toEqual(
      NOT_CANONICAL.map(() => false),
    );
  });
});
