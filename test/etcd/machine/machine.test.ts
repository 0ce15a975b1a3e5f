/** Tests each command of the etcd machine. */
import { beforeEach, describe, expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import type { EtcdOperation } from '../../../src/etcd/machine/transaction-layout.ts';
import { ETCD_MACHINE_SIZES } from '../../../src/etcd/machine/sizes.ts';
import {
  EtcdMachineFixture,
  singleKey,
  put,
  range,
  textOf,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';

const { changedKeysMax } = ETCD_MACHINE_SIZES;

let etcd: EtcdMachineFixture;
beforeEach(async () => {
  etcd = await EtcdMachineFixture.open();
});

/** Each key with its value, its creation and last revision, and its version. */
type Shown = Record<string, readonly unknown[]>;

const done = (revision: number, ...steps: number[]): object => ({ revision, steps, next: null });

async function readAll(keys = range('', null), revision: number | null = null): Promise<Shown> {
  const writes = await etcd.read(keys, revision);
  const shown: Shown = {};
  for (const { key, value, created, revision: modified, version } of writes)
    shown[`${textOf(key)}`] = [textOf(value), created, modified, version];
  return shown;
}

describe('W2: revisions', () => {
  test('the empty state has revision 1, and each command that writes adds one', async () => {
    expect((await etcd.ask({ type: 'state' })).revision).toBe(1);
    expect(await etcd.run(txn([put('a', '1'), put('b', '2')]))).toEqual(done(2, 1));
    expect(await etcd.run(txn([]))).toEqual(done(2, 1));
    expect(await etcd.run(txn([{ type: 'delete', keys: singleKey('c') }]))).toEqual(done(2, 1, 0));
    expect(await etcd.run(txn([put('a', '3')]))).toEqual(done(3, 1));
    expect(await readAll()).toEqual({ a: ['3', 2, 3, 2], b: ['2', 2, 2, 1] });
    expect(await readAll(range('', null), 2)).toEqual({ a: ['1', 2, 2, 1], b: ['2', 2, 2, 1] });
  });

  test('conditions in a transaction are checked before its first write', async () => {
    const inner = txn(
      [put('b', 'seen')],
      [{ target: 'version', keys: singleKey('a'), relation: 'equal', number: 0n }],
      [put('b', 'not seen')],
    );
    expect(await etcd.run(txn([put('a', '1'), inner]))).toEqual(done(2, 1, 1));
    expect(await readAll(singleKey('b'))).toEqual({ b: ['seen', 2, 2, 1] });
  });

  test('a command may write a key only once, and a refused one changes nothing', async () => {
    const remove = (keys = singleKey('a')): EtcdOperation => ({ type: 'delete', keys });
    const twice = [
      txn([put('b', '1'), put('a', '1'), put('a', '2')]),
      txn([put('a', '1'), remove()]),
      txn([remove(range('', 'b')), txn([], [], [put('a', '1')])]),
      txn([txn([put('a', '1'), put('a', '2')])]),
      txn([], [], [txn([put('a', '1')]), txn([], [], [put('a', '2')])]),
    ];
    for (const command of twice) expect(await etcd.run(command)).toBe('duplicate-key');
    expect(await readAll()).toEqual({});
    const once = txn([
      txn([put('a', '1')], [], [put('a', '2')]),
      remove(range('b', 'c')),
      remove(singleKey('b')),
    ]);
    expect(await etcd.run(once)).toEqual(done(2, 1, 1, 0, 0));
  });
});

test('a comparison must hold for all keys of a range, and a missing key has no value', async () => {
  await etcd.run(txn([put('a1', 'x'), put('a2', 'x')]));
  const judge = (compare: object): Promise<{ readonly steps: readonly number[] }> =>
    etcd.ask({ type: 'judge', transaction: txn([], [compare as never]) });
  const value = { target: 'value', relation: 'equal', value: utf8('x') };
  expect((await judge({ ...value, keys: range('a', 'b') })).steps).toEqual([1]);
  await etcd.run(txn([put('a2', 'y')]));
  expect((await judge({ ...value, keys: range('a', 'b') })).steps).toEqual([0]);
  expect((await judge({ ...value, keys: range('b', 'c'), relation: 'not-equal' })).steps).toEqual([
    0,
  ]);
  const created = { target: 'created', number: 0n, relation: 'equal' };
  expect((await judge({ ...created, keys: range('b', 'c') })).steps).toEqual([1]);
  expect((await judge({ ...created, keys: singleKey('a1') })).steps).toEqual([0]);
  expect((await judge({ ...created, keys: singleKey('a1'), relation: 'greater' })).steps).toEqual([
    1,
  ]);
  expect((await judge({ ...created, keys: singleKey('a1'), relation: 'less' })).steps).toEqual([0]);
});

test('a put may keep the value or the lease of an existing key', async () => {
  expect(await etcd.run(txn([put('a', null)]))).toBe('key-not-found');
  expect(await etcd.run(txn([put('a', 'x', null)]))).toBe('key-not-found');
  await etcd.run({ type: 'grant', lease: 7n, ttl: 5 });
  await etcd.run(txn([put('a', 'x', 7n)]));
  await etcd.run(txn([put('a', 'y', null)]));
  expect((await etcd.read(singleKey('a')))[0]).toMatchObject({ lease: 7n, version: 2 });
  await etcd.run(txn([put('a', null)]));
  expect((await etcd.read(singleKey('a')))[0]).toMatchObject({ lease: 0n, value: utf8('y') });
  expect((await etcd.ask({ type: 'lease', lease: 7n, from: null })).keys).toEqual([]);
});

describe('W5: batches', () => {
  test('a deletion reports where it stopped, even after many deleted keys', async () => {
    const count = 2 * changedKeysMax + 10;
    const names = Array.from({ length: count }, (_, i) => `k${String(i).padStart(5, '0')}`);
    for (let i = 0; i < count; i += 128)
      await etcd.run(txn(names.slice(i, i + 128).map((name) => put(name, ''))));
    const before = (await etcd.ask({ type: 'state' })).revision;
    expect(await etcd.run(txn([{ type: 'delete', keys: range('k', 'l') }]))).toBe(
      'too-many-operations',
    );
    const portions: unknown[] = [];
    for (let from: string | null = 'k'; from !== null;) {
      const outcome = await etcd.run({ type: 'delete-some', keys: range(from, 'l') });
      if (typeof outcome === 'string') throw new Error(outcome);
      portions.push([outcome.revision - before, ...outcome.steps]);
      from = outcome.next;
    }
    expect(portions).toEqual([
      [1, changedKeysMax],
      [2, changedKeysMax],
      [3, 10],
    ]);
    expect(await etcd.read(range('', null))).toEqual([]);
  });
});

describe('W6: leases', () => {
  test('the end of a lease deletes its keys, unless it was renewed meanwhile', async () => {
    expect(await etcd.run(txn([put('a', 'x', 7n)]))).toBe('lease-not-found');
    expect(await etcd.run({ type: 'grant', lease: 7n, ttl: 5 })).toEqual(done(1));
    expect(await etcd.run({ type: 'grant', lease: 7n, ttl: 5 })).toBe('lease-exists');
    const granted = etcd.index - 1;
    await etcd.run(txn([put('a', 'x', 7n), put('b', 'x', 7n), put('c', 'x')]));
    await etcd.run(txn([put('b', 'x')]));
    expect(await etcd.run({ type: 'renew', lease: 7n })).toEqual(done(3, 5));
    const renewed = etcd.index;
    expect(await etcd.ask({ type: 'leases', from: 0n })).toMatchObject({
      leases: [{ lease: 7n, ttl: 5, renewed, hasEnded: false }],
    });
    expect(await etcd.run({ type: 'end', lease: 7n, renewed: granted })).toEqual(done(3));
    expect(await etcd.run({ type: 'end', lease: 7n, renewed })).toEqual(done(4, 1, 0));
    expect(await etcd.run({ type: 'end', lease: 7n, renewed })).toEqual(done(4));
    expect(await etcd.run({ type: 'end', lease: 7n, renewed: null })).toBe('lease-not-found');
    expect(await etcd.run({ type: 'renew', lease: 7n })).toBe('lease-not-found');
    expect(Object.keys(await readAll())).toEqual(['b', 'c']);
  });

  test('a lease that is being revoked in batches accepts no renewals and no keys', async () => {
    await etcd.run({ type: 'grant', lease: -1n, ttl: 5 });
    const count = changedKeysMax + 3;
    for (let i = 0; i < count; i += 128)
      await etcd.run(
        txn(Array.from({ length: Math.min(128, count - i) }, (_, k) => put(`k${i + k}`, '', -1n))),
      );
    const { revision } = await etcd.ask({ type: 'state' });
    const end = { type: 'end', lease: -1n, renewed: null } as const;
    expect(await etcd.run(end)).toEqual(done(revision + 1, changedKeysMax, 1));
    expect(await etcd.run({ type: 'renew', lease: -1n })).toBe('lease-not-found');
    expect(await etcd.run(txn([put('late', '', -1n)]))).toBe('lease-not-found');
    expect(await etcd.run(end)).toEqual(done(revision + 2, 3, 0));
    expect(await etcd.read(range('', null))).toEqual([]);
  });
});

describe('W4: compaction', () => {
  test('takes effect at once, and errors name the available revision', async () => {
    for (const value of ['1', '2', '3']) await etcd.run(txn([put('a', value)]));
    expect(await etcd.run({ type: 'compact', revision: 5 })).toBe('future-revision 4');
    expect(await etcd.run({ type: 'compact', revision: 3 })).toEqual(done(4));
    expect(await etcd.run({ type: 'compact', revision: 3 })).toBe('compacted 3');
    await expect(etcd.read(singleKey('a'), 2)).rejects.toThrow('compacted 3');
    await expect(etcd.read(singleKey('a'), 5)).rejects.toThrow('future-revision 4');
    await expect(etcd.ask({ type: 'history', from: { revision: 2, place: 0 } })).rejects.toThrow(
      'compacted 3',
    );
    expect(await readAll(singleKey('a'), 3)).toEqual({ a: ['2', 2, 3, 2] });
  });

  test('sweeps leave one record for each key, and the deletions of the compacted revision', async () => {
    const empty = await etcd.size();
    for (let i = 0; i < 30; i++) await etcd.run(txn([put('a', `${i}`), put(`b${i}`, '')]));
    await etcd.run({ type: 'delete-some', keys: range('b', 'c') });
    const { revision } = await etcd.ask({ type: 'state' });
    await etcd.run({ type: 'compact', revision });
    expect(await etcd.run({ type: 'sweep', from: 0 })).toEqual(done(revision, 0));
    const { writes } = await etcd.ask({ type: 'history', from: { revision, place: 0 } });
    expect(writes).toHaveLength(30);
    await etcd.run(txn([put('a', 'last')]));
    await etcd.run({ type: 'compact', revision: revision + 1 });
    // Another server was slower, so its sweep does nothing.
    expect(await etcd.run({ type: 'sweep', from: 0 })).toEqual(done(revision + 1, 1));
    expect(await etcd.run({ type: 'sweep', from: revision })).toEqual(done(revision + 1, 0));
    // These records are the state, the session with its results, the key and its write.
    expect((await etcd.size()) - empty).toBeLessThan(3 + 2 + 40);
    expect(await readAll()).toEqual({ a: ['last', 2, revision + 1, 31] });
  });
});

test('C1: readers may not write, unknown clients may not read', async () => {
  expect(await etcd.run(txn([put('a', 'x')]), 'reader')).toBe('forbidden');
  expect(await etcd.askRaw({ type: 'state' }, 'none')).toBe('forbidden');
  expect(await etcd.askRaw({ type: 'nothing' })).toEqual(new Uint8Array());
});
