/**
 * Stores the parts of snapshots as files on a simulated disk. A part becomes visible only once it is durable, and a
 * crash loses the parts that are still being written.
 */
import type { HashFunction, Hash } from '../../../../src/consensus/model/ids.ts';
import type { SnapshotPartStore } from '../../../../src/replica/snapshots/ports.ts';
import type { SimDiskOptions } from './disk.ts';
import type { VirtualTimeScheduler } from '../scheduler.ts';

export interface SimSnapshotDiskDeps extends Pick<SimDiskOptions, 'syncMs' | 'onWritten'> {
  readonly scheduler: VirtualTimeScheduler;
  readonly digest: HashFunction;
  readonly hasFailed: () => boolean;
}

export class SimSnapshotDisk {
  readonly #deps: SimSnapshotDiskDeps;
  #files = new Map<Hash, Uint8Array>();
  #session = 0;
  /** How long the next part takes to write; by default as long as a sync of the log. */
  writeMs: () => number;
  /** How many files were ever created. */
  createdCount = 0;

  constructor(deps: SimSnapshotDiskDeps) {
    this.#deps = deps;
    this.writeMs = deps.syncMs;
  }

  /** A copy of the durable parts. */
  get files(): ReadonlyMap<Hash, Uint8Array> {
    return new Map(this.#files);
  }

  get fileCount(): number {
    return this.#files.size;
  }

  /** Restores an earlier content, or an empty one. No process may be using the disk. */
  load(files: ReadonlyMap<Hash, Uint8Array>): void {
    this.#files = new Map(files);
  }

  close(): void {
    this.#session++;
  }

  /**
   * Opens the store for a process. After a crash, its writes never complete. `touch` is called wherever a crash may
   * happen.
   */
  open(touch: () => void): SnapshotPartStore {
    const { digest } = this.#deps;
    const session = ++this.#session;
    return {
      has: (name) => this.#files.has(name),
      read: (name) => {
        const bytes = this.#files.get(name) ?? null;
        return Promise.resolve(bytes !== null && digest(bytes) === name ? bytes : null);
      },
      write: async (name, bytes) => {
        touch();
        await this.#sync();
        if (session !== this.#session) return await new Promise<never>(() => undefined);
        if (!this.#files.has(name)) this.createdCount++;
        this.#files.set(name, Uint8Array.from(bytes));
        this.#deps.onWritten?.();
        touch();
      },
      keep: (names) => {
        touch();
        if (session !== this.#session) return new Promise<never>(() => undefined);
        this.#files = new Map([...this.#files].filter(([name]) => names.has(name)));
        touch();
        return Promise.resolve();
      },
    };
  }

  #sync(): Promise<void> {
    const { scheduler, hasFailed } = this.#deps;
    if (hasFailed()) return Promise.reject(new Error('ENOSPC: no space left on device'));
    return new Promise((resolve) => scheduler.after(this.writeMs(), resolve));
  }
}
