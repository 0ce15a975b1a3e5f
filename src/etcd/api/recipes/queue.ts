/**
 * Locks and elections are queues of leased keys with a common prefix. The owner of the oldest key holds the lock, or
 * leads. etcd's client libraries use the same layout, so they can share a queue with this service.
 */
import { concatBytes, equalBytes, toBinaryString, utf8 } from '../../../base/bytes.ts';
import type { EtcdOperation } from '../../machine/transaction-layout.ts';
import type { KeySelector, KeyWrite } from '../../machine/write.ts';
import type { EtcdCaller, WaitingEtcdCaller } from '../calls.ts';
import { asEtcdError, CALL_CANCELLED, EtcdError } from '../errors.ts';
import { checkEtcdKey, checkValueSize } from '../kv/check.ts';
import { readRange, type RangeReadResult } from '../kv/history.ts';
import { randomLeaseId } from '../lease/calls.ts';
import { grantLease } from '../lease/permission.ts';
import type { Int64 } from '../messages/numbers.ts';
import type { CommandProposer } from '../state/proposer.ts';
import type { EtcdStateReader } from '../state/state-reader.ts';
import type { ReadFreshness } from '../state/view.ts';
import { GRPC_STATUS } from '../status.ts';
import {
  lockQueueRange,
  type CachedLockQueue,
  type LockQueueCache,
  type QueuedKey,
} from './queue-cache.ts';

const DEFAULT_TTL_SECONDS = 60;

export interface LockQueueDeps {
  readonly state: EtcdStateReader;
  readonly cluster: CommandProposer;
  readonly cache: LockQueueCache;
}

export interface LockQueueEntry {
  readonly key: Uint8Array;
  /** The key's create revision, which orders the queue. */
  readonly created: number;
  readonly lease: bigint;
}

interface QueuePut {
  readonly type: 'put';
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: bigint;
}

interface FirstKey {
  readonly revision: number;
  readonly first: KeyWrite | null;
}

interface HeldLock {
  readonly entry: LockQueueEntry;
  /** A revision at which the entry was first in its queue. */
  readonly revision: number;
}

/**
 * The calls of this server that use one key. A program that retries a call does so with the same lease, and so with the
 * same key, often before the first call has cleaned up.
 */
interface KeyClaim {
  calls: number;
  /** The entry to remove if the last call fails. */
  abandoned: LockQueueEntry | null;
  /** The create revision of the entry that a call has returned as the holder, and which must stay. */
  held: number;
  /** Settles when a removal is over. */
  removal: Promise<unknown> | null;
}

export class LockQueues {
  readonly #deps: LockQueueDeps;
  readonly #claims = new Map<string, KeyClaim>();

  constructor(deps: LockQueueDeps) {
    this.#deps = deps;
  }

  /**
   * Adds a key for this lease to the queue, and resolves once it is first. A caller that stops waiting is removed from
   * the queue. @throws EtcdError
   */
  async acquire(
    { name, lease: given }: { readonly name: Uint8Array; readonly lease: Int64 },
    value: Uint8Array,
    caller: EtcdCaller,
  ): Promise<HeldLock> {
    const lease = given.toBigInt() || (await this.#grant(caller));
    const key = concatBytes(name, utf8(`/${lease.toString(16)}`));
    checkEtcdKey(key);
    checkValueSize(value);
    const put = { type: 'put', key, value, lease } as const;
    return this.#withClaim(key, caller, async (claim) => {
      const { entry, isNew } = await this.#join(put, caller);
      if (isNew) claim.abandoned = entry;
      const wait = async (joined: LockQueueEntry): Promise<HeldLock> => {
        const revision = await this.#deps.cache.use(name, (queue) =>
          this.#wait(queue, joined, caller, () => (claim.abandoned = joined)),
        );
        if (revision !== null) return { entry: joined, revision };
        // The key is gone. If its lease is not, an earlier call at another server has removed the key that both used.
        if (caller.isOver) throw CALL_CANCELLED;
        claim.abandoned = (await this.#join(put, caller).catch(throwAsExpired)).entry;
        return wait(claim.abandoned);
      };
      const held = await wait(entry);
      if (caller.isOver) throw CALL_CANCELLED;
      claim.held = held.entry.created;
      return held;
    });
  }

  /** Runs `work` for a key, but not during its removal. The last call that uses a key removes it, unless it is held. */
  async #withClaim<T>(
    key: Uint8Array,
    caller: EtcdCaller,
    work: (claim: KeyClaim) => Promise<T>,
  ): Promise<T> {
    const id = toBinaryString(key);
    const claim = this.#claims.get(id) ?? { calls: 0, abandoned: null, held: 0, removal: null };
    this.#claims.set(id, claim);
    claim.calls++;
    try {
      await claim.removal;
      return await work(claim);
    } finally {
      const { abandoned, held, calls } = claim;
      claim.calls--;
      if (calls === 1 && abandoned !== null && abandoned.created !== held) {
        claim.abandoned = null;
        // The removal is not dropped with the call, even if that has written nothing.
        const cleaner = { isOver: false, connection: caller.connection, writes: 1 };
        claim.removal = this.leave(abandoned, cleaner).catch(() => undefined);
        await claim.removal;
      }
      if (claim.calls === 0 && this.#claims.get(id) === claim) this.#claims.delete(id);
    }
  }

  /** Creates a key. If it exists, it keeps its position, and gets the new value. */
  async #join(
    put: QueuePut,
    caller: EtcdCaller,
  ): Promise<{ readonly entry: LockQueueEntry; readonly isNew: boolean }> {
    const { key, value, lease } = put;
    const { hasChanged, revision } = await this.write({ key, created: 0 }, put, caller);
    if (hasChanged) return { entry: { key, created: revision, lease }, isNew: true };
    const [found] = (await this.#read({ isRange: false, key }, 'known', caller)).writes;
    // The key was deleted in the meantime, so this tries again to create it.
    if (found === undefined) return this.#join(put, caller);
    const entry = { key, created: found.created, lease };
    if (!equalBytes(found.value ?? value, value)) await this.write(entry, put, caller);
    return { entry, isNew: false };
  }

  async #grant(caller: EtcdCaller): Promise<bigint> {
    const lease = randomLeaseId();
    await grantLease({ lease, ttl: DEFAULT_TTL_SECONDS }, caller, this.#deps.cluster);
    return lease;
  }

  /**
   * Runs `operation` if the key's create revision is still `created`; 0 means that the key must not exist. Returns
   * whether it ran, and the resulting revision.
   */
  async write(
    entry: Pick<LockQueueEntry, 'key' | 'created'>,
    operation: EtcdOperation,
    caller: WaitingEtcdCaller,
  ): Promise<{ readonly hasChanged: boolean; readonly revision: number }> {
    const keys = { isRange: false, key: entry.key } as const;
    const number = BigInt(entry.created);
    const compares = [{ target: 'created', keys, relation: 'equal', number }] as const;
    const command = { type: 'transaction', compares, then: [operation], else: [] } as const;
    const { steps, revision } = await this.#deps.cluster.execute(command, caller);
    return { hasChanged: steps[0] === 1, revision };
  }

  leave(entry: LockQueueEntry, caller: WaitingEtcdCaller): ReturnType<LockQueues['write']> {
    return this.write(entry, { type: 'delete', keys: { isRange: false, key: entry.key } }, caller);
  }

  /**
   * Returns a revision at which the entry is first, or null if it is gone. The copy of the queue may be old, but no
   * older key can appear later. So an entry that is first there stays first for as long as it exists. `onBehind` is
   * called if the entry has to wait.
   */
  async #wait(
    queue: CachedLockQueue,
    { key, created }: LockQueueEntry,
    caller: EtcdCaller,
    onBehind: () => void,
  ): Promise<number | null> {
    for (;;) {
      while (!queue.isValid) await queue.load();
      if (queue.revision < created) {
        // A JSON caller that has only closed its side of the connection still gets a free lock, so the signal does not
        // end this wait.
        await queue.catchUpWith(key);
        continue;
      }
      const own = queue.find(key);
      if (own?.created !== created) return null;
      if (own === queue.first) break;
      onBehind();
      await queue.changed(key, caller.signal);
    }
    const { revision, writes } = await this.#read({ isRange: false, key }, 'known', caller);
    return writes[0]?.created === created ? revision : null;
  }

  /** The oldest key in the queue, whose owner holds the lock or leads. */
  first(name: Uint8Array, caller: EtcdCaller): Promise<FirstKey> {
    return this.#deps.cache.use(name, async (queue) => {
      while (!queue.isValid) await queue.load();
      const found = await this.#confirm(queue.first, caller);
      if (found.first !== null) return found;
      const { revision, writes } = await this.#read(lockQueueRange(name), 'newest', caller);
      const [first = null] = writes.toSorted((a, b) => a.created - b.created);
      return { revision, first };
    });
  }

  /** Reports the oldest key whenever it or its value has changed. @throws EtcdError once the signal aborts */
  observe(
    name: Uint8Array,
    caller: EtcdCaller,
    signal: AbortSignal,
    report: (first: KeyWrite, revision: number) => Promise<void>,
  ): Promise<never> {
    return this.#deps.cache.use(name, async (queue) => {
      for (let reported = 0; ;) {
        while (!queue.isValid) await queue.load();
        const seen = queue.first;
        const { revision, first } = await this.#confirm(seen, caller);
        if (first !== null && first.revision !== reported) {
          reported = first.revision;
          await report(first, revision);
        }
        if (queue.first === seen || signal.aborted) await queue.changed(null, signal);
      }
    });
  }

  /** Reads the key that was first in the copy of a queue. If it still exists, it still is first. */
  async #confirm(seen: QueuedKey | undefined, caller: EtcdCaller): Promise<FirstKey> {
    if (seen === undefined) return { revision: 0, first: null };
    const keys = { isRange: false, key: seen.key } as const;
    const { revision, writes } = await this.#read(keys, 'newest', caller);
    return { revision, first: writes.find(({ created }) => created === seen.created) ?? null };
  }

  #read(keys: KeySelector, freshness: ReadFreshness, caller: EtcdCaller): Promise<RangeReadResult> {
    const view = this.#deps.state.view(freshness, caller);
    return readRange(view, { keys, at: null, limit: Infinity, withValues: true });
  }
}

function throwAsExpired(error: unknown): never {
  if (asEtcdError(error)?.code !== GRPC_STATUS.NOT_FOUND) throw error;
  throw new EtcdError('UNAVAILABLE', 'etcdserver: the lease expired while waiting');
}
