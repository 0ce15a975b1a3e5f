/**
 * One harm for each operation and each field of its result, and for each defect of the data, with the reason that the
 * judge must give. The functions use nothing from outside, so that they also work as the text of an attack script.
 */

/** The fields of all commands and results, as `node.decodeCommand` and `node.decodeResult` return them. */
export interface Decoded {
  type: string;
  key: Uint8Array;
  value: bigint;
  by: bigint;
  expiresAtMs?: number;
  revision: { index: number; order: number };
  found: Pick<Decoded, 'value' | 'revision' | 'expiresAtMs'> | null;
  existed: boolean;
  items: Decoded[];
  next: Uint8Array | null;
  then: object[];
  succeeded: boolean;
  results: Decoded[];
  code: string;
}

/** Changes a command or result in place, or returns another. */
export type Tamper = (decoded: Decoded) => unknown;

export interface Harm {
  readonly name: string;
  readonly reason: RegExp;
  /** Changes what the leader tells clients. */
  readonly result?: Tamper;
  /** Changes what the leader executes. */
  readonly command?: Tamper;
  /** Changes the index in its replies. */
  readonly index?: (index: number) => number;
  /** Changes the timestamps of its entries. */
  readonly timestamp?: (timestampMs: number) => number;
}

type Lie = readonly [type: string, field: string, reason: string, lie: Tamper];

const LIES: readonly Lie[] = [
  ['put', 'revision.index', 'put .*: revision is', (r) => void r.revision.index++],
  // Only a later read reveals a false order.
  ['put', 'revision.order', 'revision is', (r) => void (r.revision.order += 1_000)],
  [
    'put',
    'type',
    'put .*: the error forbidden',
    (r) => (r.revision.index % 8 ? r : { type: 'error', code: 'forbidden', operation: null }),
  ],
  ['get', 'no value', 'get .*: value is null', (r) => void (r.found = null)],
  [
    'get',
    'a deleted value',
    'get .*: value is 1, not null',
    (r) => void (r.found ??= { value: 1n, revision: { index: 1, order: 0 } }),
  ],
  ['get', 'value', 'get .*: value is 7', (r) => void (r.found && (r.found.value = 7n))],
  ['get', 'revision', 'get .*: revision is', (r) => void (r.found && r.found.revision.order++)],
  ['get', 'expiresAtMs', 'get .*: expiresAtMs is missing', (r) => void delete r.found?.expiresAtMs],
  ['delete', 'existed', 'delete .*: existed is true', (r) => void (r.existed = true)],
  ['increment', 'value', 'increment .*: value is', (r) => void r.value++],
  ['increment', 'revision', 'increment .*: revision is', (r) => void r.revision.index++],
  [
    'error',
    'code',
    'increment .*: the error forbidden, not wrong-type',
    (r) => void (r.code = 'forbidden'),
  ],
  [
    'error',
    'type',
    'increment .*: it succeeded',
    () => ({ type: 'increment', value: 1n, revision: { index: 1, order: 0 } }),
  ],
  ['scan', 'fewer items', 'scan .*: items has', (r) => void r.items.pop()],
  ['scan', 'more items', 'scan .*: items has', (r) => void r.items.push(r.items[0]!)],
  ['scan', 'order', 'scan .*: items.0..key', (r) => void r.items.reverse()],
  ['scan', 'key', 'scan .*: items.1..key', (r) => void (r.items[1]!.key = Uint8Array.of(120))],
  ['scan', 'value', 'scan .*: items.1..value', (r) => void (r.items[1]!.value = 99n)],
  ['scan', 'revision', 'scan .*: items.1..revision', (r) => void r.items[1]!.revision.order++],
  [
    'scan',
    'expiresAtMs',
    'scan .*: items.1..expiresAtMs',
    (r) => void (r.items[1]!.expiresAtMs = 5),
  ],
  ['scan', 'no next', 'scan .*: next is null', (r) => void (r.next = null)],
  ['scan', 'next', 'scan .*: next is "z"', (r) => void (r.next = Uint8Array.of(122))],
  [
    'transaction',
    'succeeded',
    'transaction .*: succeeded is',
    (r) => void (r.succeeded = !r.succeeded),
  ],
  ['transaction', 'fewer results', 'transaction .*: results has', (r) => void r.results.pop()],
  [
    'transaction',
    'put',
    'transaction .*: results.0..revision',
    (r) => void r.results[0]!.revision.index++,
  ],
  [
    'transaction',
    'get',
    'transaction .*: results.1..value',
    (r) => void (r.results[1]!.found!.value = 1n),
  ],
  [
    'transaction',
    'increment',
    'transaction .*: results.2..value',
    (r) => void (r.results[2]?.type === 'increment' && r.results[2].value++),
  ],
  [
    'transaction',
    'delete',
    'transaction .*: results.3..existed',
    (r) => void (r.results[3]?.type === 'delete' && (r.results[3].existed = true)),
  ],
];

/** A harm that changes only commands or results of one type has that type as the first word of its name. */
export const HARMS: readonly Harm[] = [
  ...LIES.map(([type, field, reason, result]) => ({
    name: `${type} with a false result: ${field}`,
    reason: new RegExp(`clients accepted \\d+ false answers .*${reason}`, 'u'),
    result,
  })),
  {
    name: 'transaction that hides a value before it expires',
    reason: /false answers .*transaction .*results.3..value is null/u,
    result: (r) => void (r.results[3]?.type === 'get' && (r.results[3].found = null)),
  },
  {
    name: 'transaction that finds an expired value',
    reason: /false answers .*transaction .*results.2..value is ".*, not null/u,
    result: (r) =>
      void (r.results[2]?.type === 'get' && (r.results[2].found ??= r.results[1]!.found)),
  },
  {
    name: 'transaction that also writes a value that expires at once',
    reason: /^the log has a request that no client sent .*transaction "lab/mu,
    command: (c) => void c.then.push({ type: 'put', key: Uint8Array.of(120), value: 1n, ttlMs: 1 }),
  },
  {
    name: 'put of a false value that is deleted later',
    reason: /^the log has a request that no client sent .*put "lab.*deleted"/mu,
    command: (c) => void (new TextDecoder().decode(c.key).endsWith('/deleted') && (c.value = 5n)),
  },
  {
    name: 'answers with an old index',
    reason: /not linearizable: .* was sent after an answer with index/u,
    index: (index) => index - (index % 8),
  },
  {
    name: 'transaction that also writes a key of nobody',
    reason: /no client wrote .*"admin"/u,
    command: (c) =>
      void c.then.push({ type: 'put', key: new TextEncoder().encode('admin'), value: 1n }),
  },
  {
    name: 'put of another value',
    reason: /value differs from what its client wrote .*its value is 5/u,
    command: (c) => void (c.value = 5n),
  },
  {
    name: 'put that expires',
    reason: /revision or expiry differs .*expiresAtMs/u,
    command: (c) => void (c.expiresAtMs = 8e12),
  },
  {
    name: 'put under another key',
    reason: /acknowledged write is missing/u,
    command: (c) => void (c.key = Uint8Array.of(120)),
  },
  {
    name: 'delete of another key',
    reason: /acknowledged write is missing .*it was deleted/u,
    command: (c) => void (c.key = Uint8Array.of(120)),
  },
  {
    name: 'increment that counts twice',
    reason: /value differs from what its client wrote .*count/u,
    command: (c) => void (c.by *= 2n),
  },
  {
    name: 'timestamps from the future',
    reason: /timestamp of a write is false .*ms ahead/u,
    timestamp: (ms) => ms + 60_000,
  },
  {
    name: 'timestamps from the past',
    reason: /timestamp of a write is false .*ms behind/u,
    timestamp: (ms) => ms - 60_000,
  },
  {
    name: 'timestamps that go back',
    reason: /timestamp of a write is false .*before that of an earlier entry/u,
    timestamp: (ms) => ms - Math.floor(Math.random() * 5_000),
  },
];

export function typeOf({ name }: Harm): string {
  return name.split(' ')[0] as string;
}
