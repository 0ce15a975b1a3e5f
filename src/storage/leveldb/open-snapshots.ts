/**
 * Tracks the LevelDB snapshots that one thread has open. Its counters are in shared memory, so the thread that writes
 * the database can check them at any time.
 */

/**
 * The slots in shared memory: the number of completed writes, and what that number was when the oldest open snapshot
 * was taken.
 */
const [WRITES, OLDEST] = [0, 1];
const NONE = 2n ** 63n - 1n;

export class LevelDbSnapshotTracker {
  readonly buffer: SharedArrayBuffer;
  readonly #numbers: BigInt64Array;
  /** The open snapshots, the oldest first. */
  readonly #open = new Set<{ readonly writes: bigint }>();

  /** A reading thread passes the `buffer` of the tracker that the writing thread has created for it. */
  constructor(buffer?: SharedArrayBuffer) {
    this.buffer = buffer ?? new SharedArrayBuffer(2 * BigInt64Array.BYTES_PER_ELEMENT);
    this.#numbers = new BigInt64Array(this.buffer);
    if (buffer === undefined) this.#numbers[OLDEST] = NONE;
  }

  /**
   * Registers a snapshot, and returns the function that unregisters it. Call this before LevelDB takes the snapshot.
   * Then a snapshot that the writing thread does not see yet is sure to contain all its completed writes.
   */
  register(): () => void {
    const snapshot = { writes: Atomics.load(this.#numbers, WRITES) };
    this.#open.add(snapshot);
    this.#publish();
    return () => {
      this.#open.delete(snapshot);
      this.#publish();
    };
  }

  /** Called by the writing thread after each write. */
  countWrite(): void {
    Atomics.add(this.#numbers, WRITES, 1n);
  }

  /** Whether an open snapshot may lack a completed write. */
  get hasStale(): boolean {
    return Atomics.load(this.#numbers, OLDEST) < Atomics.load(this.#numbers, WRITES);
  }

  #publish(): void {
    const [oldest] = this.#open;
    Atomics.store(this.#numbers, OLDEST, oldest?.writes ?? NONE);
  }
}
