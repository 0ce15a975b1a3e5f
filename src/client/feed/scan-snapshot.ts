/**
 * C19: turns the ordinary pages of a scan into those of one _moment_, the state after one entry. It follows the unread
 * range, and holds the items that others replace there.
 */
import { compareBytes } from '../../base/bytes.ts';
import { MinHeap } from '../../base/min-heap.ts';
import type { KeyInterval } from '../../base/role.ts';
import type { ReadableItem, ReadablePage } from '../api.ts';
import { clientError } from '../error-messages.ts';
import { hasErrorCode, ignoreOutage, type TangaroaError } from '../errors.ts';
import type { CallOptions } from '../ports.ts';
import type { StoredPage } from '../reads/page.ts';
import { itemOfChange, type ChangesPoller } from './changes-poller.ts';
import { HELD_BYTES_MAX, heldBytesOf } from './held-bytes.ts';
import type { FeedWaiter } from './waiter.ts';

export interface ScanSnapshotDeps {
  readonly poller: ChangesPoller;
  /** The snapshot follows the changes until this waiter leaves. */
  readonly waiter: FeedWaiter;
  readonly call: CallOptions;
}

export function snapshotLostError(
  why = 'the nodes no longer have the values that were replaced since it began',
): TangaroaError {
  return clientError('history-lost', (run) => {
    const option = run.hasFlags ? '--no-snapshot' : '{ snapshot: false }';
    const backup = `\`${run.asAdmin('backup')} DIR\` and then \`${run.program} export --backup DIR\` give one moment under any load`;
    return `the scan cannot show one moment, because ${why}: begin again, or let each page show its own moment with ${option}. ${backup}`;
  });
}

function byKey(a: ReadableItem, b: ReadableItem): number {
  return compareBytes(a.key, b.key);
}

export class ScanSnapshot {
  readonly #index: number;
  readonly #deps: ScanSnapshotDeps;
  readonly #held = new MinHeap<ReadableItem>(byKey);
  #heldBytes = 0;
  #unread: KeyInterval;
  /** The held items cover the entries up to this one. */
  #after: number;
  /** Polls take turns, so that no record is sent twice. */
  #lastPoll: Promise<unknown> = Promise.resolve();
  #isFollowing = false;

  /** Names a moment. Returns `first`, an ordinary page of the range, as the first of that moment if it shows it. */
  static async begin(
    range: KeyInterval,
    first: StoredPage,
    deps: ScanSnapshotDeps,
  ): Promise<{ readonly snapshot: ScanSnapshot; readonly page: ReadablePage | null }> {
    const { poller, call } = deps;
    const options = (): CallOptions => call;
    // A quorum keeps replaced records from this query on, and so at the index that the next answer names.
    await poller.read({ range, after: null, replacedOf: 0 }, options);
    const read = { start: range.start, end: first.page.next };
    const since = first.isOrdered
      ? null
      : await poller
          .read({ range: read, after: Number(first.page.index), bytesMax: 0 }, options)
          .catch((error: unknown) => {
            if (hasErrorCode(error, 'history-lost')) return null;
            throw error;
          });
    const { index } = since ?? (await poller.read({ range, after: null, bytesMax: 0 }, options));
    const snapshot = new ScanSnapshot(range, index, deps);
    if (since?.isComplete === true) return { snapshot, page: snapshot.#pass(first.page) };
    snapshot.#startFollowing();
    return { snapshot, page: null };
  }

  private constructor(range: KeyInterval, index: number, deps: ScanSnapshotDeps) {
    this.#unread = range;
    this.#index = index;
    this.#after = index;
    this.#deps = deps;
  }

  get index(): number {
    return this.#index;
  }

  /**
   * Undoes the later changes in the next page, which must show this moment or a later state.
   *
   * @throws TangaroaError
   */
  async undo(page: ReadablePage): Promise<ReadablePage> {
    // Only a complete answer that was asked for after the page has come covers all that the page shows.
    while (!(await this.#advance()));
    const firstLater = BigInt(this.#index + 1) << 32n;
    const items = page.items.filter(({ revision }) => revision < firstLater);
    const unchanged = items.length;
    for (let item = this.#held.first; item !== undefined; item = this.#held.first) {
      if (page.next !== null && compareBytes(item.key, page.next) >= 0) break;
      this.#held.removeFirst();
      this.#heldBytes -= heldBytesOf(item);
      items.push(item);
    }
    if (items.length === unchanged) return this.#pass({ ...page, items });
    // An item that was replaced after the page was read is there twice.
    const isFirst = (item: ReadableItem, at: number): boolean =>
      at === 0 || byKey(items[at - 1] as ReadableItem, item) !== 0;
    return this.#pass({ ...page, items: items.sort(byKey).filter(isFirst) });
  }

  #pass(page: ReadablePage): ReadablePage {
    if (page.next !== null) {
      this.#unread = { start: page.next, end: this.#unread.end };
      this.#startFollowing();
    }
    return { ...page, index: BigInt(this.#index) };
  }

  #startFollowing(): void {
    if (this.#isFollowing) return;
    this.#isFollowing = true;
    // The next page repeats the poll that has failed here, and reports its error.
    this.#follow().catch(() => (this.#isFollowing = false));
  }

  /** Keeps up with the changes while the caller is busy with a page. */
  async #follow(): Promise<void> {
    const { waiter, call } = this.#deps;
    const { signal } = call;
    while (!waiter.hasLeft) {
      const replacedOf = this.#index;
      await waiter.untilChanged({ range: this.#unread, after: this.#after, replacedOf, signal });
      while (!waiter.hasLeft && (await this.#advance().catch(ignoreOutage)) === false);
    }
  }

  /** Returns whether it has caught up. */
  #advance(): Promise<boolean> {
    const poll = (): Promise<boolean> => this.#poll();
    const polled = this.#lastPoll.then(poll, poll);
    this.#lastPoll = polled;
    return polled;
  }

  async #poll(): Promise<boolean> {
    const { poller, call } = this.#deps;
    if (this.#heldBytes > HELD_BYTES_MAX)
      throw snapshotLostError('over 64 MiB of its unread items were replaced');
    const read = { range: this.#unread, after: this.#after, replacedOf: this.#index };
    const batch = await poller
      .read(read, () => call)
      .catch((error: unknown) => {
        throw hasErrorCode(error, 'history-lost') ? snapshotLostError() : error;
      });
    for (const item of batch.changes.map(itemOfChange)) {
      if (compareBytes(item.key, this.#unread.start) < 0) continue;
      this.#held.add(item);
      this.#heldBytes += heldBytesOf(item);
    }
    this.#after = batch.index;
    return batch.isComplete;
  }
}
