/**
 * L2: shares this node's CPU time among clients by start-time fair queueing. Each client is charged, in microseconds,
 * for all work that it causes. The node counts as busy while its event loop lags. Then a client that has used 25% more
 * than the average active client waits until the others have caught up, and its data stays in its socket. On a node
 * that is not busy, no client waits.
 */
import { maxOf, minOf } from '../../base/collections.ts';
import { limits } from '../../base/limits.ts';
import type { ClientId } from '../../consensus/model/ids.ts';

const LOOP_DELAY_EWMA_WEIGHT = 0.1;
/** A node counts as busy for this long after its event loop last lagged. */
const BUSY_MS = 1_000;
/** A client counts as active for this long after its last charge. */
const ACTIVE_MS = 200;
const SHARE_UPDATE_MS = 10;
/** How much CPU time a client may use beyond its fair share before it has to wait. */
const BURST_US = 10_000;
/**
 * A client's fair share is this multiple of the average usage, because honest clients differ and should not have to
 * wait.
 */
const TOLERANCE = 1.25;
/**
 * The fraction of a processor core that all clients together may always use. If clients use less, they are not what
 * delays the event loop; other programs may be.
 */
const FREE_SHARE = 0.1;
/** The longest wait. A client closes a connection on which it receives nothing for 15 s. */
const WAIT_MS_MAX = 10_000;
export const WAIT_RECHECK_MS = 25;

class Account {
  usedUs = 0;
  chargedMs = 0;
  lastRequestUs = 0;
  /** What the client was charged in advance for requests that are not executed yet. */
  expectedUs = 0;
}

/** Times are monotonic milliseconds. */
export class ClientFairScheduler {
  readonly #accounts = new Map<ClientId, Account>();
  /**
   * The virtual time of fair queueing. A new or idle client starts at this usage, so it cannot save up credit while
   * idle.
   */
  #fairUs = 0;
  /** The usage of all clients since the shares were last updated. */
  #spentUs = 0;
  #updatedMs = 0;
  #averageDelayMs = 0;
  #busyUntilMs = -Infinity;
  /** Whether the node is busy and more than one client is active. */
  #isShared = false;
  #turnUs = 0;

  /** Whether clients have used up their time budget for this turn of the event loop. */
  get isTurnOver(): boolean {
    return this.#turnUs >= limits.turnUs;
  }

  /** Begins a turn of the event loop, which started `lateMs` late. */
  beginTurn(lateMs: number, nowMs: number): void {
    this.#turnUs = 0;
    this.#averageDelayMs += LOOP_DELAY_EWMA_WEIGHT * (lateMs - this.#averageDelayMs);
    if (this.#averageDelayMs > limits.turnLateMs) this.#busyUntilMs = nowMs + BUSY_MS;
    if (nowMs - this.#updatedMs >= SHARE_UPDATE_MS) this.#updateShares(nowMs);
  }

  #updateShares(nowMs: number): void {
    for (const [client, { chargedMs }] of this.#accounts)
      if (nowMs - chargedMs > WAIT_MS_MAX) this.#accounts.delete(client);
    const accounts = [...this.#accounts.values()];
    const active = accounts.filter(({ chargedMs }) => nowMs - chargedMs < ACTIVE_MS);
    this.#isShared = nowMs < this.#busyUntilMs && active.length > 1;
    if (this.#isShared) {
      const least = minOf(active.map(({ usedUs }) => usedUs));
      const freeUs = FREE_SHARE * 1_000 * (nowMs - this.#updatedMs);
      const shareUs = Math.max(TOLERANCE * this.#spentUs, freeUs) / active.length;
      this.#fairUs = Math.max(this.#fairUs + shareUs, least);
    } else
      this.#fairUs = maxOf(
        accounts.map(({ usedUs }) => usedUs),
        this.#fairUs,
      );
    this.#spentUs = 0;
    this.#updatedMs = nowMs;
  }

  charge(client: ClientId, us: number, nowMs: number): void {
    const account = this.#accounts.get(client) ?? new Account();
    this.#accounts.set(client, account);
    account.usedUs = Math.max(account.usedUs, this.#fairUs) + us;
    account.chargedMs = nowMs;
    this.#spentUs += us;
    this.#turnUs += us;
  }

  /**
   * Charges a client in advance for a request that is being ordered, so that it cannot have dozens of expensive
   * requests in flight. The real cost is known only after execution, so the cost of the client's previous request
   * serves as the estimate.
   */
  ordered(client: ClientId, nowMs: number): void {
    const { lastRequestUs } = this.#accounts.get(client) ?? new Account();
    this.charge(client, lastRequestUs, nowMs);
    (this.#accounts.get(client) as Account).expectedUs += lastRequestUs;
  }

  /** Charges the actual cost of an executed request, whichever node ordered it. */
  executed(client: ClientId, us: number, nowMs: number): void {
    const { expectedUs } = this.#accounts.get(client) ?? new Account();
    const chargedUs = Math.min(us, expectedUs);
    this.charge(client, us - chargedUs, nowMs);
    const account = this.#accounts.get(client) as Account;
    account.lastRequestUs = us;
    account.expectedUs -= chargedUs;
  }

  /** How long to pause before the client is served, or its socket is read, again; 0 if it need not wait. */
  waitMs(client: ClientId): number {
    const usedUs = this.#accounts.get(client)?.usedUs ?? 0;
    return this.#isShared && usedUs > this.#fairUs + BURST_US ? WAIT_RECHECK_MS : 0;
  }
}
