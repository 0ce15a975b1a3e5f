/**
 * W25: the server's copy of the queue of a lock or an election, which all calls for that name share. It is read once,
 * and then follows the writes to its keys. A write wakes only the calls that it concerns.
 */
import { concatBytes, prefixRange, toBinaryString, utf8 } from '../../../base/bytes.ts';
import { toMapKey } from '../../../base/collections.ts';
import { limits } from '../../../base/limits.ts';
import type { KeySelector, KeyWrite } from '../../machine/write.ts';
import { retryOnLostRevisionView } from '../calls.ts';
import { CALL_CANCELLED, EtcdError, etcdError } from '../errors.ts';
import { readRange } from '../kv/history.ts';
import type { ServerClock } from '../state/clock.ts';
import type { EtcdStateReader } from '../state/state-reader.ts';
import type { WatchHub } from '../watch/hub.ts';
import { WatchOutbox } from '../watch/outbox.ts';
import { EtcdWatch } from '../watch/watch.ts';

/**
 * A copy stays this long after its last call, because reading a queue also reads the deleted keys of all past holders,
 * until they are compacted. A lock that is idle for longer has few of them.
 */
const IDLE_MS = 10_000;
const IDLE_QUEUES_MAX = 256;
/** If watches lag by more than this, the queue is read again, so that a free lock does not wait for them. */
const LAG_MS_MAX = 1_000;

export interface LockQueueCacheDeps {
  readonly state: EtcdStateReader;
  readonly hub: WatchHub;
  readonly time: ServerClock;
  /** The epoch that the server's client knows. With the client's role, it decides which writes a gateway sees (W19). */
  readonly epoch: () => number;
}

/** A key in a queue. Each write to the key makes a new object. */
export interface QueuedKey {
  readonly key: Uint8Array;
  readonly created: number;
  readonly modified: number;
}

export function lockQueueRange(name: Uint8Array): KeySelector {
  return { isRange: true, ...prefixRange(concatBytes(name, utf8('/'))) };
}

/** No key is empty, so this can stand for whichever key is first. */
const FIRST = '';

export class CachedLockQueue {
  readonly #deps: LockQueueCacheDeps;
  readonly #range: KeySelector;
  /** The keys that existed at `revision`, oldest first. */
  readonly #keys = new Map<string, QueuedKey>();
  /** The calls that wait, by the key whose change they await. */
  readonly #waiting = new Map<string, Set<() => void>>();
  #watch: EtcdWatch | null = null;
  #loadedIn = '';
  #loading: Promise<void> | null = null;
  revision = 0;
  users = 0;

  constructor(name: Uint8Array, deps: LockQueueCacheDeps) {
    this.#deps = deps;
    this.#range = lockQueueRange(name);
  }

  /** The oldest key, whose owner holds the lock or leads. */
  get first(): QueuedKey | undefined {
    return this.#keys.values().next().value;
  }

  isFirst(key: Uint8Array): boolean {
    return this.#keys.keys().next().value === toBinaryString(key);
  }

  has({ key, created }: QueuedKey): boolean {
    return this.#keys.get(toBinaryString(key))?.created === created;
  }

  /** Changes whenever the copy may have missed writes or got wrong ones (W13, W19). */
  get #source(): string {
    return `${this.#deps.state.progress.statesInstalled} ${this.#deps.epoch()}`;
  }

  /** Whether the copy may be used. Otherwise it must be loaded. */
  get isValid(): boolean {
    return this.#watch?.isOver === false && this.#loadedIn === this.#source;
  }

  /** Replaces the copy. If that fails, the calls that wait keep following the old one. @throws EtcdError */
  load(): Promise<void> {
    return (this.#loading ??= retryOnLostRevisionView({}, () => this.#read()).finally(() => {
      this.#loading = null;
    }));
  }

  async #read(): Promise<void> {
    const { state, hub } = this.#deps;
    const source = this.#source;
    const keys = this.#range;
    const { revision, writes } = await readRange(state.view('known', { isOver: false }), {
      keys,
      at: null,
      limit: Infinity,
      withValues: false,
    });
    this.close();
    this.#keys.clear();
    this.#apply(
      writes.toSorted((a, b) => a.created - b.created),
      revision,
    );
    const flags = { withPrevious: false, mayFragment: false, wantsProgress: false };
    const options = { id: 0n, keys, skipsPuts: false, skipsDeletions: false, ...flags };
    // The only response to this watch is its cancellation.
    const outbox = new WatchOutbox(() => Promise.resolve(this.close()));
    this.#watch = new EtcdWatch(options, outbox, revision + 1, 0);
    this.#watch.onWrites = (later, newest) => this.#apply(later, newest);
    this.#loadedIn = source;
    hub.add(this.#watch, revision);
  }

  #apply(writes: readonly KeyWrite[], revision: number): void {
    const before = this.first;
    this.revision = revision;
    for (const { key, value, created, revision: modified } of writes) {
      const name = toBinaryString(key);
      // The key is copied, because it would otherwise keep the whole answer in memory.
      if (value === null) this.#keys.delete(name);
      else this.#keys.set(name, { key: Uint8Array.from(key), created, modified });
      this.#wake(name);
    }
    const { first } = this;
    if (first === before) return;
    this.#wake(FIRST);
    if (first !== undefined) this.#wake(toBinaryString(first.key));
  }

  #wake(name: string): void {
    for (const wake of this.#waiting.get(name) ?? []) wake();
  }

  /**
   * Resolves once the key is written or has become the first, or the copy must be loaded again. Null awaits any change
   * of the first key. @throws EtcdError if the signal aborts first
   */
  changed(key: Uint8Array | null, signal: AbortSignal): Promise<void> {
    const name = key === null ? FIRST : toBinaryString(key);
    const waiting = this.#waiting.get(name) ?? new Set();
    this.#waiting.set(name, waiting);
    return new Promise((resolve, reject) => {
      const wake = (): void => {
        signal.removeEventListener('abort', wake);
        waiting.delete(wake);
        if (waiting.size === 0) this.#waiting.delete(name);
        if (!signal.aborted) resolve();
        else reject(signal.reason instanceof EtcdError ? signal.reason : CALL_CANCELLED);
      };
      waiting.add(wake);
      signal.addEventListener('abort', wake);
      if (signal.aborted || !this.isValid) wake();
    });
  }

  /** Like `changed`, for a write to the key that the cluster has executed already. @throws EtcdError */
  async catchUpWith(key: Uint8Array): Promise<void> {
    if (!this.isValid) return this.load();
    const lag = new AbortController();
    const stop = this.#deps.time.after(LAG_MS_MAX, () => lag.abort());
    await this.changed(key, lag.signal).then(stop, () => this.load());
  }

  /** Stops following the writes, and wakes all calls. */
  close(): void {
    if (this.#watch !== null) this.#deps.hub.remove(this.#watch);
    this.#watch = null;
    for (const name of this.#waiting.keys()) this.#wake(name);
  }
}

export class LockQueueCache {
  readonly #deps: LockQueueCacheDeps;
  readonly #queues = new Map<string, CachedLockQueue>();
  /** The names of the queues without calls, longest idle first, with the functions that cancel their timers. */
  readonly #idle = new Map<string, () => void>();
  #idleMax = IDLE_QUEUES_MAX;

  constructor(deps: LockQueueCacheDeps) {
    this.#deps = deps;
  }

  /** @throws EtcdError if the name is too long for any key, because copies are bounded only in number */
  async use<T>(name: Uint8Array, work: (queue: CachedLockQueue) => Promise<T>): Promise<T> {
    if (name.length >= limits.keyBytesMax) throw etcdError('too-large');
    const id = toMapKey(toBinaryString(name));
    const queue = this.#queues.get(id) ?? new CachedLockQueue(name, this.#deps);
    this.#queues.set(id, queue);
    this.#endIdleness(id);
    queue.users++;
    try {
      return await work(queue);
    } finally {
      if (--queue.users === 0)
        this.#idle.set(
          id,
          this.#deps.time.after(IDLE_MS, () => this.#evict(id)),
        );
      this.#trim();
    }
  }

  #endIdleness(id: string): void {
    this.#idle.get(id)?.();
    this.#idle.delete(id);
  }

  #evict(id: string): void {
    this.#endIdleness(id);
    this.#queues.get(id)?.close();
    this.#queues.delete(id);
  }

  #trim(): void {
    for (const id of this.#idle.keys()) {
      if (this.#idle.size <= this.#idleMax) return;
      this.#evict(id);
    }
  }

  close(): void {
    this.#idleMax = 0;
    this.#trim();
  }
}
