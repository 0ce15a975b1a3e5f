/** A7, A8, A9: the results of entries that read many bytes. `read-bytes/` measures what all commands read. */
import { expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import type { KeyValueCommand } from '../../src/key-value/command.ts';
import { METERED_KEY } from '../../src/machine/layout.ts';
import {
  EtcdMachineFixture,
  put as etcdPut,
  txn,
} from '../../scripts/lib/fixtures/etcd-machine.ts';
import {
  ALICE,
  BOB,
  entryAt,
  key,
  memoryDatabase,
  open,
  put,
  request,
  resultKind,
  resultsOf,
  runCommands,
  scan,
} from '../../scripts/lib/fixtures/machine.ts';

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
  return { alice, bob, isMarked: database.getSync(METERED_KEY) !== undefined };
}

test('A7, A8: commands beyond the bytes of a metered entry are busy, but another client has its reserve', async () => {
  const fitting = limits.entryReadBytesMax / limits.valueBytesMax;
  expect(await flood(true)).toEqual({
    alice: [
      ...Array<string>(fitting).fill('transaction'),
      ...Array<string>(40 - fitting).fill('busy'),
    ],
    bob: ['transaction'],
    isMarked: true,
  });
});

test('A9: an entry that is not metered counts no bytes', async () => {
  expect(await flood(false)).toEqual({
    alice: Array<string>(40).fill('transaction'),
    bob: ['transaction'],
    isMarked: false,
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

/** A state machine with 20 large values, and the next two entries: the first begins by replacing them all. */
async function replacing(first: readonly KeyValueCommand[], second: readonly KeyValueCommand[]) {
  const machine = await open(memoryDatabase());
  const names = Array.from({ length: 20 }, (_, n) => `${n}`);
  for (const name of names) await runCommands(machine, put(name, LARGE));
  const entries = [[...names.map((name) => put(name, 'v')), ...first], second].map(
    (commands, n) => ({
      ...entryAt(machine.applied.index + 1 + n, [
        request({ client: BOB, first: 1n + 99n * BigInt(n), commands }),
      ]),
      isMetered: true,
    }),
  );
  return { machine, first: entries[0]!, second: entries[1]! };
}

test('A7: a scan counts the stored records that its entry has replaced', async () => {
  const { machine, first } = await replacing([scan('', null, 100), scan('', null, 100)], [COMPARE]);
  const [outcome] = await machine.apply(first);
  expect(resultsOf(outcome).map(resultKind).slice(-2)).toEqual(['scan', 'busy']);
});

test('A7, C7: an entry that scans what a speculative one has replaced is executed only after that is applied', async () => {
  const { machine, first, second } = await replacing([], [scan('', null, 100)]);
  await machine.execute(first);
  expect(await machine.execute(second)).toBe(null);
  await machine.apply(first);
  const [outcome] = await machine.apply(second);
  expect(resultsOf(outcome)).toMatchObject([{ type: 'scan', items: { length: 20 } }]);
});
