/** A7, A8, A9: the results of entries that read many bytes. `read-bytes/` measures what all commands read. */
import { expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import type { KeyValueCommand } from '../../src/key-value/command.ts';
import { EtcdMachineFixture, put as etcdPut, txn } from '../etcd/machine/support.ts';
import {
  ALICE,
  BOB,
  entryAt,
  key,
  memoryDatabase,
  open,
  put,
  reopen,
  request,
  resultKind,
  resultsOf,
  runCommands,
} from './support.ts';

const LARGE = 'x'.repeat(limits.valueBytesMax);
/** Reads the large value, and has a small result. */
const COMPARE: KeyValueCommand = {
  type: 'transaction',
  compares: [{ type: 'exists', key: key('large'), exists: true }],
  then: [],
  else: [],
};

/** Alice compares the large value 40 times, and then Bob does so once. */
async function flood(isMetered: boolean) {
  const database = memoryDatabase();
  const machine = await open(database);
  await runCommands(machine, put('large', LARGE));
  const requests = [
    request({
      client: ALICE,
      first: 1n << 40n,
      acknowledged: (1n << 40n) - 1n,
      commands: Array<KeyValueCommand>(40).fill(COMPARE),
    }),
    request({ client: BOB, first: 1n, commands: [COMPARE] }),
  ];
  const outcomes = await machine.apply({
    ...entryAt(machine.applied.index + 1, requests),
    isMetered,
  });
  const [alice = [], bob = []] = outcomes.map((outcome) => resultsOf(outcome).map(resultKind));
  return { alice, bob, hasMeteredEntries: (await reopen(database)).hasMeteredEntries };
}

test('A7, A8: commands beyond the bytes of a metered entry are busy, but another client has its reserve', async () => {
  const fitting = limits.entryReadBytesMax / limits.valueBytesMax;
  expect(await flood(true)).toEqual({
    alice: [
      ...Array<string>(fitting).fill('transaction'),
      ...Array<string>(40 - fitting).fill('busy'),
    ],
    bob: ['transaction'],
    hasMeteredEntries: true,
  });
});

test('A9: an entry that is not metered counts no bytes', async () => {
  expect(await flood(false)).toEqual({
    alice: Array<string>(40).fill('transaction'),
    bob: ['transaction'],
    hasMeteredEntries: false,
  });
});

test.for([
  [true, 4],
  [false, 2],
] as const)(
  'W4, A9: if metered is %s, sweeps after a revision of 1,024 writes reach revision %i',
  async ([isMetered, swept]) => {
    const etcd = await EtcdMachineFixture.openUnchecked(3);
    etcd.isMetered = isMetered;
    const group = (n: number) =>
      txn(Array.from({ length: 128 }, (_, i) => etcdPut(`${n}/${i}`, 'v')));
    await etcd.run(txn(Array.from({ length: 8 }, (_, n) => group(n))));
    for (const value of ['a', 'b']) await etcd.run(txn([etcdPut('k', value)]));
    await etcd.run({ type: 'compact', revision: 4 });
    for (let i = 0; i < 4; i++)
      await etcd.run({ type: 'sweep', from: (await etcd.ask({ type: 'state' })).swept });
    expect((await etcd.ask({ type: 'state' })).swept).toBe(swept);
  },
);
