/** C19: a copy of the items of a range, which the change feed keeps up to date. */
import { compareBytes, toBinaryString } from '../../base/bytes.ts';
import type { Item, KeyChange } from '../api.ts';
import { clientError } from '../error-messages.ts';
import { HELD_BYTES_MAX, heldBytesOf } from './held-bytes.ts';

export function inKeyOrder(items: readonly Item[]): Item[] {
  return items.toSorted((a, b) => compareBytes(a.key, b.key));
}

/** Its values stay sealed. Nobody changes its items, so a list of them keeps showing its moment. */
export class Mirror {
  /** By their keys, as binary strings. */
  readonly #items = new Map<string, Item>();
  /** For each key that has changed since `takeDifference`, its item then. */
  readonly #before = new Map<string, Item | undefined>();
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** In no order. */
  get items(): Item[] {
    return [...this.#items.values()];
  }

  get(key: Uint8Array): Item | undefined {
    return this.#items.get(toBinaryString(key));
  }

  /** Returns false for the removal of a key that is not there. */
  apply(change: KeyChange): boolean {
    const had = this.#set(toBinaryString(change.key), change.type === 'put' ? change : undefined);
    return had || change.type === 'put';
  }

  put(item: Item): void {
    this.#set(toBinaryString(item.key), item);
  }

  /** X3: removes what has expired by this time. */
  expire(nowMs: number): void {
    for (const [name, { expiresAtMs = Infinity }] of this.#items)
      if (expiresAtMs <= nowMs) this.#set(name, undefined);
  }

  replaceWith(other: Mirror): void {
    for (const name of this.#items.keys()) if (!other.#items.has(name)) this.#set(name, undefined);
    for (const [name, item] of other.#items) this.#set(name, item);
  }

  /** Returns whether the key had an item. */
  #set(name: string, item: Item | undefined): boolean {
    const old = this.#items.get(name);
    if (!this.#before.has(name)) this.#before.set(name, old);
    // Short-lived keys would otherwise accumulate during a long replay.
    if (this.#before.get(name) === item) this.#before.delete(name);
    this.#bytes += (item ? heldBytesOf(item) : 0) - (old ? heldBytesOf(old) : 0);
    if (item === undefined) this.#items.delete(name);
    else this.#items.set(name, item);
    return old !== undefined;
  }

  /** The keys that were removed and the items that are new since the last call. */
  takeDifference(): { readonly removed: readonly Item[]; readonly written: readonly Item[] } {
    const removed: Item[] = [];
    const written: Item[] = [];
    for (const [name, old] of this.#before) {
      const item = this.#items.get(name);
      if (item !== undefined && item.revision !== old?.revision) written.push(item);
      else if (item === undefined && old !== undefined) removed.push(old);
    }
    this.#before.clear();
    return { removed, written };
  }

  /** @throws TangaroaError `value-too-large` */
  checkSize(): void {
    if (this.#bytes <= HELD_BYTES_MAX) return;
    throw clientError('value-too-large', (run) => {
      const other = run.hasFlags ? '' : ', or follow the prefix with changes()';
      return `a watch holds at most 64 MiB, and this prefix has more: watch longer prefixes${other}`;
    });
  }
}
