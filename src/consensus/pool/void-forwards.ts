/**
 * S4: limits the requests that a voter forwards in vain, because they turn out to be void or repeated (C2). The leader
 * charges the voter for them (L2), so without a limit a client could make the leader stop reading from honest voters.
 */
import { limits } from '../../base/limits.ts';
import type { ClientId } from '../model/ids.ts';
import type { ClientRequest } from '../model/request.ts';

export class VoidForwardLimiter {
  /** When each client has paid off its debt. With a shared debt, one client could have another one refused. */
  readonly #paidAtMs = new Map<ClientId, number>();

  get size(): number {
    return this.#paidAtMs.size;
  }

  charge({ statement: { client }, bytes }: ClientRequest, nowMs: number): void {
    const chargedBytes = Math.max(bytes.length, limits.voidForwardBytesMin);
    const costMs = (1_000 * chargedBytes) / limits.voidForwardBytesPerSecond;
    this.#paidAtMs.set(client, Math.max(this.#paidAtMs.get(client) ?? nowMs, nowMs) + costMs);
  }

  mustWait(client: ClientId, nowMs: number): boolean {
    return nowMs < (this.#paidAtMs.get(client) ?? -Infinity);
  }
}
