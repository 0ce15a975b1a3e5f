/**
 * C10: a Merkle tree, as in RFC 9162 (Certificate Transparency). One signature over the root covers all leaves, and the
 * sibling hashes on the path from a leaf to the root prove that leaf. Leaves and inner nodes are hashed with different
 * prefix bytes, so that neither can pass for the other.
 */
import { ByteWriter } from '../base/writer.ts';
import type { HashFunction, Hash } from '../consensus/model/ids.ts';

const LEAF = 0;
const INNER = 1;

/** The rows of the tree, from the leaf hashes up to the row that holds only the root. */
export type MerkleTree = readonly (readonly Hash[])[];

export function hashMerkleLeaf(leaf: Uint8Array, digest: HashFunction): Hash {
  return ByteWriter.withShared((writer) => writer.u8(LEAF).raw(leaf), digest);
}

function hashPair(left: Hash, right: Hash, digest: HashFunction): Hash {
  return ByteWriter.withShared((writer) => writer.u8(INNER).hex(left).hex(right), digest);
}

/** Needs at least one leaf. At the end of a row, a node without a sibling moves up unchanged. */
export function buildMerkleTree(leaves: readonly Hash[], digest: HashFunction): MerkleTree {
  const rows = [leaves];
  for (let row = leaves; row.length > 1;) {
    const above: Hash[] = [];
    for (let at = 0; at < row.length; at += 2) {
      const [left, right] = [row[at] as Hash, row[at + 1]];
      above.push(right === undefined ? left : hashPair(left, right, digest));
    }
    rows.push(above);
    row = above;
  }
  return rows;
}

export function merkleRootOf(tree: MerkleTree): Hash {
  return tree.at(-1)?.[0] as Hash;
}

/** The sibling hashes on the path from a leaf to the root, lowest first. */
export function inclusionProof(place: number, tree: MerkleTree): readonly Hash[] {
  return tree.slice(0, -1).flatMap((row, height) => row[siblingIndex(place >> height)] ?? []);
}

/** The root of a tree of `count` leaves that has this leaf at index `place`; null if the path does not fit. */
export function rootFromInclusionProof(
  leaf: Hash,
  { place, count, path }: { place: number; count: number; path: readonly Hash[] },
  digest: HashFunction,
): Hash | null {
  if (place >= count) return null;
  const siblings = [...path];
  let hash = leaf;
  for (let [at, width] = [place, count]; width > 1; [at, width] = [at >> 1, (width + 1) >> 1]) {
    if (siblingIndex(at) >= width) continue;
    const other = siblings.shift();
    if (other === undefined) return null;
    hash = at % 2 === 0 ? hashPair(hash, other, digest) : hashPair(other, hash, digest);
  }
  return siblings.length === 0 ? hash : null;
}

function siblingIndex(place: number): number {
  return place ^ 1;
}
