/** L2: counts the work that commands cause, and what they are charged. `npm run bench -- costs` measures it. */
import { afterEach, expect, test, vi } from 'vitest';
import { writesKeyTwice } from '../../../src/etcd/machine/overlap.ts';
import { SortedKeys } from '../../../src/etcd/machine/sorted-keys.ts';
import type { EtcdOperation } from '../../../src/etcd/machine/transaction-layout.ts';
import { WriteOverlay } from '../../../src/machine/overlay.ts';
import {
  EtcdMachineFixture,
  inPieces,
  largeTxn,
  put,
  range,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';
import { times } from './drawn-commands.ts';

const ALL = range('k', 'l');
const puts = (count: number, keyBytes = 8): EtcdOperation[] =>
  times(count, (at) => put(String(at).padStart(keyBytes, 'k'), ''));

afterEach(() => void vi.restoreAllMocks());

test('repeated deletions of a range look up no put again', async () => {
  const lookups = vi.spyOn(WriteOverlay.prototype, 'getSync');
  const count = async (ranges: number): Promise<number> => {
    const etcd = await EtcdMachineFixture.openUnchecked(3);
    const deletions = largeTxn(times(ranges, () => ({ type: 'delete', keys: ALL })));
    lookups.mockClear();
    expect(await etcd.run(txn([txn(puts(100)), deletions]))).toMatchObject({ revision: 2 });
    return lookups.mock.calls.length;
  };
  expect(await count(192)).toBe(await count(1));
});

test('the search for duplicate keys does not handle a key again on each level of nesting', () => {
  const added = vi.spyOn(SortedKeys.prototype, 'add');
  let nested = txn(puts(100));
  for (let level = 0; level < 100; level++)
    nested = level % 2 === 0 ? txn([nested], [], puts(1)) : txn(puts(1), [], [nested]);
  expect(writesKeyTwice([[nested]], 3)).toBe(false);
  expect(added).toHaveBeenCalledTimes(300);
});

test('L2: a short command is charged for the long keys that it deletes', async () => {
  const workFor = async (keyBytes: number): Promise<number> => {
    const etcd = await EtcdMachineFixture.openUnchecked(3);
    await etcd.run(txn(puts(50, keyBytes)));
    await etcd.run({ type: 'delete-some', keys: ALL });
    return etcd.lastWork;
  };
  expect(await workFor(4_096)).toBeGreaterThan(2 * (await workFor(1_024)));
});

test('L2: each refused assemble is charged for the pieces that it decodes', async () => {
  const etcd = await EtcdMachineFixture.openUnchecked(3);
  const { pieces, assemble } = inPieces(txn([put('missing', null)], [], puts(128, 4_096)));
  await etcd.runAll(pieces);
  expect(await etcd.runAll([assemble, assemble])).toEqual(['key-not-found', 'key-not-found']);
  expect(etcd.lastWork).toBeGreaterThan(2 * 4_096);
});
