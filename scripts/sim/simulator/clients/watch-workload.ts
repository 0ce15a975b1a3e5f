/** A workload for the client library that puts, reads and watches values, some of which expire (C9, X1). */
import { utf8 } from '../../../../src/base/bytes.ts';
import type { GetAnswer } from '../../../../src/client/api.ts';
import type { TangaroaClient } from '../../../../src/client/client.ts';
import { TangaroaError } from '../../../../src/client/errors.ts';
import type { ClientId } from '../../../../src/consensus/model/ids.ts';
import { WATCHED_KEYS, type ReadValueChecker } from '../checkers/read-values.ts';
import type { SimClientEnvironment } from './environment.ts';

/** The short lifetimes let some values expire while the cluster has no leader. */
const TTLS_MS = [50, 400, 3_000];

export class WatchWorkload {
  readonly #id: ClientId;
  readonly #world: SimClientEnvironment;
  readonly #shown: ReadValueChecker;
  readonly #lastAnswers = new Map<string, GetAnswer>();
  #values = 0;

  constructor(id: ClientId, world: SimClientEnvironment) {
    this.#id = id;
    this.#world = world;
    this.#shown = world.checkers.requests.shown;
  }

  /** Whether each watch has received the newest change. */
  get isUpToDate(): boolean {
    return WATCHED_KEYS.every((key) => {
      const answer = this.#lastAnswers.get(key);
      return answer !== undefined && this.#shown.isNewest(key, answer, this.#world.wallMs());
    });
  }

  watchAll(library: TangaroaClient): void {
    for (const key of WATCHED_KEYS) void this.#watch(library, key);
  }

  async #watch(library: TangaroaClient, key: string): Promise<void> {
    const { scheduler } = this.#world;
    try {
      let check = this.#shown.reads(key);
      for await (const answer of library.watch(key)) {
        check(answer);
        this.#lastAnswers.set(key, answer);
        check = this.#shown.reads(key);
      }
    } catch (error) {
      // Retry if the first read of a watch fails, which a long outage can cause. Any other error fails the run.
      const isOutage =
        error instanceof TangaroaError && error.retryable && !this.#lastAnswers.has(key);
      scheduler.after(0, () => {
        if (!isOutage) throw error;
        void this.#watch(library, key);
      });
    }
  }

  /** Makes a random delete, get or put. */
  async call(library: TangaroaClient, timeoutMs: number): Promise<void> {
    const { random, plan, checkers } = this.#world;
    const key = random.pick(WATCHED_KEYS);
    switch (random.below(4)) {
      case 0: {
        const command = { type: 'delete', key: utf8(key) } as const;
        await checkers.outcomes.track(this.#id, command, library.delete(key, { timeoutMs }));
        return;
      }
      case 1: {
        const check = this.#shown.reads(key);
        return check(await library.get(key, { timeoutMs }));
      }
      default: {
        const lasting = plan.expiry ? { ttlMs: random.pick(TTLS_MS) } : {};
        const value = utf8(`value ${++this.#values}`);
        const call = library.put(key, value, { timeoutMs, ...lasting });
        await checkers.outcomes.track(
          this.#id,
          { type: 'put', key: utf8(key), value, ...lasting },
          call,
        );
      }
    }
  }
}
