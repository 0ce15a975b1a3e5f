/** C10: tests the Merkle tree of shared replies. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { fromHex, utf8 } from '../../src/base/bytes.ts';
import type { Hash } from '../../src/consensus/model/ids.ts';
import { portableDigest as digest } from '../../src/crypto/digest.ts';
import {
  hashMerkleLeaf,
  inclusionProof,
  rootFromInclusionProof,
  merkleRootOf,
  buildMerkleTree,
} from '../../src/wire/hash-tree.ts';

/** The test vectors of Certificate Transparency: the root over the first leaves. */
const LEAVES = [
  ...['', '00', '10', '2021', '3031', '40414243'],
  ...['5051525354555657', '606162636465666768696a6b6c6d6e6f'],
].map((hex) => hashMerkleLeaf(fromHex(hex) ?? new Uint8Array(), digest));

test.each([
  [1, '6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d'],
  [2, 'fac54203e7cc696cf0dfcb42c92a1d9dbaf70ad9e621f4bd8d98662f00e3c125'],
  [3, 'aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77'],
  [8, '5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328'],
])('the root of %i leaves is that of RFC 9162', (count, root) => {
  expect(merkleRootOf(buildMerkleTree(LEAVES.slice(0, count), digest))).toBe(root);
});

describe('a path from a leaf to the root', () => {
  const places = fc
    .integer({ min: 1, max: 40 })
    .chain((count) => fc.record({ count: fc.constant(count), place: fc.nat(count - 1) }));
  const leavesOf = (count: number): readonly Hash[] =>
    Array.from({ length: count }, (_, at) => hashMerkleLeaf(utf8(`leaf ${at}`), digest));

  test('C10: proves its leaf at its index in a tree of this size, and no other', async () => {
    await fc.assert(
      fc.property(places, places, ({ count, place }, other) => {
        const leaves = leavesOf(count);
        const tree = buildMerkleTree(leaves, digest);
        const path = inclusionProof(place, tree);
        const leaf = leaves[place] as Hash;
        expect(rootFromInclusionProof(leaf, { place, count, path }, digest)).toBe(
          merkleRootOf(tree),
        );
        const elsewhere = rootFromInclusionProof(leaf, { place: other.place, count, path }, digest);
        if (other.place !== place) expect(elsewhere).not.toBe(merkleRootOf(tree));
        const shorter = path.length === 0 ? [] : [path.slice(1), path.with(0, leaf)];
        for (const wrong of [[...path, leaf], ...shorter])
          expect(rootFromInclusionProof(leaf, { place, count, path: wrong }, digest)).not.toBe(
            merkleRootOf(tree),
          );
      }),
    );
  });

  test('C10: does not prove an inner node as a leaf', () => {
    const leaves = leavesOf(4);
    const tree = buildMerkleTree(leaves, digest);
    const [left, right] = tree[1] as [Hash, Hash];
    // The bytes under the hash of the left inner node, offered as the content of a leaf.
    const inside = fromHex(`${leaves[0]}${leaves[1]}`) as Uint8Array;
    const asLeaf = hashMerkleLeaf(inside, digest);
    expect(asLeaf).not.toBe(left);
    const way = { place: 0, count: 2, path: [right] };
    expect(rootFromInclusionProof(left, way, digest)).toBe(merkleRootOf(tree));
    expect(rootFromInclusionProof(asLeaf, way, digest)).not.toBe(merkleRootOf(tree));
  });
});
