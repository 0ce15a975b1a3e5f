/**
 * Synced watches, which have received all events so far. They are indexed by key, so that the watches for a write are
 * found quickly.
 */
import type { KeyWrite } from '../../machine/write.ts';
import type { EtcdWatch } from './watch.ts';

const toLatin1 = (key: Uint8Array): string => Buffer.from(key).toString('latin1');

export class SyncedWatches {
  readonly #byKey = new Map<string, Set<EtcdWatch>>();
  readonly #ranges = new Set<EtcdWatch>();

  get isEmpty(): boolean {
    return this.#byKey.size + this.#ranges.size === 0;
  }

  *[Symbol.iterator](): Generator<EtcdWatch, void, undefined> {
    for (const watches of this.#byKey.values()) yield* watches;
    yield* this.#ranges;
  }

  add(watch: EtcdWatch): void {
    const { keys } = watch.options;
    if (keys.isRange) {
      this.#ranges.add(watch);
      return;
    }
    const name = toLatin1(keys.key);
    const watches = this.#byKey.get(name);
    if (watches === undefined) this.#byKey.set(name, new Set([watch]));
    else watches.add(watch);
  }

  delete(watch: EtcdWatch): void {
    this.#ranges.delete(watch);
    const { keys } = watch.options;
    if (keys.isRange) return;
    const name = toLatin1(keys.key);
    const watches = this.#byKey.get(name);
    watches?.delete(watch);
    if (watches?.size === 0) this.#byKey.delete(name);
  }

  writesByWatch(writes: readonly KeyWrite[]): Map<EtcdWatch, KeyWrite[]> {
    const byWatch = new Map<EtcdWatch, KeyWrite[]>();
    const offer = (watches: Iterable<EtcdWatch>, write: KeyWrite): void => {
      for (const watch of watches) {
        if (!watch.wants(write)) continue;
        const events = byWatch.get(watch);
        if (events === undefined) byWatch.set(watch, [write]);
        else events.push(write);
      }
    };
    for (const write of writes) {
      offer(this.#byKey.get(toLatin1(write.key)) ?? [], write);
      offer(this.#ranges, write);
    }
    return byWatch;
  }
}
