/** The queues of the request pool. The cost of taking requests does not depend on the size of the pool. */
import { limits } from '../../base/limits.ts';
import type { ClientId, Hash, NodeId, Term } from '../model/ids.ts';
import { batchedBytesOf, fitsBatch, type ClientRequest } from '../model/request.ts';

export interface PendingRequest {
  readonly request: ClientRequest;
  /** The voter whose share holds the request: this node for its own clients, otherwise the voter that forwarded it. */
  readonly origin: NodeId;
  readonly arrivedAtMs: number;
  /** The term in which this node, as leader, put the request into an entry or found it in one; null until then. */
  orderedIn: Term | null;
}

/** Requests that are in no entry of this term yet, taken round-robin by client. */
export class UnorderedRequests {
  /** One queue for each client that has requests, in round-robin order. */
  readonly #lanes = new Map<ClientId, Map<Hash, PendingRequest>>();
  #requests = 0;
  #bytes = 0;

  get clients(): number {
    return this.#lanes.size;
  }

  get size(): number {
    return this.#requests;
  }

  add(pending: PendingRequest): void {
    const { client } = pending.request.statement;
    const lane = this.#lanes.get(client) ?? new Map<Hash, PendingRequest>();
    this.#lanes.set(client, lane.set(pending.request.digest, pending));
    this.#requests++;
    this.#bytes += batchedBytesOf(pending.request);
  }

  delete(pending: PendingRequest): void {
    const { client } = pending.request.statement;
    const lane = this.#lanes.get(client);
    if (lane?.delete(pending.request.digest) !== true) return;
    if (lane.size === 0) this.#lanes.delete(client);
    this.#requests--;
    this.#bytes -= batchedBytesOf(pending.request);
  }

  clear(): void {
    this.#lanes.clear();
    this.#requests = 0;
    this.#bytes = 0;
  }

  isSmallBatch(bytesMin: number): boolean {
    const fits = this.#bytes <= limits.batchBytesTarget;
    return this.#bytes < bytesMin && fits && this.#requests < limits.requestsPerBatchTarget;
  }

  /** Takes the next batch: requests that fit its bounds, or a single larger one. */
  take(): readonly PendingRequest[] {
    const batch: PendingRequest[] = [];
    let bytes = 0;
    for (let [next] = this.#lanes; next !== undefined; [next] = this.#lanes) {
      const [client, lane] = next;
      const pending = lane.values().next().value as PendingRequest;
      bytes += batchedBytesOf(pending.request);
      if (!fitsBatch(batch.length + 1, bytes)) break;
      batch.push(pending);
      this.delete(pending);
      // Moves the client to the end of the round-robin order.
      if (this.#lanes.delete(client)) this.#lanes.set(client, lane);
    }
    return batch;
  }
}

/** Bounds of one message that forwards requests to a leader. A single request may exceed them. */
export interface ForwardBatchLimits {
  readonly requests: number;
  readonly bytes: number;
}

export const FORWARD_BATCH_LIMITS: ForwardBatchLimits = {
  requests: limits.requestsPerBatchTarget,
  bytes: limits.batchBytesMax,
};

/** Requests of this node's own clients, ordered by the time at which they were last forwarded to the leader. */
export class ForwardQueue {
  /** Requests that were not yet forwarded to this leader, in order of arrival. */
  readonly #fresh = new Map<Hash, ClientRequest>();
  /** Forwarded requests with the time of the last forward, the earliest first. */
  readonly #sent = new Map<Hash, { readonly request: ClientRequest; readonly atMs: number }>();

  get size(): number {
    return this.#fresh.size + this.#sent.size;
  }

  add(request: ClientRequest): void {
    this.#fresh.set(request.digest, request);
  }

  wasSent(digest: Hash): boolean {
    return this.#sent.has(digest);
  }

  delete({ digest }: ClientRequest): void {
    this.#fresh.delete(digest);
    this.#sent.delete(digest);
  }

  clear(): void {
    this.#fresh.clear();
    this.#sent.clear();
  }

  /** Requests not forwarded since `sinceMs`, oldest first: as many as fit the bounds, or a single larger one. */
  next(sinceMs: number, nowMs: number, bounds: ForwardBatchLimits): readonly ClientRequest[] {
    const due: ClientRequest[] = [];
    let bytes = 0;
    for (const request of this.#due(sinceMs)) {
      bytes += request.bytes.length;
      const full = bytes > bounds.bytes || due.length >= bounds.requests;
      if (due.length > 0 && full) break;
      due.push(request);
    }
    for (const request of due) {
      this.delete(request);
      this.#sent.set(request.digest, { request, atMs: nowMs });
    }
    return due;
  }

  *#due(sinceMs: number): Generator<ClientRequest> {
    for (const { request, atMs } of this.#sent.values()) {
      if (atMs > sinceMs) break;
      yield request;
    }
    yield* this.#fresh.values();
  }
}
