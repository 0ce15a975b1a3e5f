/**
 * S4: limits the requests that a voter forwards in vain, because they turn out to be void or repeated (C2). The leader
 * charges the voter for them (L2), so without a limit a client could make the leader stop reading from honest voters.
 */
import { limits } from '../../base/limits.ts';
import type { ClientId } from '../model/ids.ts';
import type { ClientRequest } from '../model/request.ts';

export class VoidForwardLimiter {
  /** When the rate limit will have made up for all such requests so far. All clients share it. */
  #paidAtMs = -Infinity;
  readonly #waitsUntilMs = new Map<ClientId, number>();

  get size(): number {
    return this.#waitsUntilMs.size;
  }

  charge({ statement, bytes }: ClientRequest, nowMs: number): void {
    const chargedBytes = Math.max(bytes.length, limits.voidForwardBytesMin);
    const costMs = (1_000 * chargedBytes) / limits.voidForwardBytesPerSecond;
    this.#paidAtMs = Math.max(this.#paidAtMs, nowMs) + costMs;
    this.#waitsUntilMs.set(statement.client, this.#paidAtMs);
  }

  /** Only a client that has sent such a request ever has to wait. */
  mustWait(client: ClientId, nowMs: number): boolean {
    return nowMs < (this.#waitsUntilMs.get(client) ?? -Infinity);
  }
}
