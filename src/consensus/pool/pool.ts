/**
 * S4: the client requests that a node keeps until they are executed. Each voter has a bounded share, and each client a
 * bounded part of that share. The pool serves clients round-robin.
 */
import { limits } from '../../base/limits.ts';
import type { FinishedRequest } from '../core.ts';
import type { ClientId, Hash, LogIndex, NodeId, Term } from '../model/ids.ts';
import { lastSequenceNumber, shareBytesOf, type ClientRequest } from '../model/request.ts';
import {
  FORWARD_BATCH_LIMITS,
  ForwardQueue,
  UnorderedRequests,
  type ForwardBatchLimits,
  type PendingRequest,
} from './queues.ts';
import { DeferredRequests } from './deferred.ts';
import { ExecutedSequenceNumbers } from './executed-numbers.ts';

/**
 * The pool space that is used by the requests from one voter (their _origin_), or from one client through that voter.
 */
interface PoolUsage {
  bytes: number;
  requests: number;
}

/** The origin of a leader's spare requests. It is no valid id, so the pool treats them as forwarded ones. */
const SPARE = '' as NodeId;

/**
 * S4: limits the requests that a voter forwards in vain, because they turn out to be void or repeated (C2). The leader
 * charges the voter for them (L2), so without a limit a client could make the leader stop reading from honest voters.
 */
export class VoidForwardLimiter {
  /** Until when the voter refuses each client's requests. Kept per client, so that none can get another refused. */
  readonly #blockedUntilMs = new Map<ClientId, number>();

  get size(): number {
    return this.#blockedUntilMs.size;
  }

  charge({ statement: { client }, bytes }: ClientRequest, nowMs: number): void {
    const chargedBytes = Math.max(bytes.length, limits.voidForwardBytesMin);
    const costMs = (1_000 * chargedBytes) / limits.voidForwardBytesPerSecond;
    const fromMs = Math.max(this.#blockedUntilMs.get(client) ?? nowMs, nowMs);
    this.#blockedUntilMs.set(client, fromMs + costMs);
  }

  mustWait(client: ClientId, nowMs: number): boolean {
    return nowMs < (this.#blockedUntilMs.get(client) ?? -Infinity);
  }
}

export class RequestPool {
  readonly #self: NodeId;
  readonly #shareBytes: number;
  /** S4: a leader takes spare requests until it keeps this much. */
  readonly #spareUntilBytes: number;
  readonly #byDigest = new Map<Hash, PendingRequest>();
  readonly #byClient = new Map<ClientId, Map<Hash, PendingRequest>>();
  /** Requests that this node took from its own clients, in order of arrival. */
  readonly #own = new Map<Hash, PendingRequest>();
  readonly #forwards = new ForwardQueue();
  /** Requests that are in no entry of `#term` yet. */
  readonly #unordered = new UnorderedRequests();
  #term: Term | null = null;
  readonly #usage = new Map<string, PoolUsage>();
  readonly #executedNumbers = new ExecutedSequenceNumbers();
  /** Own requests that were forwarded, and not yet looked up in this node's state. */
  readonly #unchecked = new Map<Hash, ClientRequest>();
  readonly #voidForwards = new VoidForwardLimiter();
  readonly #deferred = new DeferredRequests();
  #bytes = 0;

  constructor(self: NodeId, capacityBytes: number, voters: number) {
    this.#self = self;
    this.#shareBytes = shareBytesOf(capacityBytes, voters);
    this.#spareUntilBytes = Math.min(voters * this.#shareBytes, limits.leaderPipelineBytes);
  }

  get size(): number {
    return this.#byDigest.size;
  }
  get bytes(): number {
    return this.#bytes;
  }

  get clientsWaiting(): number {
    return this.#unordered.clients;
  }

  /** The sizes of the pool's collections, for the simulator's memory checker. */
  get sizes(): Readonly<Record<string, number>> {
    return {
      requests: this.#byDigest.size,
      bytes: this.#bytes,
      clients: this.#byClient.size,
      sums: this.#usage.size,
      own: this.#own.size,
      forwards: this.#forwards.size,
      unordered: this.#unordered.size,
      unchecked: this.#unchecked.size,
      waiting: this.#voidForwards.size,
      deferred: this.#deferred.size,
      ...this.#executedNumbers.sizes,
    };
  }

  /** The total size of those `requests` that `add` would accept from `origin`. The requests must be new to the pool. */
  acceptableBytes(origin: NodeId, requests: readonly ClientRequest[]): number {
    const used = this.#usageOf(origin).bytes;
    const ofClients = new Map<string, PoolUsage>();
    let kept = 0;
    for (const { statement, bytes } of requests) {
      const clientKey = `${origin} ${statement.client}`;
      const ofClient = ofClients.get(clientKey) ?? { ...this.#usageOf(clientKey) };
      if (!this.#fits(bytes.length, used + kept, ofClient)) continue;
      ofClient.bytes += bytes.length;
      ofClient.requests++;
      ofClients.set(clientKey, ofClient);
      kept += bytes.length;
    }
    return kept;
  }

  #usageOf(key: string): Readonly<PoolUsage> {
    return this.#usage.get(key) ?? { bytes: 0, requests: 0 };
  }

  #fits(size: number, used: number, ofClient: Readonly<PoolUsage>): boolean {
    if (used + size > this.#shareBytes) return false;
    if (ofClient.requests >= limits.pendingPerClientMax) return false;
    // One client takes at most half of a share, so that it cannot make others wait on its own.
    const clientBytes = Math.max(limits.requestBytesMax, this.#shareBytes / 2);
    return ofClient.bytes === 0 || ofClient.bytes + size <= clientBytes;
  }

  hasRequestsFrom(origin: NodeId): boolean {
    return this.#usage.has(origin);
  }

  /**
   * C2: whether the request was executed since this process started, or its client has already acknowledged its
   * sequence number.
   */
  wasExecuted({ statement }: ClientRequest): boolean {
    return this.#executedNumbers.has(statement);
  }

  isNew(request: ClientRequest): boolean {
    return !this.#byDigest.has(request.digest) && !this.wasExecuted(request);
  }

  /** Whether this node's share has space for a request of this size, or the request would be the next of its size. */
  isReadyFor(client: ClientId, bytes: number): boolean {
    if (this.#deferred.size === 0 && this.#fitsOwn(client, bytes)) return true;
    return !this.#usage.has(`${this.#self} ${client}`) && !this.#deferred.hasSimilar(client, bytes);
  }

  #fitsOwn(client: ClientId, bytes: number): boolean {
    return this.#fits(
      bytes,
      this.#usageOf(this.#self).bytes,
      this.#usageOf(`${this.#self} ${client}`),
    );
  }

  /**
   * S4: whether a leader may take a request beyond its share, as a _spare_ one, in space that the other voters leave
   * unused. A small share alone would keep too little in flight for long links.
   */
  fitsSpare(client: ClientId, bytes: number): boolean {
    if (this.#deferred.size > 0 || this.#bytes + bytes > this.#spareUntilBytes) return false;
    const requests = this.#byClient.get(client)?.size ?? 0;
    return requests < limits.pendingPerClientMax && !this.#fitsOwn(client, bytes);
  }

  /** Returns whether the request is a spare one now. */
  addSpare(request: ClientRequest, nowMs: number): boolean {
    const known = this.#byDigest.get(request.digest);
    if (known !== undefined) return known.origin === SPARE;
    if (!this.fitsSpare(request.statement.client, request.bytes.length)) return false;
    this.#insert(request, SPARE, nowMs);
    return true;
  }

  /** Keeps or defers a request, unless it was executed. Returns false if it can do neither (S4). */
  add(request: ClientRequest, origin: NodeId, nowMs: number): boolean {
    if (this.wasExecuted(request)) return true;
    const known = this.#byDigest.get(request.digest);
    if (known !== undefined && (known.origin === origin || origin !== this.#self)) return true;
    const client = request.statement.client;
    const isOwn = origin === this.#self;
    if (isOwn && this.#voidForwards.mustWait(client, nowMs)) return false;
    const ofClient = this.#usageOf(`${origin} ${client}`);
    const fits = this.#fits(request.bytes.length, this.#usageOf(origin).bytes, ofClient);
    if (fits && !(isOwn && this.#deferred.size > 0)) {
      this.#insert(request, origin, nowMs);
      return true;
    }
    // A client that has a request in the share is timed already.
    return isOwn && ofClient.requests === 0 && this.#deferred.add(request);
  }

  /** S4: moves deferred requests into this node's share, as far as it has space. Returns whether it moved any. */
  admitDeferred(nowMs: number): boolean {
    const waiting = this.#deferred.size;
    while (this.#deferred.size > 0) {
      const request = this.#deferred.take(this.#shareBytes - this.#usageOf(this.#self).bytes);
      if (request === null) break;
      if (!this.wasExecuted(request)) this.#insert(request, this.#self, nowMs);
    }
    return this.#deferred.size < waiting;
  }

  #insert(request: ClientRequest, origin: NodeId, nowMs: number): void {
    const { client } = request.statement;
    // Another voter may have forwarded the request, before its client sent it to this node directly. From now on this
    // node must answer it, but does not order it twice.
    const known = this.#byDigest.get(request.digest);
    if (known !== undefined) this.#remove(known);
    const orderedIn = known?.orderedIn ?? null;
    const pending: PendingRequest = { request, origin, arrivedAtMs: nowMs, orderedIn };
    this.#byDigest.set(request.digest, pending);
    const lane = this.#byClient.get(client) ?? new Map<Hash, PendingRequest>();
    this.#byClient.set(client, lane.set(request.digest, pending));
    if (orderedIn === null || orderedIn !== this.#term) this.#unordered.add(pending);
    if (origin === this.#self) {
      this.#own.set(request.digest, pending);
      this.#forwards.add(request);
    }
    this.#count(pending, 1);
  }

  #count({ origin, request }: PendingRequest, requests: 1 | -1): void {
    const bytes = requests * request.bytes.length;
    this.#bytes += bytes;
    for (const key of [origin, `${origin} ${request.statement.client}`]) {
      const sum = this.#usage.get(key) ?? { bytes: 0, requests: 0 };
      sum.bytes += bytes;
      sum.requests += requests;
      if (sum.requests === 0) this.#usage.delete(key);
      else this.#usage.set(key, sum);
    }
  }

  #remove(pending: PendingRequest): void {
    const { digest, statement } = pending.request;
    this.#byDigest.delete(digest);
    const ofClient = this.#byClient.get(statement.client);
    ofClient?.delete(digest);
    if (ofClient?.size === 0) this.#byClient.delete(statement.client);
    this.#own.delete(digest);
    this.#unchecked.delete(digest);
    this.#forwards.delete(pending.request);
    this.#unordered.delete(pending);
    this.#count(pending, -1);
  }

  /** Removes a request that is void or was executed before. Returns whether it was waiting. */
  discard(digest: Hash, nowMs: number): boolean {
    const pending = this.#byDigest.get(digest);
    if (pending === undefined) return false;
    if (this.#forwards.wasSent(digest)) this.#voidForwards.charge(pending.request, nowMs);
    this.#remove(pending);
    return true;
  }

  /**
   * Removes a request of the entry at `index`. Also removes the requests of the same session that can no longer execute:
   * those that reuse its sequence numbers, and those that the client has acknowledged (C2, S1).
   */
  executed(done: FinishedRequest, index: LogIndex, nowMs: number): void {
    this.#executedNumbers.executed(done);
    this.#deferred.delete(done.client, done.requestDigest);
    const own = this.#byDigest.get(done.requestDigest);
    if (done.index !== index) this.discard(done.requestDigest, nowMs);
    else if (own !== undefined) this.#remove(own);
    const last = lastSequenceNumber(done);
    for (const pending of this.#byClient.get(done.client)?.values() ?? []) {
      const { first, session } = pending.request.statement;
      if (session !== done.session) continue;
      const end = lastSequenceNumber(pending.request.statement);
      const overlaps = done.index > 0 && first <= last && end >= done.first;
      if (overlaps || first <= done.floor) this.discard(pending.request.digest, nowMs);
    }
  }

  /**
   * Takes the next batch of requests that are not ordered in `term` yet, round-robin by client, and marks them as
   * ordered. Returns none if they total less than `bytesMin` bytes and do not fill a batch.
   */
  nextBatch(term: Term, bytesMin = 0): readonly ClientRequest[] {
    this.#enterTerm(term);
    if (this.#unordered.isSmallBatch(bytesMin)) return [];
    const batch = this.#unordered.take();
    for (const pending of batch) pending.orderedIn = term;
    return batch.map(({ request }) => request);
  }

  /** In a new term, requests that were ordered in another term must be ordered again. */
  #enterTerm(term: Term): void {
    if (term === this.#term) return;
    this.#term = term;
    this.#unordered.clear();
    for (const pending of this.#byDigest.values())
      if (pending.orderedIn !== term) this.#unordered.add(pending);
  }

  /** Records that the request is already in an entry that a new leader inherits. */
  markOrdered(digest: Hash, term: Term): void {
    const pending = this.#byDigest.get(digest);
    if (pending === undefined) return;
    this.#enterTerm(term);
    pending.orderedIn = term;
    this.#unordered.delete(pending);
  }

  /**
   * Returns requests of this node's own clients that were not forwarded since `sinceMs`, and marks them as forwarded.
   */
  nextForward(
    sinceMs: number,
    nowMs: number,
    bounds: ForwardBatchLimits = FORWARD_BATCH_LIMITS,
  ): readonly ClientRequest[] {
    const requests = this.#forwards.next(sinceMs, nowMs, bounds);
    for (const request of requests) this.#unchecked.set(request.digest, request);
    return requests;
  }

  /** The waiting requests that were forwarded since the last call. */
  takeUnchecked(): readonly ClientRequest[] {
    const requests = [...this.#unchecked.values()];
    this.#unchecked.clear();
    return requests;
  }

  /** Marks all requests as never forwarded, because the leader changed or may have missed some. */
  forgetForwards(): void {
    this.#forwards.clear();
    for (const { request } of this.#own.values()) this.#forwards.add(request);
  }

  /** S1, S5: when the oldest waiting request of this node's own clients arrived; null if none waits. */
  oldestMs(except?: ReadonlySet<Hash>): number | null {
    for (const { request, arrivedAtMs } of this.#own.values())
      if (except?.has(request.digest) !== true) return arrivedAtMs;
    return null;
  }

  /**
   * Drops the requests that other voters forwarded. A former leader does not need them, because those voters forward
   * them to the next leader.
   */
  dropForeign(): void {
    for (const pending of [...this.#byDigest.values()]) {
      if (pending.origin !== this.#self) this.#remove(pending);
    }
  }
}
