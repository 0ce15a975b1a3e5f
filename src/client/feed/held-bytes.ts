/** The bound on the items that a watch or a scan keeps in memory. */
import type { Item } from '../api.ts';

export const HELD_BYTES_MAX = 67_108_864;
/** The objects of an item take about this much. */
const ITEM_BYTES = 256;

export function heldBytesOf({ key, value }: Item): number {
  return ITEM_BYTES + key.length + (typeof value === 'bigint' ? 0 : value.length);
}
