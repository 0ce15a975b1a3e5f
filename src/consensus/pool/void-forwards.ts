/**
 * S4: limits the requests that a voter forwards in vain, because they turn out to be void or repeated (C2). The leader
 * charges the voter for them (L2), so without a limit a client could make the leader stop reading from honest voters.
 */
import { limits } from '../../base/limits.ts';
import type { ClientId } from '../model/ids.ts';
import type { ClientRequest } from '../model/request.ts';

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
