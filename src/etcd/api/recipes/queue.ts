/**
 * Locks and elections are queues of leased keys with a common prefix. The owner of the oldest key holds the lock, or
 * leads. etcd's client libraries use the same layout, so they can share a queue with this service.
 *
 * W25: a retry has the same lease, and so the same key, as the call that failed, and may run at another server. Two
 * rules let a failed call remove that key without taking the lock from another call:
 *
 * 1. A failed call deletes the key only if the last write to it is its own, and the key had not been first before.
 * 2. A call gets the lock only if the last write was its own at a time when the key was first.
 *
 * After a grant, the last write is therefore the holder's or a later one, and rule 1 allows no deletion.
 */
import { concatBytes, equalBytes, utf8 } from '../../../base/bytes.ts';
import type { EtcdOperation, EtcdTransaction } from '../../machine/transaction-layout.ts';
import type { KeySelector, KeyWrite } from '../../machine/write.ts';
import type { EtcdCaller, WaitingEtcdCaller } from '../calls.ts';
import { asEtcdError, CALL_CANCELLED, EtcdError, etcdError } from '../errors.ts';
import { checkEtcdKey, checkValueSize } from '../kv/check.ts';
import { readRange, type RangeReadResult } from '../kv/history.ts';
import { randomLeaseId } from '../lease/calls.ts';
import { grantLease } from '../lease/permission.ts';
import type { Int64 } from '../messages/numbers.ts';
import { CALL_TIMEOUT_MS, raceWithTimeout, type ServerClock } from '../state/clock.ts';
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
/** How long the server awaits the creation or removal of a key, also after the call has failed. */
const OUTCOME_TIMEOUT_MS = 60_000;
/** As in etcd, a waiter gets the same error whatever has deleted its key. */
const KEY_DELETED = new EtcdError('UNKNOWN', 'etcdserver: the lease expired while waiting');

export interface LockQueueDeps {
  readonly state: EtcdStateReader;
  readonly cluster: CommandProposer;
  readonly cache: LockQueueCache;
  readonly time: ServerClock;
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

/** The write with which a call has joined a queue. */
interface Ticket extends LockQueueEntry {
  readonly modified: number;
  /** Rule 1: the key is known not to have been first before this write. */
  isRemovable: boolean;
}

export class LockQueues {
  readonly #deps: LockQueueDeps;

  constructor(deps: LockQueueDeps) {
    this.#deps = deps;
  }

  /** Adds a key for this lease to the queue, and resolves once it is first. @throws EtcdError */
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
    return this.#deps.cache.use(name, async (queue) => {
      let ticket = await this.#join(put, caller);
      for (;;) {
        try {
          const revision = await this.#wait(queue, ticket, caller);
          if (caller.isOver) throw CALL_CANCELLED;
          if (revision !== null) return { entry: ticket, revision };
        } catch (error) {
          await this.#withinCallTimeout(this.#withdraw(ticket, caller));
          throw error;
        }
        if (ticket.modified === ticket.created) throw KEY_DELETED;
        // This call is a retry, and an earlier call may have removed the key that both used.
        ticket = await this.#join(put, caller).catch(throwAsExpired);
      }
    });
  }

  /** Writes the key. If it exists, it keeps its position. */
  async #join(put: QueuePut, caller: EtcdCaller): Promise<Ticket> {
    for (;;) {
      const ticket = (await this.#create(put, caller)) ?? (await this.#takeOver(put, caller));
      if (ticket !== null) return ticket;
      if (caller.isOver) throw CALL_CANCELLED;
    }
  }

  /** Returns null if the key exists. */
  async #create(put: QueuePut, caller: EtcdCaller): Promise<Ticket | null> {
    const { key, lease } = put;
    const creation = this.#deps.cluster
      .execute(ifRevisionIs(key, 'created', 0, put), caller, OUTCOME_TIMEOUT_MS)
      .then(({ steps, revision }) =>
        steps[0] === 1
          ? { key, lease, created: revision, modified: revision, isRemovable: true }
          : null,
      );
    try {
      return await this.#withinCallTimeout(creation);
    } catch (error) {
      // The cluster may still execute the command, and only its result shows whose key it is.
      void creation.then(
        (ticket) => ticket && this.#withdraw(ticket, caller),
        () => null,
      );
      throw error;
    }
  }

  /** Writes the key of an earlier call, which then cannot remove it. Returns null if the key is gone. */
  async #takeOver(put: QueuePut, caller: EtcdCaller): Promise<Ticket | null> {
    const { key, value, lease } = put;
    const [found] = (await this.#read({ isRange: false, key }, 'known', caller)).writes;
    if (found === undefined) return null;
    // A late write must not undo a `Proclaim`, so it repeats no value.
    const isSame = equalBytes(found.value ?? value, value);
    const entry = { key, lease, created: found.created };
    const modified = await this.#rewrite(entry, isSame ? null : value, caller);
    return modified === null ? null : { ...entry, modified, isRemovable: false };
  }

  /** Returns the revision of the write, or null if the key is gone. A null value keeps the current one. */
  async #rewrite(
    entry: LockQueueEntry,
    value: Uint8Array | null,
    caller: EtcdCaller,
  ): Promise<number | null> {
    // The write would keep the call that now uses the key from removing it.
    if (caller.isOver) throw CALL_CANCELLED;
    const put = { type: 'put', key: entry.key, value, lease: entry.lease } as const;
    const { hasChanged, revision } = await this.write(entry, put, caller);
    return hasChanged ? revision : null;
  }

  /** Rule 1. A key that cannot be removed ends with its lease. */
  async #withdraw(ticket: Ticket, { connection }: EtcdCaller): Promise<void> {
    if (!ticket.isRemovable) return;
    const removal = ifRevisionIs(ticket.key, 'modified', ticket.modified, deletionOf(ticket));
    // The removal is not dropped with the call.
    const cleaner = { isOver: false, connection, writes: 1 };
    await this.#deps.cluster.execute(removal, cleaner, OUTCOME_TIMEOUT_MS).catch(() => undefined);
  }

  #withinCallTimeout<T>(work: Promise<T>): Promise<T> {
    return raceWithTimeout(this.#deps.time, CALL_TIMEOUT_MS, work, () => etcdError('timed-out'));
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
    const command = ifRevisionIs(entry.key, 'created', entry.created, operation);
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
  async #wait(queue: CachedLockQueue, ticket: Ticket, caller: EtcdCaller): Promise<number | null> {
    const { key, created, modified } = ticket;
    for (;;) {
      while (!queue.isValid) await queue.load();
      if (queue.revision < modified) {
        // A JSON caller that has only closed its side of the connection still gets a free lock, so the signal does not
        // end this wait.
        await queue.catchUpWith(key);
        continue;
      }
      if (!queue.has(ticket)) return null;
      if (queue.isFirst(key)) break;
      ticket.isRemovable = true;
      await queue.changed(key, caller.signal);
    }
    // Rule 2.
    if (queue.first?.modified !== modified) return this.#rewrite(ticket, null, caller);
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
    let reported = 0;
    // W17: a function of its own, so that the loop does not keep the leader's value in memory while it waits.
    const reportIfNew = async (seen: QueuedKey | undefined): Promise<void> => {
      const { revision, first } = await this.#confirm(seen, caller);
      if (first === null || first.revision === reported) return;
      reported = first.revision;
      await report(first, revision);
    };
    return this.#deps.cache.use(name, async (queue) => {
      for (;;) {
        while (!queue.isValid) await queue.load();
        const seen = queue.first;
        await reportIfNew(seen);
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

function ifRevisionIs(
  key: Uint8Array,
  target: 'created' | 'modified',
  revision: number,
  operation: EtcdOperation,
): EtcdTransaction {
  const keys = { isRange: false, key } as const;
  const compare = { target, keys, relation: 'equal', number: BigInt(revision) } as const;
  return { type: 'transaction', compares: [compare], then: [operation], else: [] };
}

function deletionOf({ key }: LockQueueEntry): EtcdOperation {
  return { type: 'delete', keys: { isRange: false, key } };
}

function throwAsExpired(error: unknown): never {
  if (asEtcdError(error)?.code !== GRPC_STATUS.NOT_FOUND) throw error;
  throw KEY_DELETED;
}
