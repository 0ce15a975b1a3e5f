/**
 * The final check of a run with snapshots: nodes at the same index have equal records, even if they restored their
 * states from different peers.
 */
import { compareBytes, toHex } from '../../../src/base/bytes.ts';
import { STATE_RECORDS_RANGE } from '../../../src/machine/layout.ts';
import { InvariantViolation } from './checkers/checker.ts';
import type { DiskImage } from './node/disk.ts';
import type { SimNode } from './node/node.ts';
import type { SimCluster } from './cluster.ts';

/** Compares all honest nodes that have applied the highest entry. */
export async function assertEqualStates({ honestNodes, checkers }: SimCluster): Promise<void> {
  const { highest } = checkers.agreement;
  const [first, ...others] = honestNodes.filter(
    ({ isReady, status }) => isReady && status.applied === highest,
  );
  if (first === undefined) return;
  const expected = await recordsOf(first);
  for (const node of others) {
    const key = differenceOf(expected, await recordsOf(node));
    if (key === null) continue;
    const text = `${first.id} and ${node.id} have different records at key ${key}, both after entry ${highest}`;
    throw new InvariantViolation('state', text);
  }
}

/** The records of a node's state, without the index entries that only this node keeps. */
async function recordsOf({ directory }: SimNode): Promise<DiskImage> {
  const image = await directory.state.image();
  return image.filter(([key]) => compareBytes(key, STATE_RECORDS_RANGE.gte) >= 0);
}

function differenceOf(one: DiskImage, other: DiskImage): string | null {
  for (let i = 0; i < Math.max(one.length, other.length); i++) {
    const [a, b] = [one[i], other[i]];
    const isSame =
      a !== undefined &&
      b !== undefined &&
      compareBytes(a[0], b[0]) === 0 &&
      compareBytes(a[1], b[1]) === 0;
    if (!isSame) return toHex((a ?? b)?.[0] ?? new Uint8Array());
  }
  return null;
}
