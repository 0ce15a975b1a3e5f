/**
 * Locks and elections are queues of leased keys with a common prefix. The owner of the oldest key holds the lock, or
 * leads. etcd's client libraries use the same layout, so they can share a queue with this service.
 */
import { concatBytes, equalBytes, toBinaryString, utf8 } from '../../../base/bytes.ts';
import type { EtcdOperation, EtcdTransaction } from '../../machine/transaction-layout.ts';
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
/** As in etcd, a waiter gets the same error whatever has deleted its key. */
const KEY_DELETED = new EtcdError('UNAVAILABLE', 'etcdserver: the lease expired while waiting');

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
  entry: LockQueueEntry | null;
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
   * Adds a key for this lease to the queue, and resolves once it is first. A caller that stops waiting leaves the
   * queue, unless its key is first by then. @throws EtcdError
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
    // The removal is not dropped with the call, even if that has written nothing.
    const cleaner = { isOver: false, connection: caller.connection, writes: 1 };
    return this.#deps.cache.use(name, (queue) =>
      this.#withClaim(
        key,
        (claim) => this.#joinAndWait(queue, put, claim, caller),
        // No retry can share a lease that the server has made for this call.
        (entry) =>
          given.toBigInt() === 0n
            ? this.leave(entry, cleaner)
            : this.#leaveIfBlocked(queue, entry, cleaner),
      ),
    );
  }

  async #joinAndWait(
    queue: CachedLockQueue,
    put: QueuePut,
    claim: KeyClaim,
    caller: EtcdCaller,
  ): Promise<HeldLock> {
    let { entry, isNew } = await this.#join(put, caller);
    for (;;) {
      // A key that a call finds after its caller has left may belong to a retry that has overtaken it.
      if (isNew || !caller.isOver) claim.entry = entry;
      const revision = await this.#wait(queue, entry, caller);
      if (caller.isOver) throw CALL_CANCELLED;
      if (revision !== null) return { entry, revision };
      if (isNew) throw KEY_DELETED;
      // This call is a retry, and the server of the earlier call may have removed the key that both used.
      ({ entry, isNew } = await this.#join(put, caller).catch(throwAsExpired));
    }
  }

  /** Runs `work` for a key, but not during its removal. If the last call that uses the key fails, it calls `remove`. */
  async #withClaim(
    key: Uint8Array,
    work: (claim: KeyClaim) => Promise<HeldLock>,
    remove: (entry: LockQueueEntry) => Promise<unknown>,
  ): Promise<HeldLock> {
    const id = toBinaryString(key);
    const claim = this.#claims.get(id) ?? { calls: 0, entry: null, removal: null };
    this.#claims.set(id, claim);
    claim.calls++;
    try {
      await claim.removal;
      return await work(claim);
    } catch (error) {
      if (claim.calls === 1 && claim.entry !== null) {
        // The caller gets the first error. A key that cannot be removed ends with its lease.
        claim.removal = remove(claim.entry).catch(() => undefined);
        claim.entry = null;
        await claim.removal;
      }
      throw error;
    } finally {
      if (--claim.calls === 0) this.#claims.delete(id);
    }
  }

  /**
   * W25: deletes an entry in a transaction that shows that an older key still exists. So the entry has never been
   * first, and no server has granted the lock for it.
   *
   * A comparison of the whole queue would read all its keys (W22), so the transaction names two. The holder stays when
   * many waiters cancel together, and the predecessor stays when the lock changes hands quickly.
   */
  async #leaveIfBlocked(
    queue: CachedLockQueue,
    entry: LockQueueEntry,
    caller: WaitingEtcdCaller,
  ): Promise<void> {
    for (;;) {
      const isCopied = queue.isValid && queue.revision >= entry.created;
      const blockers = queue.blockersOf(entry);
      if (isCopied && (blockers.length === 0 || !queue.has(entry))) return;
      if (blockers.length === 0) {
        await queue.catchUpWith(entry.key);
        continue;
      }
      const deletion = blockers.reduce<readonly EtcdOperation[]>(
        (otherwise, blocker) => [ifCreatedAt(blocker, [deletionOf(entry)], otherwise)],
        [],
      );
      const { steps } = await this.#deps.cluster.execute(ifCreatedAt(entry, deletion), caller);
      const [wasGone, isDeleted] = [steps[0] === 0, steps.at(-1) === 1];
      if (wasGone || isDeleted) return;
      for (const blocker of blockers)
        while (queue.has(blocker)) await queue.catchUpWith(blocker.key);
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
    const command = ifCreatedAt(entry, [operation]);
    const { steps, revision } = await this.#deps.cluster.execute(command, caller);
    return { hasChanged: steps[0] === 1, revision };
  }

  leave(entry: LockQueueEntry, caller: WaitingEtcdCaller): ReturnType<LockQueues['write']> {
    return this.write(entry, deletionOf(entry), caller);
  }

  /**
   * Returns a revision at which the entry is first, or null if it is gone. The copy of the queue may be old, but no
   * older key can appear later. So an entry that is first there stays first for as long as it exists.
   */
  async #wait(
    queue: CachedLockQueue,
    { key, created }: LockQueueEntry,
    caller: EtcdCaller,
  ): Promise<number | null> {
    for (;;) {
      while (!queue.isValid) await queue.load();
      if (queue.revision < created) {
        // A JSON caller that has only closed its side of the connection still gets a free lock, so the signal does not
        // end this wait.
        await queue.catchUpWith(key);
        continue;
      }
      if (!queue.has({ key, created })) return null;
      if (queue.isFirst(key)) break;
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

function ifCreatedAt(
  { key, created }: QueuedKey,
  then: readonly EtcdOperation[],
  otherwise: readonly EtcdOperation[] = [],
): EtcdTransaction {
  const keys = { isRange: false, key } as const;
  const compare = { target: 'created', keys, relation: 'equal', number: BigInt(created) } as const;
  return { type: 'transaction', compares: [compare], then, else: otherwise };
}

function deletionOf({ key }: QueuedKey): EtcdOperation {
  return { type: 'delete', keys: { isRange: false, key } };
}

function throwAsExpired(error: unknown): never {
  if (asEtcdError(error)?.code !== GRPC_STATUS.NOT_FOUND) throw error;
  throw KEY_DELETED;
}
