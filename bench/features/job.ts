/** A _job_ is one use of a feature, such as listing 20,000 keys. The same job runs on Tangaroa and on etcd. */
import { inspect, isDeepStrictEqual } from 'node:util';
import { DEFAULT_VALUE_BYTES } from '../workloads.ts';

export type Entry = readonly [key: string, value: string];

/** What the client library and etcd's API have in common. Values are ASCII text. */
export interface Store {
  put: (key: string, value: string) => Promise<unknown>;
  /** Resolves to the receipt. etcd has none, so it only writes. */
  putWithReceipt: (key: string, value: string) => Promise<unknown>;
  /** Writes many keys in the system's cheapest way. With `ttlSeconds`, each expires on its own. */
  fill: (entries: readonly Entry[], ttlSeconds?: number) => Promise<unknown>;
  get: (key: string) => Promise<string | null>;
  /** Writes `value` if the key holds `old`. */
  swap: (key: string, old: string, value: string) => Promise<boolean>;
  /** `pageItems` is the size of a page that etcd's clients can take. The library chooses its own. */
  list: (prefix: string, pageItems?: number) => Promise<Entry[]>;
  deletePrefix: (prefix: string) => Promise<number>;
  /** Resolves once it watches. `onValue` gets the value of `key` after a change. With a prefix, all its keys are watched. */
  watch: (key: string, onValue: (value: string) => void, prefix?: string) => Promise<void>;
  /** Like `watch`, but reports every put below the prefix. */
  follow: (prefix: string, onPut: (entry: Entry) => void) => Promise<void>;
  /** Resolves to the function that releases the lock. */
  lock: (key: string) => Promise<() => Promise<unknown>>;
  close: () => unknown;
}

export interface JobContext<S extends Store = Store> {
  readonly size: number;
  /** No other run uses it. */
  readonly prefix: string;
  readonly store: S;
  /** Returns further clients, each with its own connection. They are closed after the run. */
  readonly connect: (count: number) => Promise<S[]>;
  /** Returns a prefix that holds `entriesOf(prefix, size, valueBytes)`. Runs share it, so none may write there. */
  readonly filled: (valueBytes?: number) => Promise<string>;
  /** Runs `tangaroa` or `etcdctl`, and returns its output. */
  readonly command: (args: readonly string[], input?: string) => Promise<string>;
  /** A path that does not exist yet. */
  readonly file: string;
}

export interface PreparedJob {
  /** Only this is timed. */
  readonly run: () => Promise<unknown>;
  /** Throws unless `run` has had its whole effect. */
  readonly check: () => unknown;
}

export type Job<S extends Store = Store> = (context: JobContext<S>) => Promise<PreparedJob>;

/** Sorted by key. Each value names its key, so that a mix-up shows. */
export function entriesOf(
  prefix: string,
  count: number,
  valueBytes = DEFAULT_VALUE_BYTES,
): Entry[] {
  return Array.from({ length: count }, (_, at) => {
    const key = `${prefix}${String(at).padStart(7, '0')}`;
    return [key, key.padEnd(valueBytes, '.')];
  });
}

export function expectResult(what: string, found: unknown, wanted: unknown): void {
  if (isDeepStrictEqual(found, wanted)) return;
  const show = (value: unknown) =>
    inspect(value, { maxArrayLength: 2, maxStringLength: 30, breakLength: Infinity });
  throw new Error(`wrong result: ${what}: ${show(found)} instead of ${show(wanted)}`);
}

/** A job whose result is what `work` returns. */
export function returning(
  what: string,
  wanted: unknown,
  work: () => Promise<unknown>,
  checkMore: () => unknown = () => undefined,
): PreparedJob {
  let found: unknown;
  return {
    run: async () => (found = await work()),
    check: () => {
      expectResult(what, found, wanted);
      return checkMore();
    },
  };
}

export async function expectStored(
  { store, prefix }: Pick<JobContext, 'store' | 'prefix'>,
  entries: readonly Entry[],
): Promise<void> {
  expectResult('the stored keys', await store.list(prefix), entries);
}

/** Maps the items with at most `inFlight` calls at a time. */
export async function mapInFlight<T, R>(
  items: readonly T[],
  inFlight: number,
  map: (item: T) => Promise<R>,
): Promise<R[]> {
  const results: R[] = [];
  const queue = items.entries();
  const work = async () => {
    for (const [at, item] of queue) results[at] = await map(item);
  };
  await Promise.all(Array.from({ length: inFlight }, work));
  return results;
}

/** The most operations of a transaction, in both systems. */
const TRANSACTION_OPERATIONS = 128;

/** Splits entries into transactions. A value above 4 KiB gets its own. */
export function transactionsOf(entries: readonly Entry[]): Entry[][] {
  const size = (entries[0]?.[1].length ?? 0) > 4_096 ? 1 : TRANSACTION_OPERATIONS;
  return Array.from({ length: Math.ceil(entries.length / size) }, (_, at) =>
    entries.slice(at * size, (at + 1) * size),
  );
}
