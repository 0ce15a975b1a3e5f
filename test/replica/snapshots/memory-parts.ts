import type { Hash } from '../../../src/consensus/model/ids.ts';
import type { SnapshotPartStore } from '../../../src/replica/snapshots/ports.ts';

/** A store for parts in memory. */
export class MemoryPartStore implements SnapshotPartStore {
  readonly all = new Map<Hash, Uint8Array>();

  has(digest: Hash): boolean {
    return this.all.has(digest);
  }

  async read(digest: Hash): Promise<Uint8Array | null> {
    return Promise.resolve(this.all.get(digest) ?? null);
  }

  async write(digest: Hash, bytes: Uint8Array): Promise<void> {
    this.all.set(digest, bytes);
    return Promise.resolve();
  }

  async keep(digests: ReadonlySet<Hash>): Promise<void> {
    for (const digest of this.all.keys()) if (!digests.has(digest)) this.all.delete(digest);
    return Promise.resolve();
  }
}
