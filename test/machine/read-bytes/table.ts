/** Every command and query of each state machine in its most expensive forms, and the states on which they run. */
import { fromUtf8, utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import { encodeEtcdCommand, type EtcdCommand } from '../../../src/etcd/machine/command.ts';
import { etcdMachine } from '../../../src/etcd/machine/machine.ts';
import { encodeEtcdQuery, type EtcdQuery } from '../../../src/etcd/machine/query.ts';
import type { EtcdCompare, EtcdOperation } from '../../../src/etcd/machine/transaction-layout.ts';
import type { KeySelector } from '../../../src/etcd/machine/write.ts';
import { encodeCommand, type KeyValueCommand } from '../../../src/key-value/command.ts';
import { keyValueMachine } from '../../../src/key-value/machine.ts';
import type { Reader, Store } from '../../../src/machine/api.ts';
import { toRawMachine } from '../../../src/machine/custom-adapter.ts';
import { encodeCustomMachineCommand } from '../../../src/machine/custom-encoding.ts';
import type { RawMachine } from '../../../src/machine/raw.ts';
import { txn } from '../../../scripts/lib/fixtures/etcd-machine.ts';

export interface State {
  readonly writes: number;
  /** The number of different keys; by default each write has its own. */
  readonly keys?: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** Whether the values have expired. In etcd, they share a lease, and the history is compacted. */
  readonly isExpired?: boolean;
}

const largest = { writes: 160, keyBytes: 8, valueBytes: limits.valueBytesMax };
export const STATES = {
  'the largest values': largest,
  'the longest keys': { writes: 4_096, keyBytes: limits.keyBytesMax, valueBytes: 1 },
  'many keys': { writes: 20_480, keyBytes: 8, valueBytes: 1_000 },
  'a long history': { ...largest, keys: 2 },
  'expired large values': { ...largest, isExpired: true },
  'many expired records': { writes: 20_480, keyBytes: 8, valueBytes: 1_000, isExpired: true },
} satisfies Record<string, State>;

export type KeyOf = (number: number) => Uint8Array;

export interface Row {
  /** The name of the command or query, as in the state machine's table of codes. */
  readonly type: string;
  readonly form: string;
  readonly isQuery: boolean;
  /** The copies of a row differ in `n`, so that no cache serves them all. */
  encode(key: KeyOf, n: number): Uint8Array;
}

export interface Subject {
  machine(): RawMachine;
  /** The commands that run before the writes of a state, and after them. */
  before?: readonly Uint8Array[];
  after?(state: State): readonly Uint8Array[];
  write(key: Uint8Array, value: Uint8Array, isExpired: boolean): Uint8Array;
  readonly rows: readonly Row[];
}

/** The values of a state expire after it is built, and before the table runs. */
export const EXPIRES_AT_MS = 200_000_000_000;
const SMALL = utf8('v');

/** As many items as a transaction may have, with different keys. */
function full<T>(key: KeyOf, n: number, item: (key: Uint8Array) => T): T[] {
  const length = limits.operationsPerTransactionMax;
  return Array.from({ length }, (_, i) => item(key(n + i)));
}

function rowsOf<T extends { readonly type: string }>(
  forms: Readonly<Record<string, (key: KeyOf, n: number) => T>>,
  isQuery: boolean,
  encode: (one: T) => Uint8Array,
): Row[] {
  return Object.entries(forms).map(([form, make]) => ({
    type: make(() => SMALL, 0).type,
    form,
    isQuery,
    encode: (key, n) => encode(make(key, n)),
  }));
}

const transaction = { type: 'transaction', compares: [], then: [], else: [] } as const;
const exists = (key: Uint8Array) => ({ type: 'exists', key, exists: true }) as const;

export const KEY_VALUE: Subject = {
  machine: keyValueMachine,
  write: (key, value, isExpired) =>
    encodeCommand({ type: 'put', key, value, expiresAtMs: isExpired ? EXPIRES_AT_MS : undefined }),
  rows: [
    ...rowsOf<KeyValueCommand>(
      {
        get: (key, n) => ({ type: 'get', key: key(n) }),
        'scan of one': (key, n) => ({ type: 'scan', start: key(n), end: null, limit: 1 }),
        'scan of all': (key) => ({
          type: 'scan',
          start: key(0),
          end: null,
          limit: limits.scanLimitMax,
        }),
        'transaction of compares': (key, n) => ({ ...transaction, compares: full(key, n, exists) }),
        'transaction of gets': (key, n) => ({
          ...transaction,
          then: full(key, n, (at) => ({ type: 'get', key: at })),
        }),
      },
      true,
      encodeCommand,
    ),
    ...rowsOf<KeyValueCommand>(
      {
        put: (key, n) => ({ type: 'put', key: key(n), value: SMALL }),
        'put with a TTL': (key, n) => ({ type: 'put', key: key(n), value: SMALL, ttlMs: 1_000 }),
        delete: (key, n) => ({ type: 'delete', key: key(n) }),
        increment: (key, n) => ({ type: 'increment', key: key(n), by: 1n }),
        'transaction of compares and deletes': (key, n) => ({
          ...transaction,
          compares: full(key, n, exists),
          then: full(key, n, (at) => ({ type: 'delete', key: at })),
        }),
        'transaction of puts': (key, n) => ({
          ...transaction,
          then: full(key, n, (at) => ({ type: 'put', key: at, value: SMALL })),
        }),
      },
      false,
      encodeCommand,
    ),
  ],
};

const LEASE = 7n;
const etcdCommand = (one: EtcdCommand) =>
  encodeCustomMachineCommand('command', encodeEtcdCommand(one));
const only = (key: Uint8Array): KeySelector => ({ isRange: false, key });
const from = (start: Uint8Array): KeySelector => ({ isRange: true, start, end: null });
const differs = (keys: KeySelector): EtcdCompare => ({
  target: 'value',
  keys,
  relation: 'not-equal',
  value: SMALL,
});
const etcdPut = (key: Uint8Array, value: Uint8Array | null, lease = 0n): EtcdOperation => ({
  type: 'put',
  key,
  value,
  lease,
});
const range = {
  type: 'range',
  at: null,
  limit: 2_000,
  withValues: true,
  isCounting: true,
  resume: null,
} as const;

export const ETCD: Subject = {
  machine: () => etcdMachine(4),
  before: [etcdCommand({ type: 'grant', lease: LEASE, ttl: 1 })],
  write: (key, value, isExpired) => etcdCommand(txn([etcdPut(key, value, isExpired ? LEASE : 0n)])),
  after: ({ writes, keys, isExpired = false }) =>
    isExpired || keys !== undefined
      ? [etcdCommand({ type: 'compact', revision: isExpired ? writes : writes / 2 })]
      : [],
  rows: [
    ...rowsOf<EtcdQuery>(
      {
        nothing: () => ({ type: 'nothing' }),
        state: () => ({ type: 'state' }),
        'range of one': (key, n) => ({ ...range, keys: only(key(n)) }),
        'range of all': (key, n) => ({ ...range, keys: from(key(n)) }),
        'range without values': (key) => ({ ...range, keys: from(key(0)), withValues: false }),
        'range in the past': (key) => ({
          ...range,
          keys: from(key(0)),
          at: { revision: 90, place: 0 },
        }),
        history: (_, n) => ({ type: 'history', from: { revision: 90 + (n % 64), place: 0 } }),
        writes: (_, n) => ({
          type: 'writes',
          ids: Array.from({ length: 64 }, (__, i) => ({ revision: 90 + ((n + i) % 64), place: 0 })),
        }),
        'judge of keys': (key, n) => ({
          type: 'judge',
          transaction: txn(
            [],
            full(key, n, (at) => differs(only(at))),
          ),
        }),
        'judge of ranges': (key, n) => ({
          type: 'judge',
          transaction: txn(
            [],
            full(key, n, (at) => differs(from(at))),
          ),
        }),
        leases: () => ({ type: 'leases', from: 0n }),
        lease: (key) => ({ type: 'lease', lease: LEASE, from: key(0) }),
      },
      true,
      (query) => encodeCustomMachineCommand('query', encodeEtcdQuery(query)),
    ),
    ...rowsOf<EtcdCommand>(
      {
        put: (key, n) => txn([etcdPut(key(n), SMALL)]),
        'puts that keep the value': (key, n) => txn(full(key, n, (at) => etcdPut(at, null, LEASE))),
        'compares and deletes': (key, n) =>
          txn(
            full(key, n, (at) => ({ type: 'delete', keys: only(at) })),
            full(key, n, (at) => differs(only(at))),
          ),
        'delete of a range': (key, n) => txn([{ type: 'delete', keys: from(key(n)) }]),
        'delete-some': (key, n) => ({ type: 'delete-some', keys: from(key(n)) }),
        grant: (_, n) => ({ type: 'grant', lease: BigInt(100 + n), ttl: 1 }),
        renew: () => ({ type: 'renew', lease: LEASE }),
        end: () => ({ type: 'end', lease: LEASE, renewed: null }),
        compact: (_, n) => ({ type: 'compact', revision: 81 + n }),
        sweep: (_, n) => ({ type: 'sweep', from: n }),
        piece: (key, n) => ({ type: 'piece', of: 1n, place: n % 2, bytes: key(n) }),
        assemble: () => ({ type: 'assemble', of: 1n, pieces: 2 }),
      },
      false,
      etcdCommand,
    ),
  ],
};

/** A custom state machine that calls one method of its store with each key, and keeps nothing. */
async function callEach(command: Uint8Array, state: Reader): Promise<void> {
  const [method, ...keys] = `${fromUtf8(command)}`.split(' ');
  const store = state as Store;
  if (method === 'write') return store.put(keys[0] as string, keys[1] as string);
  for (const key of keys)
    if (method === 'put') store.put(key, SMALL);
    else if (method === 'get' || method === 'delete') store[method](key);
    else for await (const _ of method === 'scan' ? store.scan(key) : store.list(''));
}

const customRow = (type: string, isQuery: boolean): Row => ({
  type,
  form: type,
  isQuery,
  encode: (key, n) =>
    encodeCustomMachineCommand(
      isQuery ? 'query' : 'command',
      utf8([type, ...full(key, n, fromUtf8)].join(' ')),
    ),
});

export const CUSTOM: Subject = {
  machine: () =>
    toRawMachine(
      { name: 'test', apply: (command, { state }) => callEach(command, state), query: callEach },
      () => undefined,
    ),
  write: (key, value) =>
    encodeCustomMachineCommand('command', utf8(`write ${fromUtf8(key)} ${fromUtf8(value)}`)),
  rows: [
    ...['get', 'scan', 'list'].map((type) => customRow(type, true)),
    ...['put', 'delete'].map((type) => customRow(type, false)),
  ],
};
