/** K6: tests what programs read from their own node while it installs a state from its peers. */
import { expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { encodeCommand } from '../../src/etcd/machine/command.ts';
import { etcdMachine } from '../../src/etcd/machine/machine.ts';
import { decodeAnswer, encodeQuery } from '../../src/etcd/machine/query.ts';
import { decodeFramedResult, encodeFramed } from '../../src/machine/frame.ts';
import { askOwnState } from '../../src/server/node.ts';
import { put, range, txn } from '../etcd/machine/support.ts';
import { applyNext, memory, open, request } from '../machine/support.ts';

type Parts = Parameters<typeof askOwnState>[0];

const RANGE = { at: null, limit: 9, withValues: true, isCounting: true, resume: null };
const QUESTION = encodeFramed(
  'query',
  encodeQuery({ type: 'range', keys: range('a', null), ...RANGE }),
);

function partsOf(machine: unknown, isCatchingUp: boolean): Parts {
  return { machine, host: { isCatchingUp }, data: { self: 'n1' } } as unknown as Parts;
}

test('a query is answered from the complete former state, or refused', async () => {
  const database = memory();
  const machine = await open(database, etcdMachine(3));
  const write = (first: bigint, name: string): Promise<unknown> => {
    const command = encodeCommand(txn([put(name, 'v')]));
    return applyNext(machine, request({ first, raw: [encodeFramed('command', command)] }));
  };
  await write(1n, 'a');
  const applying = write(2n, 'b');
  const asked = askOwnState(partsOf(machine, false), QUESTION);
  await applying;
  // The installation of a state begins like this.
  const cleared = database.clear();
  await expect(askOwnState(partsOf(machine, true), QUESTION)).rejects.toMatchObject({
    code: 'unreachable',
    retryable: true,
  });
  const result = decodeFramedResult((await asked).result);
  await cleared;
  const answer = result.ok && result.value.type === 'answer' && decodeAnswer(result.value.bytes);
  expect(answer).toMatchObject({
    ok: true,
    value: { revision: 3, count: 2, writes: [{ key: utf8('a') }, { key: utf8('b') }] },
  });
});
