/** W7: tests commands that the newest format version executes like etcd, and that earlier versions refuse as before. */
import { expect, test } from 'vitest';
import {
  encodeEtcdCommand,
  TRANSACTION_PIECE_BYTES_MAX,
  type EtcdCommand,
} from '../../../src/etcd/machine/command.ts';
import type {
  EtcdOperation,
  EtcdTransaction,
} from '../../../src/etcd/machine/transaction-layout.ts';
import {
  EtcdMachineFixture,
  singleKey,
  put,
  range,
  textOf,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';

const nested = (levels: number): EtcdTransaction =>
  txn([levels === 0 ? put('deep', '') : nested(levels - 1)]);
const deleteFrom = (start: string): EtcdOperation => ({ type: 'delete', keys: range(start, null) });
const many = (count: number, name: string): readonly EtcdOperation[] =>
  Array.from({ length: count }, (_, at) => put(`${name}${at}`, ''));

async function found(etcd: EtcdMachineFixture): Promise<readonly string[]> {
  const all = await etcd.read(range('', null));
  return all.map(
    ({ key, value, created, version }) => `${textOf(key)}=${textOf(value)} ${created} ${version}`,
  );
}

test.each<[string, EtcdTransaction]>([
  ['nested nine times', nested(9)],
  ['nested as deep as etcd allows', nested(127)],
  ['with 2,000 puts', txn(Array.from({ length: 20 }, (_, at) => txn(many(100, `${at}/`))))],
  ['that deletes all keys from one on', txn([deleteFrom('a'), put('b', '1')])],
])('a transaction %s', async (_, transaction) => {
  expect(await (await EtcdMachineFixture.open()).run(transaction)).toMatchObject({ revision: 2 });
  expect(await (await EtcdMachineFixture.open(1)).run(transaction)).toMatch(
    /^(invalid-|duplicate-|too-many-)/u,
  );
});

test('W2: in a transaction that deletes all keys from one on, the last write remains', async () => {
  const etcd = await EtcdMachineFixture.open();
  for (const name of ['b', 'c', 'd']) await etcd.run(txn([put(name, 'old')]));
  const replaced = await etcd.run(txn([deleteFrom('a'), put('b', 'new')]));
  expect(replaced).toMatchObject({ revision: 5, steps: [1, 3] });
  expect(await found(etcd)).toEqual(['b=new 5 1']);
  const gone = await etcd.run(txn([put('b', 'x'), put('e', 'x'), deleteFrom('a')]));
  expect(gone).toMatchObject({ revision: 6, steps: [1, 2] });
  expect(await found(etcd)).toEqual([]);
  expect((await etcd.read(range('', null), 5)).length).toBe(1);
});

const remove = (name: string): EtcdOperation => ({ type: 'delete', keys: singleKey(name) });
const removeRange: EtcdOperation = { type: 'delete', keys: range('a', 'c') };

/** The expected results are those of etcd 3.6. */
test.each<[string, readonly EtcdOperation[], boolean]>([
  ['a nested put, and a nested deletion', [txn([put('a', '')]), txn([remove('a')])], true],
  [
    'a nested put, and a nested deletion of a range',
    [txn([put('a', '')]), txn([removeRange])],
    true,
  ],
  [
    'a put in either branch, and a deletion',
    [txn([put('a', '')], [], [put('a', '')]), txn([remove('a')])],
    true,
  ],
  ['both within a single one', [txn([txn([put('a', '')]), txn([txn([remove('a')])])])], true],
  ['a nested deletion, and a nested put', [txn([remove('a')]), txn([put('a', '')])], false],
  [
    'a nested put, a deletion, and a put',
    [txn([put('a', '')]), txn([remove('a')]), txn([put('a', '')])],
    false,
  ],
  ['a put, and a nested deletion', [put('a', ''), txn([remove('a')])], false],
  ['a nested put, and a deletion', [txn([put('a', '')]), remove('a')], false],
  ['a nested deletion, and a put', [txn([removeRange]), put('a', '')], false],
  ['a deletion, and a nested put', [removeRange, txn([put('a', '')])], false],
])('W2: %s in one transaction', async (_, operations, isTaken) => {
  const done = expect.objectContaining({ revision: 2 }) as object;
  expect(await (await EtcdMachineFixture.open(3)).run(txn(operations))).toEqual(
    isTaken ? done : 'duplicate-key',
  );
  expect(await (await EtcdMachineFixture.open(2)).run(txn(operations))).toBe('duplicate-key');
});

test('W2: if a nested transaction deletes keys of an earlier one, they are counted and gone', async () => {
  const etcd = await EtcdMachineFixture.open();
  await etcd.run(txn([put('a', 'old')]));
  const commands = [
    txn([txn([put('a', 'new'), put('b', 'new')]), txn([removeRange]), put('d', '')]),
    txn([txn([put('c', 'new', null)]), txn([remove('c')])]),
    txn([txn([put('c', 'new')]), txn([remove('c')])]),
  ];
  expect(await etcd.run(commands[0]!)).toMatchObject({ revision: 3, steps: [1, 1, 1, 2] });
  expect(await etcd.run(commands[1]!)).toBe('key-not-found');
  expect(await etcd.run(commands[2]!)).toMatchObject({ revision: 4, steps: [1, 1, 1, 1] });
  expect(await found(etcd)).toEqual(['d= 3 1']);
  expect((await etcd.read(range('', null), 2)).map(({ key }) => textOf(key))).toEqual(['a']);
});

/** The pieces of a transaction, followed by the command that executes it. */
function inPieces(transaction: EtcdTransaction, of = 1n): readonly EtcdCommand[] {
  const encoded = encodeEtcdCommand(transaction);
  const count = Math.ceil(encoded.length / TRANSACTION_PIECE_BYTES_MAX);
  const piece = (place: number): EtcdCommand => ({
    type: 'piece',
    of,
    place,
    bytes: encoded.subarray(
      place * TRANSACTION_PIECE_BYTES_MAX,
      (place + 1) * TRANSACTION_PIECE_BYTES_MAX,
    ),
  });
  return [
    ...Array.from({ length: count }, (_, place) => piece(place)),
    { type: 'assemble', of, pieces: count },
  ];
}

test('a transaction larger than a request comes in pieces, which are deleted afterwards', async () => {
  const etcd = await EtcdMachineFixture.open();
  await etcd.run(txn([put('a', '1')]));
  const size = await etcd.size();
  const value = 'x'.repeat(700_000);
  const commands = inPieces(txn([put('a', value), put('b', value)]));
  expect(commands.length).toBe(3);
  const [first, , last] = await etcd.runAll(commands);
  expect([first, last]).toMatchObject([{ revision: 2 }, { revision: 3, steps: [1] }]);
  expect((await etcd.read(range('', null))).map((write) => write.value?.length)).toEqual([
    700_000, 700_000,
  ]);
  // The writes, the key b, and at most two marks.
  expect((await etcd.size()) - size).toBeLessThanOrEqual(5);
});

test('pieces of different transactions are not combined', async () => {
  const etcd = await EtcdMachineFixture.open();
  const [piece, assemble] = inPieces(txn([put('a', '1')]), 1n) as [EtcdCommand, EtcdCommand];
  const [other] = inPieces(txn([put('b', '1')]), 2n) as [EtcdCommand];
  expect(await etcd.run(assemble)).toBe('pieces-missing');
  await etcd.run(piece);
  await etcd.run(other);
  expect(await etcd.run(assemble)).toBe('pieces-missing');
  await etcd.run({ type: 'piece', of: 1n, place: 0, bytes: new Uint8Array([1]) });
  expect(await etcd.run(assemble)).toMatch(/^no-transaction/u);
  expect(await (await EtcdMachineFixture.open(1)).run(piece)).toBe('invalid-command');
});
