/** Random commands and results. */
import * as fc from 'fast-check';
import type {
  KeyValueCommand,
  TransactionCompare,
  KeyValueOperation,
  Relation,
} from '../../src/key-value/command.ts';
import type { OperationResult, KeyValueResult } from '../../src/key-value/result.ts';
import { RESULT_CODES } from '../../src/machine/error-result.ts';
import type { SimQuery, SimQueryResult } from '../../scripts/lib/protocol/queries.ts';
import {
  COUNTER_MAX,
  COUNTER_MIN,
  EXPIRY_MS_MAX,
  type KeyValueItem,
  type Revision,
  type Value,
} from '../../src/key-value/value.ts';

export const counters: fc.Arbitrary<bigint> = fc.bigInt({ min: COUNTER_MIN, max: COUNTER_MAX });
export const anyKeys: fc.Arbitrary<Uint8Array> = fc.uint8Array({ minLength: 1, maxLength: 40 });
/**
 * Only a few keys, so that commands conflict. They include bytes at both ends of the range, and prefixes of each other.
 */
export const fewKeys: fc.Arbitrary<Uint8Array> = fc.constantFrom(
  ...[[0], [0, 0], [1], [1, 0], [1, 255], [97], [97, 98], [255], [255, 255]].map((bytes) =>
    Uint8Array.from(bytes),
  ),
);
export const values: fc.Arbitrary<Value> = fc.oneof(fc.uint8Array({ maxLength: 30 }), counters);
/** Only a few values, so that comparisons sometimes hold, and counters sometimes overflow. */
export const fewValues: fc.Arbitrary<Value> = fc.constantFrom<Value>(
  new Uint8Array(),
  Uint8Array.of(1),
  Uint8Array.of(1, 2),
  0n,
  5n,
  COUNTER_MAX,
  COUNTER_MIN,
);

export function revisions(max: number): fc.Arbitrary<Revision> {
  return fc.record({ index: fc.nat({ max }), order: fc.nat({ max: 3 }) });
}

const relations = fc.constantFrom<Relation>('equal', 'not-equal', 'less', 'greater');

function compares(
  keys: fc.Arbitrary<Uint8Array>,
  of: fc.Arbitrary<Value>,
): fc.Arbitrary<TransactionCompare> {
  return fc.oneof(
    fc.record({ type: fc.constant('value' as const), key: keys, relation: relations, value: of }),
    fc.record({
      type: fc.constant('revision' as const),
      key: keys,
      relation: relations,
      revision: revisions(12),
    }),
    fc.record({ type: fc.constant('exists' as const), key: keys, exists: fc.boolean() }),
  );
}

/** X1: some values expire within the few entries of a test, whose timestamps are those of `entryAt`. */
const expiries = fc.oneof(
  { weight: 2, arbitrary: fc.constant({}) },
  { weight: 1, arbitrary: fc.record({ ttlMs: fc.integer({ min: 1, max: 5 }) }) },
  { weight: 1, arbitrary: fc.record({ expiresAtMs: fc.integer({ min: 1_000, max: 1_015 }) }) },
);

function operations(
  keys: fc.Arbitrary<Uint8Array>,
  of: fc.Arbitrary<Value>,
): fc.Arbitrary<KeyValueOperation> {
  const by = fc.oneof(fc.bigInt({ min: -3n, max: 3n }), counters);
  return fc.oneof(
    fc
      .record({ type: fc.constant('put' as const), key: keys, value: of, expiry: expiries })
      .map(({ expiry, ...put }) => ({ ...put, ...expiry })),
    fc.record({ type: fc.constant('get' as const), key: keys }),
    fc.record({ type: fc.constant('delete' as const), key: keys }),
    fc.record({ type: fc.constant('increment' as const), key: keys, by }),
  );
}

export function commands(
  keys: fc.Arbitrary<Uint8Array>,
  of: fc.Arbitrary<Value>,
): fc.Arbitrary<KeyValueCommand> {
  const operation = operations(keys, of);
  const bound = fc.oneof(keys, fc.constant(new Uint8Array()));
  return fc.oneof(
    { weight: 4, arbitrary: operation },
    {
      weight: 1,
      arbitrary: fc.record({
        type: fc.constant('scan' as const),
        start: bound,
        end: fc.option(bound),
        limit: fc.integer({ min: 1, max: 6 }),
      }),
    },
    {
      weight: 1,
      arbitrary: fc.record({
        type: fc.constant('transaction' as const),
        compares: fc.array(compares(keys, of), { maxLength: 3 }),
        then: fc.array(operation, { maxLength: 4 }),
        else: fc.array(operation, { maxLength: 4 }),
      }),
    },
  );
}

const revision = revisions(1_000);
const expiresAtMs = fc.nat({ max: EXPIRY_MS_MAX });
const operationResults: fc.Arbitrary<OperationResult> = fc.oneof(
  fc.record({ type: fc.constant('put' as const), revision }),
  fc.record({
    type: fc.constant('get' as const),
    found: fc.option(
      fc.record({ value: values, revision, expiresAtMs }, { requiredKeys: ['value', 'revision'] }),
    ),
  }),
  fc.record({ type: fc.constant('delete' as const), existed: fc.boolean() }),
  fc.record({ type: fc.constant('increment' as const), value: counters, revision }),
);
const items: fc.Arbitrary<KeyValueItem> = fc.record(
  { key: anyKeys, value: values, revision, expiresAtMs },
  { requiredKeys: ['key', 'value', 'revision'] },
);

export const results: fc.Arbitrary<KeyValueResult> = fc.oneof(
  operationResults,
  fc.record({
    type: fc.constant('scan' as const),
    items: fc.array(items, { maxLength: 5 }),
    next: fc.option(anyKeys),
  }),
  fc.record({
    type: fc.constant('transaction' as const),
    succeeded: fc.boolean(),
    results: fc.array(operationResults, { maxLength: 5 }),
  }),
  fc.record({
    type: fc.constant('error' as const),
    code: fc.constantFrom(...RESULT_CODES),
    operation: fc.option(fc.nat({ max: 127 })),
  }),
);

export const queries: fc.Arbitrary<SimQuery> = fc.oneof(
  commands(anyKeys, values).filter(
    ({ type }) => type === 'get' || type === 'scan',
  ) as fc.Arbitrary<SimQuery>,
  fc.constantFrom<SimQuery>({ type: 'session' }, { type: 'state' }),
);
const numbers = fc.bigInt({ min: 0n, max: (1n << 64n) - 1n });
const hash = 'ab'.repeat(32);
export const answers: fc.Arbitrary<SimQueryResult> = fc.oneof(
  results.filter(({ type }) =>
    ['get', 'scan', 'error'].includes(type),
  ) as fc.Arbitrary<SimQueryResult>,
  fc.record({ type: fc.constant('session' as const), acknowledged: numbers, executed: numbers }),
  fc.constant<SimQueryResult>({ type: 'state', index: 7, hash, digest: hash }),
);
