/**
 * S4: the requests that wait for space in a voter's share, at most one for each client. Without this queue, a few
 * clients could keep the share full, and the voter would never time another client's request. The order is that of
 * weighted fair queueing: a small request overtakes large ones, but cannot starve them.
 */
import { limits } from '../../base/limits.ts';
import type { ClientId, Hash } from '../model/ids.ts';
import type { ClientRequest } from '../model/request.ts';

interface Deferred {
  readonly request: ClientRequest;
  /** The value of `#servedBytes` at which the request has had its fair share. */
  readonly finish: number;
}

export class DeferredRequests {
  readonly #byClient = new Map<ClientId, Deferred>();
  /** The number of requests, by the leading zeros of their size. */
  readonly #countsBySize = new Uint16Array(32);
  #bytes = 0;
  /** The virtual time: the bytes that a client would have got by now, if it had always been waiting. */
  #servedBytes = 0;

  get size(): number {
    return this.#byClient.size;
  }

  /** Whether a request of this client waits, or one whose size has the same power of two. */
  hasSimilar(client: ClientId, bytes: number): boolean {
    return this.#byClient.has(client) || (this.#countsBySize[Math.clz32(bytes)] ?? 0) > 0;
  }

  /** Returns whether the request waits now. */
  add(request: ClientRequest): boolean {
    const { client } = request.statement;
    const waiting = this.#byClient.get(client);
    if (waiting !== undefined) return waiting.request.digest === request.digest;
    const { length } = request.bytes;
    const isSmall = length <= limits.deferredBytesMax / limits.clientsMax;
    if (!isSmall && this.#bytes + length > limits.deferredBytesMax) return false;
    this.#byClient.set(client, { request, finish: this.#servedBytes + length });
    this.#count(length, 1);
    return true;
  }

  delete(client: ClientId, digest: Hash): void {
    const waiting = this.#byClient.get(client);
    if (waiting?.request.digest !== digest) return;
    this.#byClient.delete(client);
    this.#count(waiting.request.bytes.length, -1);
  }

  #count(bytes: number, delta: 1 | -1): void {
    const at = Math.clz32(bytes);
    this.#countsBySize[at] = (this.#countsBySize[at] ?? 0) + delta;
    this.#bytes += delta * bytes;
  }

  /** Takes the next request, if it has at most `bytesMax` bytes. */
  take(bytesMax: number): ClientRequest | null {
    let next: Deferred | null = null;
    for (const each of this.#byClient.values())
      if (next === null || each.finish < next.finish) next = each;
    if (next === null || next.request.bytes.length > bytesMax) return null;
    const { request } = next;
    this.#servedBytes += request.bytes.length / this.#byClient.size;
    this.delete(request.statement.client, request.digest);
    return request;
  }
}
