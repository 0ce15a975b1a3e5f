/**
 * L2: shares this node's time among clients by start-time fair queueing. Each client is charged for all work that it
 * causes, in microseconds. While the event loop is late, a client that used a quarter more than the average active
 * client waits until the others have caught up. Its data stays in its socket. On a node that is not busy, no client
 * waits.
 */
import { limits } from '../base/limits.ts';
import type { ClientId } from '../consensus/model/ids.ts';

const LOOP_DELAY_EWMA_WEIGHT = 0.1;
/** A node stays busy for this long after the event loop was last late. */
const BUSY_MS = 1_000;
/** A client counts as active for this long after its last charge. */
const ACTIVE_MS = 200;
const SHARE_UPDATE_MS = 10;
/** How far a client may get ahead of the others. */
const BURST_US = 10_000;
/** How far above the average usage a client may be, because honest clients differ and should not wait. */
const TOLERANCE = 1.25;
/**
 * The fraction of a processor core that all clients together may always use. Other programs on the machine can delay
 * the event loop, too, and clients that use so little are not the cause.
 */
const FREE_SHARE = 0.1;
/** The longest wait. A client closes a connection on which it receives nothing for 15 s. */
const WAIT_MS_MAX = 10_000;
const WAIT_RECHECK_MS = 25;

class Account {
  usedUs = 0;
  chargedMs = 0;
  lastRequestUs = 0;
  /** Charges in advance, for requests that are not executed yet. */
  expectedUs = 0;
}

/** Times are monotonic milliseconds. */
export class ClientFairScheduler {
  readonly #accounts = new Map<ClientId, Account>();
  /** The usage at which a new or idle client starts, so that idle time is not saved up. */
  #fairUs = 0;
  /** The usage of all clients since the last check. */
  #spentUs = 0;
  #updatedMs = 0;
  #averageDelayMs = 0;
  #busyUntilMs = -Infinity;
  /** Whether the node is busy and more than one client is active. */
  #isShared = false;
  #turnUs = 0;

  /** Whether clients have used up their part of this turn of the event loop. */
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
      const least = Math.min(...active.map(({ usedUs }) => usedUs));
      const freeUs = FREE_SHARE * 1_000 * (nowMs - this.#updatedMs);
      const shareUs = Math.max(TOLERANCE * this.#spentUs, freeUs) / active.length;
      this.#fairUs = Math.max(this.#fairUs + shareUs, least);
    } else this.#fairUs = Math.max(this.#fairUs, ...accounts.map(({ usedUs }) => usedUs));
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
   * Charges a request that is being ordered. Its cost is only known after execution. Until then, the client is charged
   * the cost of its previous request, so that dozens of expensive requests cannot be in flight at once.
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

  /** How long a client has to wait before it is served or read again. */
  waitMs(client: ClientId): number {
    const usedUs = this.#accounts.get(client)?.usedUs ?? 0;
    return this.#isShared && usedUs > this.#fairUs + BURST_US ? WAIT_RECHECK_MS : 0;
  }
}
