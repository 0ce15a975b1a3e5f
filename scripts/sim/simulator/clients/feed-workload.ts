/** A workload for the client library that writes a few keys, and follows, watches and scans them (C18, C19). */
import type { Item, KeyChange, Operation } from '../../../../src/client/api.ts';
import type { TangaroaClient } from '../../../../src/client/client.ts';
import { hasErrorCode, TangaroaError } from '../../../../src/client/errors.ts';
import type { PageOfScan } from '../../../../src/client/feed/scan.ts';
import { FEED_PREFIX, type FeedChecker } from '../checkers/feeds.ts';
import type { SimClientEnvironment } from './environment.ts';

const RANGE = { prefix: FEED_PREFIX };
const KEYS = 8;
const TTLS_MS = [50, 400, 3_000];
/** Two of these are records for the ring of large ones. The last makes a watch read its prefix again. */
const VALUE_BYTES = [0, 0, 0, 0, 0, 0, 100, 100, 9_000];
const PAUSES_MS = [0, 0, 30, 300];

export class FeedWorkload {
  readonly #world: SimClientEnvironment;
  readonly #checker: FeedChecker;
  /** The last index that the feed has reached; null before its first batch. */
  #position: { readonly index: number; readonly cursor: string } | null = null;
  #watched: readonly Item[] | null = null;
  #values = 0;

  constructor(world: SimClientEnvironment) {
    this.#world = world;
    this.#checker = world.checkers.requests.feeds;
  }

  /** Whether the feed and the watch have the newest change. X3: they must make the cluster delete what has expired. */
  get isUpToDate(): boolean {
    const { history } = this.#checker;
    const [items, index] = [this.#watched, history.lastIndex];
    if (items === null || (this.#position?.index ?? -1) < index) return false;
    if (history.nextExpiryMs <= this.#world.wallMs()) return false;
    return history.checkState({ items, index, isExact: true }) === null;
  }

  followAll(library: TangaroaClient): void {
    this.#repeat(() => this.#follow(library));
    this.#repeat(() => this.#watch(library));
  }

  /** A long outage can fail the first read of a feed or a watch. Any other error fails the run. */
  #repeat(run: () => Promise<void>): void {
    const { scheduler } = this.#world;
    const again = (error?: Error): void =>
      scheduler.after(0, () => {
        if (error !== undefined && !(error instanceof TangaroaError && error.retryable))
          throw error;
        this.#repeat(run);
      });
    run().then(() => again(), again);
  }

  /** Follows the keys for a while, like a program that restarts and resumes at its cursor. */
  async #follow(library: TangaroaClient): Promise<void> {
    const { random } = this.#world;
    // Otherwise most feeds would load only before the first write.
    if (random.chance(1, 3)) this.#position = null;
    const initial = random.chance(2, 3);
    const loading: (readonly KeyChange[])[] = [];
    let start = this.#checker.begin();
    try {
      const options = { after: this.#position?.cursor, initial };
      for await (const batch of library.ranges.changes(RANGE, options, random.between(1, 4))) {
        const [index, { changes, cursor }] = [Number(batch.index), batch];
        if (this.#position !== null) this.#checker.batch(this.#position.index, index, changes);
        else if (!initial) this.#checker.started(start, index, changes);
        else loading.push(changes);
        if (cursor === null) {
          await this.#pause();
          continue;
        }
        if (loading.length > 0) this.#checker.loaded(start, index, loading.splice(0));
        this.#position = { index, cursor };
        await this.#pause();
        if (random.chance(1, 10)) return;
        start = this.#checker.begin();
      }
    } catch (error) {
      if (!hasErrorCode(error, 'history-lost')) throw error;
      this.#checker.lost('a feed', start);
      this.#position = null;
    }
  }

  async #watch(library: TangaroaClient): Promise<void> {
    let start = this.#checker.begin();
    const pageItems = this.#world.random.pick([1, 3, KEYS + 1]);
    for await (const { items, index } of library.ranges.watch(FEED_PREFIX, {}, pageItems)) {
      this.#checker.state('a watch', start, { items, index: Number(index), isExact: false });
      this.#watched = items;
      await this.#pause();
      start = this.#checker.begin();
    }
  }

  /** Makes a random transaction or scan. */
  async call(library: TangaroaClient, timeoutMs: number): Promise<void> {
    const { random } = this.#world;
    if (random.chance(1, 4)) return this.#scan(library, timeoutMs);
    await this.#write(library, timeoutMs);
  }

  async #write(library: TangaroaClient, timeoutMs: number): Promise<void> {
    const { random, plan } = this.#world;
    const then = Array.from({ length: random.between(1, 5) }, (): Operation => {
      const key = `${FEED_PREFIX}${random.below(KEYS)}`;
      if (random.chance(1, 4)) return { type: 'delete', key };
      const value = `value ${++this.#values}`.padEnd(random.pick(VALUE_BYTES), '.');
      const ttlMs = plan.expiry && random.chance(1, 4) ? random.pick(TTLS_MS) : undefined;
      return { type: 'put', key, value, ttlMs };
    });
    await library.transaction({ then }, { timeoutMs });
  }

  /** Writes beside each page, so that a page and a write may share an entry. */
  async #scan(library: TangaroaClient, timeoutMs: number): Promise<void> {
    const { random } = this.#world;
    const start = this.#checker.begin();
    const options = { pageSize: random.between(1, 4), timeoutMs };
    const pages = library.ranges.pages(RANGE, options)[Symbol.asyncIterator]();
    const items: Item[] = [];
    let index: number | null = null;
    try {
      for (let count = 1; ; count++) {
        const next = pages.next();
        await Promise.allSettled([next, random.chance(1, 2) && this.#write(library, timeoutMs)]);
        const page = (await next).value as PageOfScan;
        index ??= Number(page.index);
        items.push(...page.items);
        if (page.next === null)
          return this.#checker.state('a scan', start, { items, index, isExact: count > 1 });
        await this.#pause();
      }
    } catch (error) {
      if (!hasErrorCode(error, 'history-lost')) throw error;
      this.#checker.lost('a scan', start);
    }
  }

  #pause(): Promise<void> {
    const { scheduler, random } = this.#world;
    return new Promise((resolve) => scheduler.after(random.pick(PAUSES_MS), resolve));
  }
}
