/** The library's scans and watches over several pages and changes, with real nodes, of which one lies (C5, C9). */
import { isDeepStrictEqual } from 'node:util';
import { fromUtf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { Random } from '../../../src/base/random.ts';
import type { Item } from '../../../src/client/api.ts';
import { keyValueMachine } from '../../../src/key-value/machine.ts';
import { toAbbreviatedText } from '../../sim/simulator/checkers/etcd-model.ts';
import { check, LyingCluster } from '../answers/lying-cluster.ts';

export const LIBRARY_BOUNDARIES = [
  'page of items',
  'page of bytes',
  'write between pages',
  'watched change',
] as const;

type LibraryBoundary = (typeof LIBRARY_BOUNDARIES)[number];
type Entries = readonly (readonly [key: string, value: string])[];

const ROUNDS = 3;
const PREFIX = 'k/';
const KEYS = ['a', 'k/', 'k/\0', 'k/a', 'k/aa', 'k/b', 'k0'];
/** Their values do not fit into one page. */
const LARGE_KEYS = ['b', 'c'];

function entriesOf(items: readonly Item[]): Entries {
  return items.map(({ key, value }) => [
    fromUtf8(key) ?? '',
    typeof value === 'bigint' ? `${value}n` : toAbbreviatedText(value),
  ]);
}

class CheckedLibrary {
  readonly crossed = new Set<LibraryBoundary>();
  readonly #cluster: LyingCluster;
  /** The state after each write that has begun. Writes are made one at a time. */
  readonly #states: Entries[] = [[]];
  /** The last state whose write has returned. */
  #acknowledged = 0;

  constructor(cluster: LyingCluster) {
    this.#cluster = cluster;
  }

  /** Deletes the key if `bytes` is null. */
  async write(key: string, bytes: number | null): Promise<void> {
    const { witness } = this.#cluster;
    const value = bytes === null ? null : Buffer.from(String(this.#states.length).padEnd(bytes));
    const state = (this.#states.at(-1) ?? []).filter(([other]) => other !== key);
    if (value !== null) state.push([key, toAbbreviatedText(value)]);
    this.#states.push(state.sort(([a], [b]) => (a < b ? -1 : 1)));
    await (value === null ? witness.delete(key) : witness.put(key, value));
    this.#acknowledged++;
  }

  #statesSince(first: number, prefix: string): readonly Entries[] {
    return this.#states
      .slice(first)
      .map((state) => state.filter(([key]) => key.startsWith(prefix)));
  }

  /** C19: all pages together show one of the states during the scan. */
  async checkScan(prefix: string): Promise<void> {
    const { random, victim } = this.#cluster;
    const [first, pageSize, limit] = [
      this.#acknowledged,
      random.pick([1, 2, 3, 4, 4]),
      random.pick([3, 100, 100]),
    ];
    const items: Item[] = [];
    for await (const item of victim.scan({ prefix }, { pageSize, limit })) items.push(item);
    const [got, states] = [entriesOf(items), this.#statesSince(first, prefix)];
    const keys = got.map(([key]) => key);
    const isTrue = states.some((state) => isDeepStrictEqual(state.slice(0, limit), got));
    check(isTrue, 'a scan shows a false state', { got, states });
    if (got.length > pageSize) this.crossed.add('page of items');
    if (got.length > pageSize && this.#acknowledged > first)
      this.crossed.add('write between pages');
    if (keys.indexOf(LARGE_KEYS[1] ?? '') % pageSize > 0) this.crossed.add('page of bytes');
  }

  /** A watch may skip states, but never goes back, and reaches the state `last`. */
  async checkWatch(last: number): Promise<void> {
    let reached = this.#acknowledged;
    let count = 0;
    for await (const { items } of this.#cluster.victim.watch({ prefix: PREFIX })) {
      const [got, states] = [entriesOf(items), this.#statesSince(reached, PREFIX)];
      const skipped = states.findIndex((state) => isDeepStrictEqual(state, got));
      check(skipped >= 0, 'a watch shows a false state', { got, states });
      if (++count > 1) this.crossed.add('watched change');
      reached += skipped;
      if (reached === last) return;
    }
  }

  async runRound(): Promise<void> {
    const cluster = this.#cluster;
    const { random } = cluster;
    const count = random.between(2, 6);
    const writeAll = async (): Promise<void> => {
      for (let left = count; left > 1; left--)
        await this.write(random.pick(KEYS), random.pick([0, 0, null]));
      await this.write(PREFIX, 0);
    };
    cluster.beginFaults();
    const checks = [
      this.checkWatch(this.#acknowledged + count),
      this.checkScan(''),
      this.checkScan(PREFIX),
    ];
    await Promise.all([...checks, writeAll()]);
  }
}

/** Returns the boundaries that the run has crossed. @throws FuzzInvariantError */
export async function crossLibraryPages(random: Random): Promise<ReadonlySet<LibraryBoundary>> {
  const cluster = new LyingCluster(random, keyValueMachine);
  const library = new CheckedLibrary(cluster);
  for (const key of KEYS) await cluster.complete(library.write(key, 0));
  for (let left = ROUNDS; left > 0; left--) {
    if (left === 1)
      for (const key of LARGE_KEYS)
        await cluster.complete(library.write(key, limits.answerBytesMax / 2));
    await cluster.complete(library.runRound());
  }
  return library.crossed;
}
