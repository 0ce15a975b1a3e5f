/** K6: tests what programs read from their own node while it installs a state from its peers. */
import { expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { encodeEtcdCommand } from '../../src/etcd/machine/command.ts';
import { etcdMachine } from '../../src/etcd/machine/machine.ts';
import { decodeEtcdAnswer, encodeEtcdQuery } from '../../src/etcd/machine/query.ts';
import {
  decodeCustomMachineResult,
  encodeCustomMachineCommand,
} from '../../src/machine/custom-encoding.ts';
import { queryLocalMachine } from '../../src/server/node.ts';
import { put, range, txn } from '../../scripts/lib/fixtures/etcd-machine.ts';
import { applyNext, memoryDatabase, open, request } from '../../scripts/lib/fixtures/machine.ts';

type Parts = Parameters<typeof queryLocalMachine>[0];

const RANGE = { at: null, limit: 9, withValues: true, isCounting: true, resume: null };
const QUESTION = encodeCustomMachineCommand(
  'query',
  encodeEtcdQuery({ type: 'range', keys: range('a', null), ...RANGE }),
);

function partsOf(machine: unknown, isCatchingUp: boolean): Parts {
  return { machine, host: { isCatchingUp }, data: { self: 'n1' } } as unknown as Parts;
}

test('a query is answered from the complete former state, or refused', async () => {
  const database = memoryDatabase();
  const machine = await open(database, etcdMachine(3));
  const write = (first: bigint, name: string): Promise<unknown> => {
    const command = encodeEtcdCommand(txn([put(name, 'v')]));
    return applyNext(
      machine,
      request({ first, raw: [encodeCustomMachineCommand('command', command)] }),
    );
  };
  await write(1n, 'a');
  const applying = write(2n, 'b');
  const asked = queryLocalMachine(partsOf(machine, false), QUESTION);
  await applying;
  // The installation of a state begins like this.
  const cleared = database.clear();
  await expect(queryLocalMachine(partsOf(machine, true), QUESTION)).rejects.toMatchObject({
    code: 'unreachable',
    retryable: true,
  });
  const result = decodeCustomMachineResult((await asked).result);
  await cleared;
  const answer =
    result.ok && result.value.type === 'answer' && decodeEtcdAnswer(result.value.bytes);
  expect(answer).toMatchObject({
    ok: true,
    value: { revision: 3, count: 2, writes: [{ key: utf8('a') }, { key: utf8('b') }] },
  });
});
