/** W27: f+1 voters end leases and compact the history, although none of them may write. */
import { beforeEach, expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import type { EtcdCommand } from '../../../src/etcd/machine/command.ts';
import {
  EtcdMachineFixture,
  largeTxn,
  put,
  range,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';

const [A, B, C, STANDBY] = ['a', 'b', 'c', 'd'].map((digit) => digit.repeat(64)) as [
  string,
  string,
  string,
  string,
];
let etcd: EtcdMachineFixture;
let renewed: number;

async function open(format?: 4): Promise<void> {
  etcd = await EtcdMachineFixture.open(format);
  etcd.voters = { ids: [A, B, C], needed: 2 };
  await etcd.run({ type: 'grant', lease: 1n, ttl: 5 });
  renewed = etcd.index;
  for (const value of ['1', '2', '3', '4']) await etcd.run(txn([put('k', value, 1n)]));
}
beforeEach(() => open());

function by(client: string, command: EtcdCommand, role = 'reader') {
  etcd.client = client;
  return etcd.run(command, role);
}
const end = (client: string, named: number | null = renewed) =>
  by(client, { type: 'end', lease: 1n, renewed: named });
const compact = (client: string, revision: number) => by(client, { type: 'compact', revision });
const keyCount = async (): Promise<number> => (await etcd.read(range('', null))).length;
const compacted = async (): Promise<unknown> =>
  ((await etcd.ask({ type: 'state' })) as { compacted: number }).compacted;

test('W27: a lease ends with the vote of a second voter, and not with a repeat, a standby or a revocation', async () => {
  for (const _ of [1, 2, 3]) expect(await end(A)).toMatchObject({ steps: [] });
  expect([await end(STANDBY), await end(B, null)]).toEqual(['forbidden', 'forbidden']);
  expect(await keyCount()).toBe(1);
  expect(await end(B)).toMatchObject({ steps: [1, 0] });
  expect(await keyCount()).toBe(0);
});

test('W27: a renewal voids earlier votes, and nobody can vote for a renewal in advance', async () => {
  await end(A);
  await end(A, etcd.index + 2);
  await by(C, { type: 'renew', lease: 1n }, 'writer');
  renewed = etcd.index;
  await end(B);
  expect(await keyCount()).toBe(1);
  await end(A);
  expect(await keyCount()).toBe(0);
});

test('W27: the vote of a former voter or key does not count', async () => {
  await end(A);
  await compact(A, 5);
  etcd.voters = { ids: [B, C, STANDBY], needed: 2 };
  await end(B);
  await compact(B, 5);
  expect([await keyCount(), await compacted()]).toEqual([1, 0]);
});

test('W27: any voter deletes the remaining keys of an ended lease, also in a full prefix', async () => {
  await etcd.run(
    largeTxn(
      Array.from({ length: 8 * limits.operationsPerTransactionMax }, (_, at) =>
        put(`k${at}`, '', 1n),
      ),
    ),
  );
  etcd.limits = [{ prefix: '', bytes: 1 }];
  await end(A);
  expect(await end(B)).toMatchObject({ steps: [1_024, 1] });
  expect(await end(C)).toMatchObject({ steps: [1, 0] });
});

test('W27: the history is compacted to the second highest vote, which never falls or lies ahead', async () => {
  await compact(A, Number.MAX_SAFE_INTEGER);
  await compact(A, 1);
  expect(await compacted()).toBe(0);
  await compact(B, 3);
  expect(await compacted()).toBe(3);
  await by(C, txn([put('k', '5')]), 'writer');
  await compact(B, 6);
  expect(await compacted()).toBe(5);
  expect(await by(C, { type: 'sweep', from: 0 })).toMatchObject({ steps: [0] });
  expect(await by(STANDBY, { type: 'sweep', from: 0 })).toBe('forbidden');
});

test('W27: a voter gets no other right, and a client with the right acts alone', async () => {
  for (const command of [
    txn([put('k', '')]),
    { type: 'renew', lease: 1n },
    { type: 'grant', lease: 2n, ttl: 5 },
  ] as const)
    expect(await by(A, command)).toBe('forbidden');
  await by(A, { type: 'compact', revision: 4 }, 'compactor');
  await by(A, { type: 'end', lease: 1n, renewed }, 'writer');
  expect([await keyCount(), await compacted()]).toEqual([0, 4]);
});

test('W1, W27: format version 4 takes no votes', async () => {
  await open(4);
  expect([await end(A), await end(B), await compact(A, 3)]).toEqual(Array(3).fill('forbidden'));
});
