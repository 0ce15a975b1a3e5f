/** Tests that a command of the etcd machine has limits for reads, writes and answers, for any request (W5, W7). */
import { expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import type {
  EtcdCompare,
  EtcdOperation,
  EtcdTransaction,
} from '../../../src/etcd/machine/transaction-layout.ts';
import type { EtcdQuery } from '../../../src/etcd/machine/query.ts';
import {
  EtcdMachineFixture,
  singleKey,
  put,
  range,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';

const MIB = 'v'.repeat(limits.valueBytesMax);

const exists = (start: string, end: string | null): EtcdCompare => ({
  target: 'created',
  keys: range(start, end),
  relation: 'greater',
  number: 0n,
});

/** Both branches have the same shape, so that each level doubles the number of operations. */
function doubled(levels: number, leaf: () => EtcdOperation): EtcdTransaction {
  const branch = (): readonly EtcdOperation[] => [
    levels === 0 ? leaf() : doubled(levels - 1, leaf),
  ];
  return txn(branch(), [], branch());
}

test('both branches of a transaction count, because the state machine scans both', async () => {
  const etcd = await EtcdMachineFixture.open();
  let names = 0;
  const leaf = (): EtcdOperation => put(`k${names++}`, '');
  const many = txn(Array.from({ length: 5 }, () => doubled(9, leaf)));
  expect(await etcd.run(many)).toBe('too-many-operations');
});

test('transactions with more ranges than an entry may have are refused', async () => {
  const etcd = await EtcdMachineFixture.open();
  const ranges = (letter: string): EtcdOperation[] =>
    Array.from({ length: limits.operationsPerTransactionMax }, (_, at) => ({
      type: 'delete',
      keys: range(`${letter}${at}`, `${letter}${at}`),
    }));
  const compares = Array.from({ length: limits.operationsPerTransactionMax }, () =>
    exists('a', 'b'),
  );
  expect(await etcd.run(txn(ranges('a'), compares, ranges('b')))).toBe('too-many-operations');
  expect(await etcd.run(txn(ranges('a').slice(64)))).toMatchObject({ revision: 1 });
});

test('in a query, the ranges of its transaction count', async () => {
  const etcd = await EtcdMachineFixture.open();
  const compares = Array.from({ length: limits.operationsPerTransactionMax }, () =>
    exists('a', 'b'),
  );
  const inner = (): EtcdTransaction => txn([], compares);
  const query: EtcdQuery = { type: 'judge', transaction: txn(Array.from({ length: 4 }, inner)) };
  expect(await etcd.askRaw(query)).toBe('too-many-operations');
});

test('a put that keeps the value counts as a write of this value', async () => {
  const etcd = await EtcdMachineFixture.open();
  const names = Array.from({ length: 17 }, (_, at) => `k${at}`);
  for (const name of names) await etcd.run(txn([put(name, MIB)]));
  const keep = (some: readonly string[]): EtcdTransaction =>
    txn(some.map((name) => put(name, null)));
  expect(await etcd.run(keep(names))).toBe('too-many-operations');
  expect(await etcd.run(keep(names.slice(0, 15)))).toMatchObject({ revision: 19 });
  const outcomes = await etcd.runAll(Array.from({ length: 33 }, () => keep(['k0'])));
  expect(outcomes[0]).toMatchObject({ revision: 20 });
  expect(outcomes.at(-1)).toBe('busy');
});

test('compared values count', async () => {
  const etcd = await EtcdMachineFixture.open();
  await etcd.run(txn([put('k', MIB)]));
  const compare: EtcdCompare = {
    target: 'value',
    keys: singleKey('k'),
    relation: 'greater',
    value: utf8(''),
  };
  const some = (count: number): EtcdTransaction =>
    txn(
      [],
      Array.from({ length: count }, () => compare),
    );
  expect(await etcd.run(some(15))).toMatchObject({ steps: [1] });
  expect(await etcd.run(some(17))).toBe('too-many-operations');
});

test('the search for an earlier value of a key continues in the next query after too many reads', async () => {
  const etcd = await EtcdMachineFixture.open();
  for (let at = 0; at < 17; at++) await etcd.run(txn([put('k', MIB)]));
  const query = { type: 'range', keys: singleKey('k'), at: { revision: 3, place: 0 } } as const;
  const options = { limit: 1, withValues: false, isCounting: false, resume: null };
  const unmarked = await etcd.copied();
  const first = await unmarked.ask({ ...query, ...options });
  expect(first).toMatchObject({ writes: [], next: utf8('k') });
  const second = await unmarked.ask({ ...query, ...options, resume: first.resume });
  expect(second).toMatchObject({ writes: [{ revision: 2 }], next: null });
});

test('a sweep reads only a few megabytes, and continues there the next time', async () => {
  const etcd = await EtcdMachineFixture.open();
  for (let at = 0; at < 6; at++) await etcd.run(txn([put('k', MIB)]));
  await etcd.run({ type: 'compact', revision: 7 });
  expect(await etcd.run({ type: 'sweep', from: 0 })).toMatchObject({ steps: [1] });
  const { swept } = await etcd.ask({ type: 'state' });
  expect(swept).toBe(5);
  expect(await etcd.run({ type: 'sweep', from: swept })).toMatchObject({ steps: [0] });
  expect((await etcd.read(singleKey('k'))).map(({ version }) => version)).toEqual([6]);
});

test('an answer has space for the longest key from which the next one continues', async () => {
  const etcd = await EtcdMachineFixture.open();
  const half = 'v'.repeat(limits.resultBytesMax / 2 - 150);
  const long = 'k'.repeat(limits.keyBytesMax);
  await etcd.run(txn([put('a', half)]));
  await etcd.run(txn([put('b', half), put(long, 'v')]));
  expect((await etcd.read(range('a', null))).map(({ key }) => key.length)).toEqual([
    1,
    1,
    limits.keyBytesMax,
  ]);
});
