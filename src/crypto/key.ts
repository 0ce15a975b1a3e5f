/** Which keys a configuration may contain (G4), and which encodings of points are accepted (L3). */
import { Point } from '@noble/ed25519';
import { fromHex, toHex } from '../base/bytes.ts';
import type { Configuration } from '../consensus/model/configuration.ts';
import type { PublicKey } from '../consensus/model/ids.ts';

/**
 * Whether 32 bytes are the canonical encoding of a point, if they encode a point at all (RFC 8032, 5.1.3). Canonical
 * means y < p, and no sign bit if x is 0, which is the case if y is 1 or -1.
 */
export function isCanonicalPoint(bytes: Uint8Array): boolean {
  const top = bytes[31] as number;
  const negative = (top & 0x80) !== 0;
  if ((top & 0x7f) === 0x7f && allBytes(bytes, 1, 31, 0xff)) {
    // Here y = 2^255 - 256 + bytes[0], and p = 2^255 - 19. So a low byte of 0xed means y = p, and 0xec means y = -1.
    const low = bytes[0] as number;
    return low < 0xec || (low === 0xec && !negative);
  }
  return !(negative && top === 0x80 && bytes[0] === 1 && allBytes(bytes, 1, 31, 0));
}

function allBytes(bytes: Uint8Array, from: number, to: number, value: number): boolean {
  for (let i = from; i < to; i++) if (bytes[i] !== value) return false;
  return true;
}

/** The eight points of small order have five y-coordinates: 1, -1, 0, and two of order 8. */
const SMALL_ORDER: readonly Uint8Array[] = [
  `01${'00'.repeat(31)}`,
  `ec${'ff'.repeat(30)}7f`,
  '00'.repeat(32),
  '26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05',
  'c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a',
].map((text) => fromHex(text) as Uint8Array);

/** Whether canonical bytes encode a point P for which [8]P is the identity. */
export function hasSmallOrder(bytes: Uint8Array): boolean {
  return SMALL_ORDER.some((y) =>
    y.every((byte, i) => byte === (i === 31 ? (bytes[i] as number) & 0x7f : bytes[i])),
  );
}

/**
 * G4: explains why a key is invalid, or returns null. A key must be canonical, on the curve, torsion-free and not the
 * identity. The check takes a millisecond.
 */
export function publicKeyProblem(bytes: PublicKey): string | null {
  if (bytes.length !== 32) return `has ${bytes.length} bytes instead of 32`;
  if (!isCanonicalPoint(bytes)) return 'is not canonically encoded';
  const point = decodePoint(bytes);
  if (point === null) return 'is not a valid Ed25519 point';
  if (point.is0()) return 'is weak (the identity point)';
  return point.isTorsionFree() ? null : 'is weak (not in the prime-order subgroup)';
}

function decodePoint(bytes: PublicKey): Point | null {
  try {
    return Point.fromBytes(bytes);
  } catch {
    // The encoding is canonical, but no point of the curve has this y-coordinate.
    return null;
  }
}

export function listPublicKeys({
  members,
  clients,
}: Configuration): readonly { readonly name: string; readonly publicKey: PublicKey }[] {
  return [
    ...members.map(({ id, publicKey }) => ({ name: `node ${id}`, publicKey })),
    ...members.flatMap(({ id, nextKey }) =>
      nextKey === null ? [] : [{ name: `node ${id}`, publicKey: nextKey }],
    ),
    ...clients.map(({ name, publicKey }) => ({ name: `client ${name}`, publicKey })),
  ];
}

/**
 * G4: checks the keys of a configuration, except those that `previous` lists. Names the node or client whose key is
 * invalid.
 */
export function configurationKeyProblem(
  configuration: Configuration,
  previous?: Configuration,
): string | null {
  const known = new Set(previous && listPublicKeys(previous).map((each) => toHex(each.publicKey)));
  for (const { name, publicKey } of listPublicKeys(configuration)) {
    const fault = known.has(toHex(publicKey)) ? null : publicKeyProblem(publicKey);
    if (fault !== null) return `the key of ${name} ${fault}`;
  }
  return null;
}
