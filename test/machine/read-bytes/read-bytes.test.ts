/** A7: measures what each row of the table reads and holds: alone, in a batch of queries, and in an entry. */
import { expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import { ETCD_COMMAND_CODE } from '../../../src/etcd/machine/command.ts';
import { ETCD_QUERY_CODE } from '../../../src/etcd/machine/query.ts';
import { KEY_VALUE_OPCODES } from '../../../src/base/node-codes.ts';
import { encodeBuiltInQuery } from '../../../src/machine/built-in-query.ts';
import { CustomMachineStore } from '../../../src/machine/custom-store.ts';
import type { EntryToExecute } from '../../../src/machine/machine.ts';
import { ALICE, entryAt, open, request, sha256 } from '../../../scripts/lib/fixtures/machine.ts';
import { MeasuredDatabase, type Usage } from './measured-database.ts';
import {
  CUSTOM,
  ETCD,
  EXPIRES_AT_MS,
  KEY_VALUE,
  STATES,
  type Row,
  type State,
  type Subject,
} from './table.ts';
import { sampled } from '../../support/size.ts';

const MIB = 1_048_576;
/** Besides its commands, an entry sweeps expired records twice, and counts records for a new space limit. */
const UPKEEP_BYTES = 3 * (limits.entryReadBytesMax + limits.valueBytesMax);
const ALONE_BYTES = limits.commandReadBytesMax + UPKEEP_BYTES;
/**
 * What any number of further commands may add to the most expensive one: the upkeep, which grows with the writes, the
 * entry's budget, the scans that were begun ahead, and the reserves (A8).
 * The last read of a reserve may exceed it by one record.
 */
const FURTHER_BYTES =
  UPKEEP_BYTES +
  2 * limits.entryReadBytesMax +
  limits.reservesPerEntryMax * (limits.reserveReadBytes + limits.valueBytesMax);
const SPACE_LIMIT = [{ prefix: '', bytes: 2 ** 40 }];
const CLIENTS = 64;

/** As many copies of a row as fit into this many bytes. */
function copies(
  encode: (n: number) => Uint8Array,
  countMax: number,
  bytesMax: number,
): Uint8Array[] {
  const length = Math.max(1, Math.min(countMax, Math.floor(bytesMax / encode(0).length)));
  return Array.from({ length }, (_, n) => encode(n));
}

async function build(subject: Subject, state: State, hasSpaceLimit: boolean) {
  const database = new MeasuredDatabase();
  let machine = await open(database, subject.machine());
  const { writes, keys = writes, keyBytes, valueBytes, isExpired = false } = state;
  const key = (n: number) => utf8(`${n % keys}`.padStart(8, '0').padEnd(keyBytes, 'k'));
  const value = new Uint8Array(valueBytes).fill(120);
  let first = 1n;
  const apply = async (raw: readonly Uint8Array[]): Promise<void> => {
    const entry = entryAt(machine.applied.index + 1, [
      request({ first, acknowledged: first - 1n, raw }),
    ]);
    first += BigInt(raw.length);
    await machine.apply({ ...entry, isMetered: true, limits: hasSpaceLimit ? SPACE_LIMIT : [] });
  };
  for (const command of subject.before ?? []) await apply([command]);
  const step = valueBytes > 1_000 ? 1 : limits.commandsPerRequestMax;
  for (let n = 0; n < writes; n += step)
    await apply(
      Array.from({ length: step }, (_, i) => subject.write(key(n + i), value, isExpired)),
    );
  for (const command of subject.after?.(state) ?? []) await apply([command]);
  database.calibrate();
  /** Each measurement gets a new executor, which drops the speculative entry of the last one. */
  const measure = async (work: () => Promise<unknown>): Promise<Usage> => {
    machine = await open(database, subject.machine());
    return database.measure(work);
  };
  const execute = (commands: readonly Uint8Array[], parts: Partial<EntryToExecute>) => {
    const size = Math.ceil(commands.length / CLIENTS);
    const requests = Array.from({ length: Math.ceil(commands.length / size) }, (_, n) =>
      request({
        first: 1n,
        client: sha256(utf8(`${n}`)),
        raw: commands.slice(n * size, (n + 1) * size),
      }),
    );
    const entry = { ...entryAt(machine.applied.index + 1, requests), timestamp: EXPIRES_AT_MS };
    return measure(() => machine.execute({ ...entry, ...parts }));
  };
  const query = (encoded: Uint8Array) =>
    measure(() => machine.query(encoded, { id: ALICE, role: 'reader' }));
  return { key, execute, query };
}

/** The rows that exceed a limit. A space limit that is `new` must still count the records. */
async function violations(
  subject: Subject,
  state: State,
  {
    spaceLimit = 'none',
    isMetered = true,
    rows = subject.rows,
  }: { spaceLimit?: string; isMetered?: boolean; rows?: readonly Row[] },
): Promise<readonly string[]> {
  const { key, execute, query } = await build(subject, state, spaceLimit === 'counted');
  const parts = { isMetered, limits: spaceLimit === 'none' ? [] : SPACE_LIMIT };
  const found: string[] = [];
  for (const row of rows) {
    const check = (how: string, { read, held }: Usage, readMax: number): number => {
      if (read > readMax) found.push(`${row.form}, ${how}: reads ${Math.round(read / MIB)} MiB`);
      if (held > limits.executionHeldBytesMax)
        found.push(`${row.form}, ${how}: holds ${Math.round(held / MIB)} MiB`);
      return read;
    };
    const encode = (n: number) => row.encode(key, n);
    const alone = check('ordered alone', await execute([encode(0)], parts), ALONE_BYTES);
    check(
      'ordered',
      await execute(copies(encode, 2_048, limits.batchBytesMax), parts),
      alone + FURTHER_BYTES,
    );
    if (!row.isQuery || spaceLimit !== 'none') continue;
    const single = check('alone', await query(encode(0)), limits.commandReadBytesMax + 2 * MIB);
    const queries = copies(encode, limits.commandsPerRequestMax, limits.requestBytesMax);
    check(
      'batched',
      await query(encodeBuiltInQuery({ type: 'all', queries })),
      single + 2 * limits.entryReadBytesMax,
    );
  }
  return found;
}

const typesOf = ({ rows }: Subject, isQuery?: boolean) =>
  new Set(rows.filter((row) => row.isQuery === (isQuery ?? row.isQuery)).map(({ type }) => type));

test('the table has every command and query', () => {
  expect(typesOf(KEY_VALUE)).toEqual(new Set(Object.keys(KEY_VALUE_OPCODES)));
  expect(typesOf(ETCD, false)).toEqual(new Set(Object.keys(ETCD_COMMAND_CODE)));
  expect(typesOf(ETCD, true)).toEqual(new Set(Object.keys(ETCD_QUERY_CODE)));
  const internal = ['constructor', 'allocate', 'end', 'isQuery', 'hasScans', 'closeScans'];
  const methods = Object.getOwnPropertyNames(CustomMachineStore.prototype);
  expect(typesOf(CUSTOM)).toEqual(new Set(methods.filter((name) => !internal.includes(name))));
});

const GETS = KEY_VALUE.rows.filter(({ type }) => type === 'get');

test('A7: gets of the largest values stay within the limits', async () => {
  const state = { ...STATES['the largest values'], writes: 24 };
  expect(await violations(KEY_VALUE, state, { rows: GETS })).toEqual([]);
});

test.for([
  ['X2', 'sweeps', true],
  ['Q3', 'counts', false],
] as const)(
  '%s: an entry that is not metered %s beyond the bytes of A7, and holds few records',
  async ([, , isExpired]) => {
    const state = { ...STATES['the largest values'], writes: 50, isExpired };
    const { execute } = await build(KEY_VALUE, state, isExpired);
    const { read, held } = await execute([], { isMetered: false, limits: SPACE_LIMIT });
    expect(read).toBeGreaterThan(state.writes * state.valueBytes);
    expect(held).toBeLessThan(4 * MIB);
  },
);

test(
  'negative control: the table reports an entry that is not metered',
  { tags: 'long' },
  async () => {
    const found = await violations(KEY_VALUE, STATES['the largest values'], {
      rows: GETS,
      isMetered: false,
    });
    expect(found).toEqual([expect.stringContaining('get, ordered: reads')]);
  },
);

test(
  'negative control: the table reports a query that keeps what it reads',
  { tags: 'long' },
  async () => {
    const kept: unknown[] = [];
    const machine: Subject['machine'] = () => {
      const inner = KEY_VALUE.machine();
      return Object.assign(Object.create(inner) as typeof inner, {
        apply: inner.apply.bind(inner),
        query: (...[, { state }]: Parameters<typeof inner.query>) => {
          for (let n = 0; n < 160; n++) kept.push(state.get(utf8(`${n}`.padStart(8, '0'))));
          return new Uint8Array(1);
        },
      });
    };
    const found = await violations({ ...KEY_VALUE, machine }, STATES['the largest values'], {
      rows: GETS,
    });
    expect(found).toContainEqual(expect.stringContaining('get, alone: holds'));
  },
);

const CASES = Object.entries({ 'key-value': KEY_VALUE, etcd: ETCD, custom: CUSTOM })
  .flatMap(([name, subject]) =>
    Object.entries<State>(STATES).flatMap(([stateName, state]) =>
      ['none', 'counted', 'new'].map((spaceLimit) => ({
        name,
        subject,
        stateName,
        state,
        spaceLimit,
      })),
    ),
  )
  // A custom state machine has neither history nor expiry, and space limits do not apply to it.
  .filter(
    ({ subject, state, spaceLimit }) =>
      subject !== CUSTOM || !(state.isExpired ?? state.keys ?? spaceLimit !== 'none'),
  );

/** Every row runs on the state in which a read that is not counted costs the most. */
const ALWAYS = CASES.filter(
  ({ state, spaceLimit }) => state === STATES['the largest values'] && spaceLimit === 'none',
);

test.for([
  ...ALWAYS,
  ...sampled(
    2,
    CASES.filter((each) => !ALWAYS.includes(each)),
  ),
])(
  'A7: $name with $stateName, space limit: $spaceLimit',
  { tags: 'long' },
  async ({ subject, state, spaceLimit }) => {
    expect((await violations(subject, state, { spaceLimit })).join('; ')).toBe('');
  },
);
