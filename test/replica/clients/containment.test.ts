/** A2: exceptions in the queries that a node answers without its state machine. */
import { expect, vi } from 'vitest';
import { NODE_OPCODES } from '../../../src/base/node-codes.ts';
import { encodeError } from '../../../src/machine/error-result.ts';
import { ReceiptHandler } from '../../../src/replica/clients/receipt-handler.ts';
import { encodeReceiptQuery } from '../../../src/wire/receipt.ts';
import { chainOf, requestOf } from '../../../scripts/lib/fixtures/crypto.ts';
import { takeBugs } from '../../support/bugs.ts';
import { cluster, test } from '../harness.ts';
import { sendRead, singleReply } from './client-frames.ts';

const RECEIPT_QUERY = encodeReceiptQuery(requestOf(cluster, { first: 5n }).statement);
const ERROR = new Error('unexpected');
const throws = (): never => {
  throw ERROR;
};

test.for([
  ['status', Uint8Array.of(NODE_OPCODES.status)],
  ['evidence', Uint8Array.of(NODE_OPCODES.evidence)],
  ['a receipt', RECEIPT_QUERY],
] as const)('A2: a bug in a query for %s fails only that query', async ([, query], { rig }) => {
  vi.spyOn(rig.machine, 'usedSpace', 'get').mockImplementationOnce(throws);
  vi.spyOn(ReceiptHandler.prototype, 'answer').mockRejectedValueOnce(ERROR);
  await sendRead(query, rig);
  expect(singleReply(rig)).toMatchObject({ result: encodeError('command-failed') });
  expect(rig.lines.filter(({ level }) => level === 'error')).toEqual([
    { level: 'error', code: 'bug' },
  ]);
  expect(takeBugs()).toMatchObject([{ cause: ERROR }]);
});

test('A2: a session that cannot be read for a receipt stops the node', async ({ rig }) => {
  vi.spyOn(rig.machine, 'lookup').mockRejectedValue(ERROR);
  await sendRead(RECEIPT_QUERY, rig);
  expect(rig.ended).toBe('machine-failed');
});

test('A2: results that cannot be read for a receipt stop the node', async ({ rig }) => {
  const entries = chainOf(cluster, 1);
  await rig.wants({ type: 'apply', entries });
  rig.machine.lookupAnswer = { type: 'known', index: entries[0]!.header.index, results: throws };
  await sendRead(RECEIPT_QUERY, rig);
  expect(rig.ended).toBe('machine-failed');
});
