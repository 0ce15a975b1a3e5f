/** L2: memory that clients share. When it is full, the key that holds most gives way. */

interface Holding<Item> {
  /** The size of each item, oldest first. */
  readonly items: Map<Item, number>;
  bytes: number;
}

export class SharedBudget<Key, Item> {
  readonly #bytesMax: number;
  readonly #onEvicted: (item: Item) => void;
  readonly #holdings = new Map<Key, Holding<Item>>();
  #bytes = 0;

  constructor(bytesMax: number, onEvicted: (item: Item) => void) {
    this.#bytesMax = bytesMax;
    this.#onEvicted = onEvicted;
  }

  get usedBytes(): number {
    return this.#bytes;
  }

  /**
   * Charges an item to `key`. To make space, it evicts the oldest items of the keys that hold most, but only while they
   * hold more than `key` would. If that cannot free enough, it evicts nothing, and returns false.
   */
  add(key: Key, item: Item, bytes: number): boolean {
    const ownBytes = this.#holdings.get(key)?.bytes ?? 0;
    const missing = this.#bytes + bytes - this.#bytesMax;
    if (missing > 0 && missing > this.#bytesAbove(ownBytes + bytes)) return false;
    while (this.#bytes + bytes > this.#bytesMax) this.#evict();
    this.charge(key, item, bytes);
    return true;
  }

  /**
   * Charges bytes that are in use already, to a new or a known item. Then it evicts the oldest items of the keys that hold
   * most, which may be `key`, until the rest fits.
   */
  charge(key: Key, item: Item, bytes: number): void {
    const own = this.#holdings.get(key) ?? { items: new Map<Item, number>(), bytes: 0 };
    this.#holdings.set(key, own);
    own.items.set(item, (own.items.get(item) ?? 0) + bytes);
    own.bytes += bytes;
    this.#bytes += bytes;
    while (this.#bytes > this.#bytesMax) this.#evict();
  }

  /** Does nothing if the item was evicted or deleted before. */
  delete(key: Key, item: Item): void {
    const own = this.#holdings.get(key);
    const bytes = own?.items.get(item);
    if (own === undefined || bytes === undefined) return;
    own.items.delete(item);
    own.bytes -= bytes;
    this.#bytes -= bytes;
    if (own.items.size === 0) this.#holdings.delete(key);
  }

  deleteAll(key: Key): void {
    this.#bytes -= this.#holdings.get(key)?.bytes ?? 0;
    this.#holdings.delete(key);
  }

  clear(): void {
    this.#holdings.clear();
    this.#bytes = 0;
  }

  #bytesAbove(level: number): number {
    let sum = 0;
    for (const { bytes } of this.#holdings.values()) sum += Math.max(0, bytes - level);
    return sum;
  }

  #evict(): void {
    const [key, { items }] = [...this.#holdings].reduce((a, b) =>
      a[1].bytes < b[1].bytes ? b : a,
    );
    const oldest = items.keys().next().value as Item;
    this.delete(key, oldest);
    this.#onEvicted(oldest);
  }
}
