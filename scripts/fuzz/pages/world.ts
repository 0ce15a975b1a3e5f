/** The time, the randomness and the sizes of one run, and the boundaries that it has crossed. */
import { isDeepStrictEqual } from 'node:util';
import type { Random } from '../../../src/base/random.ts';
import { ETCD_SERVER_SIZES, type EtcdServerSizes } from '../../../src/etcd/api/sizes.ts';
import { sleepOnClock, type ServerClock } from '../../../src/etcd/api/state/clock.ts';
import { ETCD_MACHINE_SIZES, type EtcdMachineSizes } from '../../../src/etcd/machine/sizes.ts';
import { NODE_RUNTIME } from '../../sim/node-runtime.ts';
import { simulatedServerClock } from '../../sim/simulator/etcd/time.ts';
import { VirtualTimeScheduler } from '../../sim/simulator/scheduler.ts';
import { check } from '../answers/lying-cluster.ts';

export const ETCD_BOUNDARIES = [
  'range page',
  'page within the history of a key',
  'history page',
  'page within a revision',
  'writes page',
  'leases page',
  'lease page',
  'delete-some batch',
  'end batch',
  'sweep batch',
  'transaction in pieces',
  'count from the history',
  'sort beyond its limit',
  'second reading',
  'restarted call',
  'fragment',
  'large revision',
  'cancelled watch',
  'exhausted stream',
  'installed snapshot',
  'voter behind a cursor',
  'voters with different pages',
  'ordered query',
] as const;

export type EtcdBoundary = (typeof ETCD_BOUNDARIES)[number];

const HANG_MS = 60_000;

type TinySizes<T> = { readonly [K in keyof T]?: readonly T[K][] };

const COMMAND_SIZES: TinySizes<EtcdMachineSizes> = {
  changedKeysMax: [1, 2, 4],
  changedBytesMax: [8, 100],
  commandReadsMax: [3, 20, 100],
  sweepWritesMax: [1, 3],
  sweepBytesMax: [1, 200],
};
const PAGE_SIZES: TinySizes<EtcdMachineSizes> = {
  pageReadsMax: [2, 2, 12, 25, 60, 150],
  pageBytesMax: [1, 150, 300],
  searchesMax: [1, 2],
};
const SERVER_SIZES: Required<TinySizes<EtcdServerSizes>> = {
  writeIdsMax: [1, 2],
  cachedCountsMax: [1, 3],
  keysPerHistoryPage: [1, 2],
  commandBytesMax: [60],
  // Each drawn transaction must fit into two pieces (W5).
  pieceBytesMax: [300],
  previousBytesMax: [0, 8],
  revisionPreviousBytesMax: [0, 8],
  matchesMax: [1, 3],
  outboxBytesMax: [1, 200],
  fragmentBytesMax: [1, 160],
  eventsPerTurn: [1],
};

export function checkEqual(
  fault: string,
  got: unknown,
  expected: unknown,
  context?: unknown,
): void {
  check(isDeepStrictEqual(got, expected), fault, { got, expected, context });
}

export class PagesWorld {
  readonly random: Random;
  readonly time: ServerClock;
  readonly machineSizes: EtcdMachineSizes;
  readonly serverSizes: EtcdServerSizes;
  readonly crossed = new Set<EtcdBoundary>();
  readonly #scheduler = new VirtualTimeScheduler();
  readonly #failures: unknown[] = [];

  constructor(random: Random) {
    this.random = random;
    this.time = simulatedServerClock({ scheduler: this.#scheduler, random, plan: { stormMs: 0 } });
    this.machineSizes = this.#draw(ETCD_MACHINE_SIZES, { ...COMMAND_SIZES, ...PAGE_SIZES });
    this.serverSizes = this.#draw(ETCD_SERVER_SIZES, SERVER_SIZES);
  }

  /** Some sizes keep their usual value, because a tiny one can hide another boundary. */
  #draw<T extends object>(usual: T, tiny: TinySizes<T>): T {
    const sizes = { ...usual };
    for (const name of Object.keys(tiny) as (keyof T)[])
      if (!this.oneIn(4)) sizes[name] = this.random.pick(tiny[name] ?? []);
    return sizes;
  }

  /** Real voters end their pages at different points, because their sparse indexes differ (W3). */
  drawOtherPages(): EtcdMachineSizes {
    return this.#draw(this.machineSizes, PAGE_SIZES);
  }

  oneIn(count: number): boolean {
    return this.random.chance(1, count);
  }

  /** The caller continues in a step of its own, so no other work runs until it sleeps again. */
  sleep(msMax: number): Promise<void> {
    return sleepOnClock(this.time, this.random.between(1, msMax));
  }

  /** Ends the run. Code that the server calls uses this, because the server may catch what it throws. */
  readonly fail = (error: unknown): void => void this.#failures.push(error);

  /** Lets time pass until the work has ended. */
  async complete(work: Promise<unknown>): Promise<void> {
    let hasEnded = false;
    work.then(() => (hasEnded = true), this.fail);
    for (;;) {
      await NODE_RUNTIME.settled();
      if (this.#failures.length > 0) throw this.#failures[0];
      if (hasEnded) return;
      check((this.#scheduler.nextMs ?? Infinity) < HANG_MS, 'a call hangs', this.time.now());
      this.#scheduler.step();
    }
  }
}
