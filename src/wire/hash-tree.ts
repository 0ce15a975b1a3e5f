/**
 * C10: a Merkle tree, as in RFC 9162 (Certificate Transparency). One signature over the root covers all leaves, and the
 * sibling hashes on the path from a leaf to the root prove that leaf. Leaves and inner nodes are hashed with different
 * prefix bytes, so that neither can pass for the other.
 */
import { Writer } from '../base/writer.ts';
import type { Digest, Hash } from '../consensus/model/ids.ts';

const LEAF = 0;
const INNER = 1;

/** The hashes of all leaves, then those of the nodes above them, and so on up to the root. */
export type HashTree = readonly (readonly Hash[])[];

export function hashLeaf(leaf: Uint8Array, digest: Digest): Hash {
  return Writer.passing((writer) => writer.u8(LEAF).raw(leaf), digest);
}

function hashPair(left: Hash, right: Hash, digest: Digest): Hash {
  return Writer.passing((writer) => writer.u8(INNER).hex(left).hex(right), digest);
}

/** Needs at least one leaf. At the end of a row, a node without a sibling moves up unchanged. */
export function treeOf(leaves: readonly Hash[], digest: Digest): HashTree {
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

export function rootOf(tree: HashTree): Hash {
  return tree.at(-1)?.[0] as Hash;
}

/** The sibling hashes on the path from a leaf to the root, lowest first. */
export function pathFrom(place: number, tree: HashTree): readonly Hash[] {
  return tree.slice(0, -1).flatMap((row, height) => row[neighbour(place >> height)] ?? []);
}

/** The root of a tree of `count` leaves that has this leaf at index `place`; null if the path does not fit. */
export function rootFrom(
  leaf: Hash,
  { place, count, path }: { place: number; count: number; path: readonly Hash[] },
  digest: Digest,
): Hash | null {
  if (place >= count) return null;
  const beside = [...path];
  let hash = leaf;
  for (let [at, width] = [place, count]; width > 1; [at, width] = [at >> 1, (width + 1) >> 1]) {
    if (neighbour(at) >= width) continue;
    const other = beside.shift();
    if (other === undefined) return null;
    hash = at % 2 === 0 ? hashPair(hash, other, digest) : hashPair(other, hash, digest);
  }
  return beside.length === 0 ? hash : null;
}

function neighbour(place: number): number {
  return place ^ 1;
}
