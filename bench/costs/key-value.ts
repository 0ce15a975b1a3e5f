/** The commands and queries of the key-value service, with their dimensions. */
import { assert } from '../../src/base/assert.ts';
import { limits } from '../../src/base/limits.ts';
import {
  encodeCommand,
  type KeyValueCommand,
  type KeyValueOperation,
} from '../../src/key-value/command.ts';
import { keyValueMachine } from '../../src/key-value/machine.ts';
import { encodeBuiltInQuery } from '../../src/machine/built-in-query.ts';
import { readErrorCode } from '../../src/machine/error-result.ts';
import { get, increment, key, put, remove, scan } from '../../scripts/lib/fixtures/machine.ts';
import { operation, type CostOperation, type CostService } from './growth.ts';
import { chunksOf, keyOf, times, type CostMeter } from './meter.ts';

type Work = () => Promise<void>;

function expectSuccess(result: Uint8Array): void {
  assert(readErrorCode(result) === null, `the result is ${readErrorCode(result)}`);
}

/** Each transaction gets a request of its own. */
function entry(meter: CostMeter, commands: readonly KeyValueCommand[], method?: 'execute'): Work {
  const hasTransactions = commands.some(({ type }) => type === 'transaction');
  const size = hasTransactions ? 1 : limits.commandsPerRequestMax;
  const requests = chunksOf(commands.map(encodeCommand), size);
  return () => meter.order(requests, method).then(expectSuccess);
}

function batch(meter: CostMeter, queries: readonly Uint8Array[]): Work {
  const query = encodeBuiltInQuery({ type: 'all', queries });
  return () => meter.ask(query).then(expectSuccess);
}

const puts = (count: number, keyBytes = 8, valueBytes = 0): KeyValueOperation[] =>
  times(count, (at) => put(keyOf(at, keyBytes), 'v'.repeat(valueBytes)));
const scans = (count: number, limit = 1): KeyValueCommand[] =>
  times(count, () => scan('k', 'l', limit));
const transaction = (then: readonly KeyValueOperation[]) =>
  ({ type: 'transaction', compares: [], then, else: [] }) as const;

const RECORDS = { keys: 64, keyBytes: 512, valueBytes: 512 };

function onEachKey(make: (name: string, value: string) => KeyValueCommand): CostOperation {
  return operation(RECORDS, async ({ keys, keyBytes, valueBytes }, meter) => {
    await entry(meter, puts(keys, keyBytes, valueBytes))();
    const commands = times(keys, (at) => make(keyOf(at, keyBytes), 'w'.repeat(valueBytes)));
    return entry(meter, commands);
  });
}

const COMMANDS: Record<KeyValueCommand['type'], CostOperation> = {
  put: onEachKey(put),
  get: onEachKey(get),
  delete: onEachKey(remove),
  increment: operation({ keys: 64, keyBytes: 1_024 }, async ({ keys, keyBytes }, meter) => {
    const increments = times(keys, (at) => increment(keyOf(at, keyBytes)));
    await entry(meter, increments)();
    return entry(meter, increments);
  }),
  scan: operation({ scans: 4, rows: 256, keyBytes: 128 }, async (sizes, meter) => {
    await entry(meter, puts(sizes.rows, sizes.keyBytes))();
    return entry(meter, scans(sizes.scans, sizes.rows));
  }),
  transaction: operation({ compares: 32, puts: 32, valueBytes: 1_024 }, async (sizes, meter) => {
    const then = puts(sizes.puts, 8, sizes.valueBytes);
    await entry(meter, then)();
    const value = key('v'.repeat(sizes.valueBytes));
    const compare = { type: 'value', key: key(keyOf(0)), relation: 'equal', value } as const;
    return entry(meter, [{ ...transaction(then), compares: times(sizes.compares, () => compare) }]);
  }),
};

const COMBINATIONS: Record<string, CostOperation> = {
  'put with a TTL': onEachKey((name, value) => ({ ...put(name, value), ttlMs: 60_000 })),
  'scan between puts': operation({ scans: 24, puts: 1_024, keyBytes: 100 }, (sizes, meter) => {
    const groups = chunksOf(puts(sizes.puts, sizes.keyBytes), Math.ceil(sizes.puts / sizes.scans));
    const commands = groups.flatMap((group) => [...group, ...scans(1)]);
    return Promise.resolve(entry(meter, commands));
  }),
  'scan after undone puts': operation({ scans: 64, puts: 2_048 }, (sizes, meter) => {
    const failing = chunksOf(puts(sizes.puts, 200), 64).map((some) =>
      transaction([...some, increment('k')]),
    );
    const rest = times(sizes.scans, (at) => [put(keyOf(at), ''), ...scans(1)]).flat();
    return Promise.resolve(entry(meter, [put('k', 'no counter'), ...failing, ...rest]));
  }),
  'scan of speculative puts': operation({ scans: 96, puts: 4_096 }, (sizes, meter) => {
    const first = entry(meter, puts(sizes.puts), 'execute');
    const second = entry(meter, scans(sizes.scans), 'execute');
    return Promise.resolve(() => first().then(second));
  }),
};

const QUERIES: Record<string, CostOperation> = {
  'query get': operation(RECORDS, async ({ keys, keyBytes, valueBytes }, meter) => {
    await entry(meter, puts(keys, keyBytes, valueBytes))();
    return batch(meter, times(keys, (at) => get(keyOf(at, keyBytes))).map(encodeCommand));
  }),
  'query scan': operation({ scans: 4, rows: 256, valueBytes: 32 }, async (sizes, meter) => {
    await entry(meter, puts(sizes.rows, 8, sizes.valueBytes))();
    return batch(meter, scans(sizes.scans, sizes.rows).map(encodeCommand));
  }),
};

export const KEY_VALUE_COSTS: CostService = {
  name: 'key-value',
  machine: keyValueMachine,
  operations: { ...COMMANDS, ...COMBINATIONS, ...QUERIES },
};
