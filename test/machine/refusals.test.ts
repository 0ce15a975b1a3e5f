/** L2, A7: what oversized commands, queries and answers cost, and how they end. */
import { expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { encodeEtcdCommand } from '../../src/etcd/machine/command.ts';
import { etcdMachine } from '../../src/etcd/machine/machine.ts';
import { encodeEtcdQuery } from '../../src/etcd/machine/query.ts';
import {
  TRANSACTION_OPERATIONS_MAX,
  type EtcdCompare,
  type EtcdTransaction,
} from '../../src/etcd/machine/transaction-layout.ts';
import { encodeCommand, type KeyValueOperation } from '../../src/key-value/command.ts';
import { decodeBuiltInQueryResult, encodeBuiltInQuery } from '../../src/machine/built-in-query.ts';
import { encodeCustomMachineCommand } from '../../src/machine/custom-encoding.ts';
import { readErrorCode } from '../../src/machine/error-result.ts';
import type { ReplicatedStateMachine } from '../../src/machine/machine.ts';
import { EtcdMachineFixture, singleKey, txn } from '../../scripts/lib/fixtures/etcd-machine.ts';
import {
  ALICE,
  applyRequest,
  get,
  memoryDatabase,
  open,
  put,
  request,
  runCommands,
} from '../../scripts/lib/fixtures/machine.ts';

const GUEST = { id: ALICE, role: 'reader:public/' };
const OVERSIZE = TRANSACTION_OPERATIONS_MAX + 1;

function transactionOf(size: number, key: string): EtcdTransaction {
  const compare: EtcdCompare = {
    target: 'version',
    keys: singleKey(key),
    relation: 'equal',
    number: 0n,
  };
  const compares = (count: number): EtcdCompare[] => Array<EtcdCompare>(count).fill(compare);
  const nested = Array<EtcdTransaction>(Math.floor((size - 1) / 100)).fill(txn([], compares(99)));
  return txn(nested, compares((size - 1) % 100));
}

function judge(size: number, key: string): Uint8Array {
  return encodeCustomMachineCommand(
    'query',
    encodeEtcdQuery({ type: 'judge', transaction: transactionOf(size, key) }),
  );
}

async function poll(machine: ReplicatedStateMachine, count: number, query: Uint8Array) {
  const queries = Array<Uint8Array>(count).fill(query);
  const { result } = await machine.query(encodeBuiltInQuery({ type: 'all', queries }), GUEST);
  const decoded = decodeBuiltInQueryResult(result);
  const results = decoded.ok && decoded.value.type === 'all' ? decoded.value.results : [];
  return { bytes: result.length, errors: results.map(readErrorCode) };
}

test.for([
  ['the largest transaction', judge(OVERSIZE - 1, 'public/a'), null, null],
  ['an oversized one', judge(OVERSIZE, 'public/a'), 'too-many-operations', 'too-many-operations'],
  ['one that is also forbidden', judge(OVERSIZE, 'bank/a'), 'too-many-operations', 'forbidden'],
  [
    'one that is also truncated',
    judge(OVERSIZE, 'public/a').subarray(0, -1),
    'too-many-operations',
    'invalid-query',
  ],
] as const)(
  'L2, W7: %s is charged, and only a query outside the log checks the size first',
  async ([, query, ...errors]) => {
    const machine = await open(memoryDatabase(), etcdMachine(3));
    const asked = await machine.query(query, GUEST);
    const ordered = await applyRequest(
      machine,
      request({ first: 1n, role: GUEST.role, raw: [query] }),
    );
    expect([asked.result, ...ordered.results!].map(readErrorCode)).toEqual(errors);
    expect(Math.min(asked.work, ordered.work)).toBeGreaterThan(500);
  },
);

test('W5: the end of an oversized transaction in pieces is never decoded', async () => {
  const etcd = await EtcdMachineFixture.open();
  const bytes = encodeEtcdCommand(transactionOf(OVERSIZE, 'a')).subarray(0, -1);
  await etcd.run({ type: 'piece', of: 1n, place: 0, bytes });
  expect(await etcd.run({ type: 'assemble', of: 1n, pieces: 1 })).toBe('too-many-operations');
});

test('L2: refused transactions of the key-value service are charged', async () => {
  const machine = await open(memoryDatabase());
  const gets = Array<KeyValueOperation>(limits.operationsPerTransactionMax).fill(get('bank/a'));
  const command = encodeCommand({ type: 'transaction', compares: [], then: gets, else: gets });
  const ordered = await applyRequest(
    machine,
    request({ first: 1n, role: GUEST.role, raw: [command] }),
  );
  expect(ordered.results?.map(readErrorCode)).toEqual(['forbidden']);
  expect(ordered.work).toBeGreaterThan(16);
});

test('A7: large refused queries end their batch, and ordinary ones do not', async () => {
  const machine = await open(memoryDatabase(), etcdMachine(3));
  expect((await poll(machine, 2, judge(OVERSIZE - 1, 'bank/a'))).errors).toEqual([
    'forbidden',
    'result-too-large',
  ]);
  const { errors } = await poll(machine, limits.commandsPerRequestMax, judge(2, 'k'.repeat(200)));
  expect(new Set(errors)).toEqual(new Set(['forbidden']));
});

test.for([
  [8_100, 137],
  [8_165, 135],
] as const)(
  'A7: a full batch of values with %i bytes fits an answer, with %i of them',
  async ([size, fitting]) => {
    const machine = await open(memoryDatabase());
    await runCommands(machine, put('public/a', 'x'.repeat(size)));
    const length = limits.commandsPerRequestMax;
    const { bytes, errors } = await poll(machine, length, encodeCommand(get('public/a')));
    expect(bytes).toBeLessThanOrEqual(limits.answerBytesMax);
    expect(errors).toEqual(
      Array.from({ length }, (_, at) => (at < fitting ? null : 'result-too-large')),
    );
  },
);
