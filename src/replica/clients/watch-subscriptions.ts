/**
 * C9: serves clients that watch keys. A client subscribes with a list of queries. For each query, the node sends one
 * notification, when the query's result first changes.
 */
import { equalBytes, prefixRange } from '../../base/bytes.ts';
import { limits } from '../../base/limits.ts';
import { SharedBudget } from '../../base/shared-budget.ts';
import { PrefixTree } from '../../base/prefix-tree.ts';
import type { ClientId, LogIndex } from '../../consensus/model/ids.ts';
import {
  encodeWatchNotification,
  resultDigestPrefix,
  type WatchedRead,
  type WatchQuery,
} from '../../wire/watch-query.ts';
import type { ClientConnection } from '../ports.ts';
import { readKeyOf, type ClientResponder, type ReceivedRead } from './client-responder.ts';
import type { QueuedRead } from './read-queue.ts';
import type { ReplicaComponentDeps } from '../replica-deps.ts';
import { WORK_COST_US } from '../work.ts';

/** The memory that a watched query takes besides its bytes, so that the bound on bytes also holds for short queries. */
const WATCHER_BYTES = 768;

/** A client's watch request. `open` holds its queries that have not yet been reported as changed. */
interface Subscription {
  readonly read: ReceivedRead;
  readonly since: number;
  readonly untilMs: number;
  readonly watched: readonly WatchedRead[];
  readonly open: Map<number, WatchedRead>;
  /** The indexes of the queries whose results may have changed. */
  readonly due: Set<number>;
  /** X3: for each query index, the time at which a record in that query's result expires. */
  readonly expiries: Map<number, number>;
  isEvaluating: boolean;
}

/** The queries that watch one key or prefix: for each subscription, the indexes of these queries. */
type Watchers = Map<Subscription, Set<number>>;

export interface WatchSubscriptionsDeps extends Pick<
  ReplicaComponentDeps,
  'machine' | 'context' | 'roleOf' | 'nowMs'
> {
  readonly responder: Pick<ClientResponder, 'readReply'>;
  readonly charge: (client: ClientId, us: number) => void;
  readonly enqueueRead: (client: ClientId, read: QueuedRead) => void;
}

export class WatchSubscriptions {
  readonly #deps: WatchSubscriptionsDeps;
  /** By client, and then by `readKeyOf`. */
  readonly #subscriptions = new Map<ClientId, Map<string, Subscription>>();
  readonly #keyWatchers = new PrefixTree<Watchers>();
  readonly #prefixWatchers = new PrefixTree<Watchers>();
  /**
   * The groups of watchers that the current entry has already marked as due. This avoids repeated work when an entry
   * writes many keys with the same prefix.
   */
  readonly #marked = new Set<Watchers>();
  readonly #due = new Set<Subscription>();
  readonly #budget = new SharedBudget<ClientId, Subscription>(limits.watchedBytesMax, (evicted) => {
    this.#remove(evicted.read.from.client, evicted);
    this.#notify(evicted.read, []);
  });

  constructor(deps: WatchSubscriptionsDeps) {
    this.#deps = deps;
  }

  subscribe(read: ReceivedRead, query: WatchQuery): void {
    if (!this.#add(read, query)) this.#notify(read, []);
  }

  /** Returns false if a limit is reached. */
  #add(read: ReceivedRead, { since, watched }: WatchQuery): boolean {
    const { client } = read.from;
    const key = readKeyOf(read);
    const ofClient = this.#subscriptions.get(client) ?? new Map<string, Subscription>();
    // Replace an earlier copy: a client repeats its subscription if notifications may have been lost.
    const earlier = ofClient.get(key);
    if (earlier !== undefined) this.#remove(client, earlier);
    const { subscriptionsPerClientMax, watchedMs } = limits;
    if (ofClient.size >= subscriptionsPerClientMax) return false;
    const open = new Map(watched.entries());
    const untilMs = this.#deps.nowMs() + watchedMs;
    const due = new Set(open.keys());
    const expiries = new Map<number, number>();
    const subscription = {
      read,
      since,
      untilMs,
      watched,
      open,
      due,
      expiries,
      isEvaluating: false,
    };
    if (!this.#budget.add(client, subscription, costOf(read, watched))) return false;
    this.#subscriptions.set(client, ofClient.set(key, subscription));
    for (const [queryIndex, one] of watched.entries()) {
      const watchers = this.#register(subscription, queryIndex, one);
      if (isUnchanged(one, subscription, watchers)) due.delete(queryIndex);
    }
    // The queries are registered before they are evaluated, so that no write is missed.
    if (due.size > 0) this.#scheduleEvaluation(subscription);
    return true;
  }

  /** Called when an entry writes or deletes a key. */
  wrote(key: Uint8Array): void {
    if (this.#subscriptions.size === 0) return;
    this.#mark(this.#keyWatchers.get(key));
    this.#prefixWatchers.visitPrefixes(key, this.#mark);
  }

  /** Called when reads see all writes of the last entry. */
  applied(): void {
    this.#marked.clear();
    for (const subscription of this.#due) this.#scheduleEvaluation(subscription);
  }

  /**
   * Drops subscriptions that their clients have not renewed, and re-evaluates queries whose results contain an expired
   * record.
   */
  tick(): void {
    const nowMs = this.#deps.nowMs();
    for (const [client, ofClient] of this.#subscriptions)
      for (const subscription of ofClient.values())
        if (subscription.untilMs <= nowMs) this.#remove(client, subscription);
        else this.#expire(subscription, nowMs);
    this.applied();
  }

  #expire(subscription: Subscription, nowMs: number): void {
    for (const [queryIndex, expiresMs] of subscription.expiries)
      if (expiresMs <= nowMs) {
        subscription.expiries.delete(queryIndex);
        subscription.due.add(queryIndex);
        this.#due.add(subscription);
      }
  }

  drop({ client, connection }: ClientConnection): void {
    for (const subscription of this.#subscriptions.get(client)?.values() ?? [])
      if (subscription.read.from.connection === connection) this.#remove(client, subscription);
  }

  clear(): void {
    for (const [client, ofClient] of this.#subscriptions)
      for (const subscription of ofClient.values()) this.#remove(client, subscription);
  }

  /**
   * Where the watchers of this key range are kept: the tree for single keys or the tree for prefixes, and the key in
   * that tree.
   */
  #groupOf({ start, end }: WatchedRead): readonly [PrefixTree<Watchers>, Uint8Array] {
    const isKey = end?.at(-1) === 0 && equalBytes(end.subarray(0, -1), start);
    return isKey ? [this.#keyWatchers, start] : [this.#prefixWatchers, prefixOf(start, end)];
  }

  /** Registers a query as a watcher of its keys, and returns all watchers of the same keys. */
  #register(subscription: Subscription, queryIndex: number, watched: WatchedRead): Watchers {
    const [group, name] = this.#groupOf(watched);
    let watchers = group.get(name);
    if (watchers === undefined) group.set(name, (watchers = new Map()));
    const queryIndexes = watchers.get(subscription) ?? new Set();
    return watchers.set(subscription, queryIndexes.add(queryIndex));
  }

  #unregister(subscription: Subscription, watched: WatchedRead): void {
    const [group, name] = this.#groupOf(watched);
    const watchers = group.get(name);
    watchers?.delete(subscription);
    if (watchers?.size === 0) group.delete(name);
  }

  #remove(client: ClientId, subscription: Subscription): void {
    const ofClient = this.#subscriptions.get(client);
    const key = readKeyOf(subscription.read);
    // The client may have replaced the subscription in the meantime.
    if (ofClient?.get(key) !== subscription) return;
    ofClient.delete(key);
    if (ofClient.size === 0) this.#subscriptions.delete(client);
    for (const watched of subscription.watched) this.#unregister(subscription, watched);
    subscription.open.clear();
    this.#due.delete(subscription);
    this.#budget.delete(client, subscription);
  }

  readonly #mark = (watchers: Watchers | undefined): void => {
    if (watchers === undefined || this.#marked.has(watchers)) return;
    this.#marked.add(watchers);
    for (const [subscription, queryIndexes] of watchers) {
      for (const queryIndex of queryIndexes) subscription.due.add(queryIndex);
      this.#due.add(subscription);
    }
  };

  #scheduleEvaluation(subscription: Subscription): void {
    this.#due.add(subscription);
    if (subscription.isEvaluating || this.#deps.machine.applied.index < subscription.since) return;
    const { client } = subscription.read.statement;
    subscription.isEvaluating = true;
    this.#deps.enqueueRead(client, {
      run: () => this.#evaluate(subscription),
      // The subscription is still due, so the next `tick` tries again.
      refuse: () => (subscription.isEvaluating = false),
    });
  }

  /**
   * Runs the subscription's due queries with the client's current permissions, and notifies the client of changed
   * results.
   */
  async #evaluate(subscription: Subscription): Promise<void> {
    const { read, open, due } = subscription;
    const { machine, context, roleOf, charge, nowMs } = this.#deps;
    const { client } = read.statement;
    this.#due.delete(subscription);
    const changed: number[] = [];
    let spentUs = 0;
    for (const queryIndex of [...due]) {
      // L2: the other queries stay due, and wait behind the reads of other clients.
      if (spentUs >= limits.turnUs) break;
      due.delete(queryIndex);
      const watched = open.get(queryIndex);
      if (watched === undefined) continue;
      const requester = { id: client, role: roleOf(client) ?? '' };
      const { result, work, holdsMs = Infinity } = await machine.query(watched.query, requester);
      const us = work * WORK_COST_US.operation + result.length * WORK_COST_US.byteAnswered;
      charge(client, us);
      spentUs += us;
      subscription.expiries.delete(queryIndex);
      if (holdsMs < Infinity) subscription.expiries.set(queryIndex, nowMs() + holdsMs);
      if (resultDigestPrefix(context.digest(result)) === watched.seen) continue;
      open.delete(queryIndex);
      subscription.expiries.delete(queryIndex);
      changed.push(queryIndex);
    }
    subscription.isEvaluating = false;
    if (changed.length > 0) this.#notify(read, changed);
    // Once all its queries were reported as changed, the subscription ends. The client will subscribe again.
    if (open.size === 0) this.#remove(client, subscription);
    else if (due.size > 0) this.#scheduleEvaluation(subscription);
  }

  #notify(read: ReceivedRead, changed: readonly number[]): void {
    const { machine, responder } = this.#deps;
    responder.readReply(read, machine.applied.index as LogIndex, encodeWatchNotification(changed));
  }
}

function costOf({ query }: ReceivedRead, watched: readonly WatchedRead[]): number {
  return query.length + watched.length * WATCHER_BYTES;
}

/**
 * Whether a new subscription can skip evaluating a query, because an older subscription of the same client shows that
 * the result is unchanged. A result that can expire is always evaluated again, because this node's clock may have been
 * adjusted.
 */
function isUnchanged(
  { query, seen }: WatchedRead,
  subscription: Subscription,
  watchers: Watchers,
): boolean {
  const { client } = subscription.read.statement;
  // To bound the work, compare only the first query that each subscription has for these keys.
  for (const [other, [queryIndex = 0]] of watchers) {
    if (other === subscription || other.isEvaluating || other.read.statement.client !== client)
      continue;
    const same = other.open.get(queryIndex);
    const isCertain = !other.due.has(queryIndex) && !other.expiries.has(queryIndex);
    if (isCertain && same?.seen === seen && equalBytes(same.query, query)) return true;
  }
  return false;
}

/** A prefix that all keys from `start` up to `end` share. Keys outside that range may have the prefix too. */
function prefixOf(start: Uint8Array, end: Uint8Array | null): Uint8Array {
  const { end: last } = prefixRange(start);
  const isPrefix = end === null || last === null ? end === last : equalBytes(end, last);
  if (isPrefix) return start;
  const length = start.findIndex((byte, at) => byte !== end?.[at]);
  return length < 0 ? start : start.subarray(0, length);
}
