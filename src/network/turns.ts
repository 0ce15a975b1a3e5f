/**
 * Limits how many connections to one address are opened at the same time, so that each of them completes soon. If
 * hundreds of handshakes run together on a slow machine, all of them are late. (RFC 6455, 4.1, asks for one at a time.
 * That would make the clients of a distant cluster wait for many round trips.)
 */
const AT_ONCE = 4;

export class Turns {
  /** The queue for each address, in order of arrival. The first `AT_ONCE` connections in it have started. */
  readonly #all = new Map<string, Set<() => void>>();

  /** Calls `begin` when a slot is free. Returns a function that releases the slot, or cancels the wait. */
  take(address: string, begin: () => void): () => void {
    const queue = this.#all.get(address) ?? new Set();
    this.#all.set(address, queue.add(begin));
    if (queue.size <= AT_ONCE) begin();
    return () => {
      const before = [...queue];
      if (!queue.delete(begin)) return;
      if (before.indexOf(begin) < AT_ONCE) before[AT_ONCE]?.();
      if (queue.size === 0) this.#all.delete(address);
    };
  }
}
