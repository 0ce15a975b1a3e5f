/**
 * Helpers for long lists, among them replacements for `Math.max(...values)` and `list.push(...items)`. Each argument
 * of a call takes stack space, so those throw a RangeError from about 120,000 items on.
 */

/** The greatest of `values` and `floor`. */
export function maxOf(values: Iterable<number>, floor: number = -Infinity): number {
  let max = floor;
  for (const value of values) max = Math.max(max, value);
  return max;
}

/** The least of `values`, or Infinity if there are none. */
export function minOf(values: Iterable<number>): number {
  let min = Infinity;
  for (const value of values) min = Math.min(min, value);
  return min;
}

export function pushAll<T>(list: T[], items: Iterable<NoInfer<T>>): void {
  for (const item of items) list.push(item);
}

/**
 * Makes the key of a `Map` or `Set` from a value that another party chooses. V8 hashes numbers, bigints and decimal
 * strings without a seed, so that party could put all keys into one bucket.
 */
export function toMapKey(value: bigint | number | string): string {
  return `#${value}`;
}

/** Binary search: how many items satisfy `isBefore`. These must precede all others in the list. */
export function partitionPoint<T>(list: ArrayLike<T>, isBefore: (item: T) => boolean): number {
  let low = 0;
  for (let high = list.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (isBefore(list[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low;
}
