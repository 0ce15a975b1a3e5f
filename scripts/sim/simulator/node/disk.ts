/**
 * A simulated disk with one database. A crash keeps all synced batches, and loses a random number of the newest
 * unsynced ones. Each batch is atomic, as in LevelDB.
 */
import { MemoryLevel } from 'memory-level';
import type { Random } from '../../../../src/base/random.ts';
import type { DatabaseSnapshot, MachineDatabase } from '../../../../src/machine/database.ts';
import type { SeekingIterator } from '../../../../src/storage/restore-state.ts';
import type { VirtualTimeScheduler } from '../scheduler.ts';
import { unevenIterator } from './uneven-iterator.ts';

type Key = Uint8Array;
type Level = MemoryLevel<Uint8Array, Uint8Array>;
type Operation = { readonly key: Key; readonly value: Uint8Array | null };
type Range = {
  readonly gte?: Key;
  readonly gt?: Key;
  readonly lt?: Key;
  readonly lte?: Key;
  readonly reverse?: boolean;
  readonly limit?: number;
  readonly snapshot?: DatabaseSnapshot;
};

/** The most unsynced batches that a crash may undo. */
const UNSYNCED_MAX = 256;

/** How many keys `clear` deletes per batch. Clearing a range takes several batches, so a crash may interrupt it. */
const CLEARED_AT_ONCE = 8;

export interface SimDiskOptions {
  /** Returns a random duration for one sync. */
  readonly syncMs: () => number;
  /** Varies the order in which reads end, and the sizes of their batches. */
  readonly readTiming: Random;
  /** Called when a write is complete, before the process learns of that. It may crash the process. */
  readonly onWritten?: () => void;
}

/**
 * How a disk fails. With `full`, nothing is written. With `torn`, the write fails midway, and its batch may or may not
 * exist afterwards (LevelDB drops an incomplete batch).
 */
export type DiskFailure = 'full' | 'torn';

export type DiskImage = readonly (readonly [Key, Uint8Array])[];

export class SimDisk {
  readonly #scheduler: VirtualTimeScheduler;
  readonly #options: SimDiskOptions;
  #level: Level = new MemoryLevel({
    keyEncoding: 'view',
    valueEncoding: 'view',
    storeEncoding: 'view',
  });
  /** The inverse of each unsynced batch, oldest first. */
  #unsynced: (readonly Operation[])[] = [];
  #session = 0;
  /** How the next write and all later ones fail; null if they do not. */
  failure: DiskFailure | null = null;
  syncs = 0;
  /** Whether a write of the current process has failed. The process may not have noticed yet. */
  hasFailed = false;

  constructor(scheduler: VirtualTimeScheduler, options: SimDiskOptions) {
    this.#scheduler = scheduler;
    this.#options = options;
  }

  /** Opens the database for a process. After a crash, writes through this handle have no effect and never complete. */
  open(): SimDatabase {
    this.hasFailed = false;
    return new SimDatabase(this, ++this.#session);
  }

  /** Opens another handle for the current process, as its etcd thread would. */
  reader(): SimDatabase {
    return new SimDatabase(this, this.#session);
  }

  /** Called when the process ends. Its pending operations never complete. */
  close(): void {
    this.#session++;
  }

  /** Simulates a power failure: undoes a random number of the newest unsynced batches. */
  crash(random: Random): void {
    this.close();
    this.failure = null;
    const lost = random.below(this.#unsynced.length + 1);
    for (let i = 0; i < lost; i++) {
      for (const { key, value } of [...(this.#unsynced.pop() as readonly Operation[])].reverse()) {
        if (value === null) this.#level.del(key).catch(fail);
        else this.#level.put(key, value).catch(fail);
      }
    }
    this.#unsynced = [];
  }

  async image(): Promise<DiskImage> {
    await this.#level.open();
    return await this.#level.iterator().all();
  }

  /** Restores an earlier content. No process may be using the disk. */
  async load(image: DiskImage): Promise<void> {
    this.#session++;
    this.#unsynced = [];
    await this.#level.open();
    await this.#level.clear();
    await this.#level.batch(image.map(([key, value]) => ({ type: 'put', key, value })));
  }

  isOpen(session: number): boolean {
    return session === this.#session;
  }

  get level(): Level {
    return this.#level;
  }

  iterator(range: Range): SeekingIterator {
    const level: { iterator(options: Range): SeekingIterator } = this.#level;
    const iterator = level.iterator(range);
    // All nodes start at time 0, and draw random numbers in the order in which they have read their empty disks. That
    // order must stay fixed, because tests, lessons and links to the playground name seeds.
    if (this.#scheduler.nowMs === 0) return iterator;
    return unevenIterator(iterator, this.#options.readTiming);
  }

  async write(operations: readonly Operation[], sync: boolean, session: number): Promise<void> {
    if (!this.isOpen(session)) return await never();
    if (this.failure !== null) this.hasFailed = true;
    if (this.failure === 'full') throw new Error('ENOSPC: no space left on device');
    const undo = operations.map(({ key }) => ({ key, value: this.#level.getSync(key) ?? null }));
    // The undo operation is added before the batch is written, so that a crash undoes all batches in the right order.
    this.#unsynced.push(undo);
    if (this.#unsynced.length > UNSYNCED_MAX) this.#unsynced.shift();
    const upTo = this.#unsynced.length;
    await this.#level.batch(
      operations.map(({ key, value }) =>
        value === null ? { type: 'del', key } : { type: 'put', key, value },
      ),
    );
    if (this.failure === 'torn') throw new Error('EIO: i/o error');
    if (sync) {
      this.syncs++;
      await new Promise<void>((resolve) => this.#scheduler.after(this.#options.syncMs(), resolve));
      if (!this.isOpen(session)) return await never();
      this.#unsynced.splice(0, upTo);
    }
    this.#options.onWritten?.();
    if (!this.isOpen(session)) await never();
  }
}

/** One process's handle to a `SimDisk`. It implements `LogDatabase` and `MachineDatabase`. */
export class SimDatabase {
  readonly #disk: SimDisk;
  readonly #session: number;

  constructor(disk: SimDisk, session: number) {
    this.#disk = disk;
    this.#session = session;
  }

  async open(): Promise<void> {
    await this.#disk.level.open();
  }

  async close(): Promise<void> {
    // The disk stays open when a process ends.
  }

  getSync(...read: Parameters<MachineDatabase['getSync']>): Uint8Array | undefined {
    return (this.#disk.level as Pick<MachineDatabase, 'getSync'>).getSync(...read);
  }

  snapshot(): DatabaseSnapshot {
    return this.#disk.level.snapshot();
  }

  iterator(range: Range): SeekingIterator {
    return this.#disk.iterator(range);
  }

  async clear({ gte, lt }: Required<Pick<Range, 'gte' | 'lt'>>): Promise<void> {
    const keys = await this.#disk.level.keys({ gte, lt }).all();
    for (let at = 0; at < keys.length; at += CLEARED_AT_ONCE) {
      const operations = keys.slice(at, at + CLEARED_AT_ONCE).map((key) => ({ key, value: null }));
      await this.#disk.write(operations, false, this.#session);
    }
  }

  batch(): {
    put(key: Key, value: Uint8Array): void;
    del(key: Key): void;
    write(options?: { readonly sync?: boolean }): Promise<void>;
  } {
    const operations: Operation[] = [];
    return {
      put: (key, value) =>
        void operations.push({ key: Uint8Array.from(key), value: Uint8Array.from(value) }),
      del: (key) => void operations.push({ key: Uint8Array.from(key), value: null }),
      write: (options) => this.#disk.write(operations, options?.sync === true, this.#session),
    };
  }
}

function never(): Promise<never> {
  return new Promise<never>(() => undefined);
}

function fail(error: unknown): never {
  throw error;
}
