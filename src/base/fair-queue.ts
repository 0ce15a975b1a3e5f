/** A bounded queue (_lane_) for each key, served round-robin (L2), so that a flood delays only its sender. */
import { assert } from './assert.ts';

interface QueuedItem<Item> {
  readonly item: Item;
  readonly bytes: number;
}

interface Lane<Item> {
  /** A slot is set to null when its item is taken, so that the item can be garbage-collected. */
  readonly items: (QueuedItem<Item> | null)[];
  bytes: number;
  /** Index of the first item that is still queued. Consumed slots are removed from the array in batches. */
  head: number;
}

/**
 * The cost of an item besides its bytes, so that a bound on bytes also bounds the number of tiny items. A frame of 100
 * bytes was measured to take 670 bytes of memory.
 */
const ITEM_OVERHEAD_BYTES = 576;

function oldestOf<Item>({ items, head }: Lane<Item>): QueuedItem<Item> {
  return items[head] as QueuedItem<Item>;
}

export class FairQueue<Key, Item> {
  readonly #laneBytesMax: number;
  readonly #bytesMax: number;
  readonly #onDropped: (item: Item) => void;
  /** In round-robin order: a lane moves to the end when it is served, and is removed when it is empty. */
  readonly #lanes = new Map<Key, Lane<Item>>();
  #length = 0;
  #bytes = 0;

  /** `laneBytesMax` bounds each lane, and `bytesMax` all lanes together. Both include the overhead of each item. */
  constructor(
    options: { readonly laneBytesMax: number; readonly bytesMax: number },
    onDropped: (item: Item) => void = () => undefined,
  ) {
    assert(
      options.laneBytesMax <= options.bytesMax,
      'the bound of one lane is within the total bound',
    );
    this.#laneBytesMax = options.laneBytesMax;
    this.#bytesMax = options.bytesMax;
    this.#onDropped = onDropped;
  }

  get length(): number {
    return this.#length;
  }

  /** All queued bytes, with the overhead of each item. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Queues an item, and returns how many items were dropped. If the item's own lane is full, the item is dropped. If
   * all lanes together are full, the queue evicts the newest items of the fullest lanes. It evicts only from lanes that
   * are larger than the new item's lane would be. If eviction cannot free enough space, the new item is dropped
   * instead.
   */
  push(key: Key, item: Item, bytes: number): number {
    const cost = bytes + ITEM_OVERHEAD_BYTES;
    const used = this.bytesOf(key);
    const missing = this.#bytes + cost - this.#bytesMax;
    if (
      used + cost > this.#laneBytesMax ||
      (missing > 0 && missing > this.#excessBytes(used + cost))
    ) {
      this.#onDropped(item);
      return 1;
    }
    let dropped = 0;
    while (this.#bytes + cost > this.#bytesMax)
      dropped += this.#evict(...this.#fullest(), used + cost, cost);
    const lane = this.#lanes.get(key) ?? { items: [], bytes: 0, head: 0 };
    lane.items.push({ item, bytes });
    this.#lanes.set(key, lane);
    this.#count(lane, 1, cost);
    return dropped;
  }

  lengthOf(key: Key): number {
    const lane = this.#lanes.get(key);
    return lane === undefined ? 0 : lane.items.length - lane.head;
  }

  bytesOf(key: Key): number {
    return this.#lanes.get(key)?.bytes ?? 0;
  }

  hasFor(mayServe: (key: Key, oldest: Item) => boolean): boolean {
    for (const [key, lane] of this.#lanes) if (mayServe(key, oldestOf(lane).item)) return true;
    return false;
  }

  /**
   * Takes the oldest item of the next lane that `mayServe` permits; null if there is none. `bytes` is the size that was
   * passed to `push`.
   */
  take(
    mayServe: (key: Key, oldest: Item) => boolean = () => true,
  ): { readonly key: Key; readonly item: Item; readonly bytes: number } | null {
    for (const [key, lane] of this.#lanes) {
      const { item, bytes } = oldestOf(lane);
      if (!mayServe(key, item)) continue;
      lane.items[lane.head] = null;
      lane.head++;
      this.#count(lane, -1, -bytes - ITEM_OVERHEAD_BYTES);
      this.#lanes.delete(key);
      if (lane.head < lane.items.length) this.#lanes.set(key, lane);
      if (lane.head >= 1_024 && lane.head * 2 >= lane.items.length) {
        lane.items.splice(0, lane.head);
        lane.head = 0;
      }
      return { key, item, bytes };
    }
    return null;
  }

  /** Removes the items of a lane that `isDropped` selects, by default all. The others keep their order. */
  drop(key: Key, isDropped: (item: Item) => boolean = () => true): void {
    const lane = this.#lanes.get(key);
    if (lane === undefined) return;
    const queued = lane.items.splice(0).slice(lane.head) as QueuedItem<Item>[];
    lane.head = 0;
    for (const one of queued)
      if (isDropped(one.item)) this.#count(lane, -1, -one.bytes - ITEM_OVERHEAD_BYTES);
      else lane.items.push(one);
    if (lane.items.length === 0) this.#lanes.delete(key);
  }

  clear(): void {
    this.#lanes.clear();
    this.#length = 0;
    this.#bytes = 0;
  }

  /** The total number of bytes that would be freed by shrinking every larger lane to `bytes`. */
  #excessBytes(bytes: number): number {
    let excess = 0;
    for (const lane of this.#lanes.values()) excess += Math.max(0, lane.bytes - bytes);
    return excess;
  }

  #fullest(): [Key, Lane<Item>] {
    let fullest: [Key, Lane<Item>] | null = null;
    for (const one of this.#lanes) if (one[1].bytes > (fullest?.[1].bytes ?? 0)) fullest = one;
    assert(fullest !== null, 'the fullest lane has items');
    return fullest;
  }

  /**
   * Drops a lane's newest items until `cost` more bytes fit into the queue, or the lane is down to `floor` bytes.
   * Returns the number of dropped items.
   */
  #evict(key: Key, lane: Lane<Item>, floor: number, cost: number): number {
    let dropped = 0;
    while (lane.bytes > floor && this.#bytes + cost > this.#bytesMax) {
      const newest = lane.items.pop() as QueuedItem<Item>;
      this.#count(lane, -1, -newest.bytes - ITEM_OVERHEAD_BYTES);
      this.#onDropped(newest.item);
      dropped++;
    }
    if (lane.head === lane.items.length) this.#lanes.delete(key);
    return dropped;
  }

  #count(lane: Lane<Item>, items: number, bytes: number): void {
    lane.bytes += bytes;
    this.#length += items;
    this.#bytes += bytes;
  }
}
