/** R1: tests which clients may ask about a request, and the node's answers. */
import { describe, expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import type { Hash } from '../../../src/consensus/model/ids.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import { portableDigest } from '../../../src/crypto/digest.ts';
import { encodeError } from '../../../src/machine/error-result.ts';
import type { SessionLookupResult } from '../../../src/machine/machine.ts';
import { encodeClientMessage } from '../../../src/wire/client.ts';
import { encodeReplyModeQuery, nonceOfSession } from '../../../src/wire/early-reply.ts';
import {
  encodeExecutionRecord,
  encodeReceiptQuery,
  RECEIPT_OPCODE,
} from '../../../src/wire/receipt.ts';
import { batchOf, chainOf, entryOn, requestOf } from '../../../scripts/lib/fixtures/crypto.ts';
import { afterClientFrame, sendRead, singleReply } from './client-frames.ts';
import { bob, cluster, HostFixture } from '../harness.ts';

const REQUEST = requestOf(cluster, { first: 5n });
const RESULTS = [utf8('was')];
const [, SECOND, THIRD] = chainOf(cluster, 3);
const UNKNOWN = encodeExecutionRecord(null);

const known = (
  index: number,
  results: readonly Uint8Array[] | null = RESULTS,
): SessionLookupResult => {
  return { type: 'known', index, results: () => results };
};

/** The answer to alice of a node that has executed two entries. */
async function answer(
  lookup: SessionLookupResult,
  query: Uint8Array,
  adapt?: (rig: HostFixture) => void,
  nonce?: string,
) {
  const rig = new HostFixture();
  await rig.wants({ type: 'apply', entries: chainOf(cluster, 3) });
  rig.links.toClients.length = 0;
  rig.machine.lookupAnswer = lookup;
  adapt?.(rig);
  await sendRead(query, rig, nonce);
  const message = singleReply(rig);
  return message.kind === 'read-reply' ? message.result : message;
}

const about = ({ statement }: ClientRequest): Uint8Array => encodeReceiptQuery(statement);

test('R1: the answer names the entry that executed the request, and the results', async () => {
  const { header } = SECOND!;
  const said = await answer(known(header.index), about(REQUEST));
  expect(said).toEqual(encodeExecutionRecord({ header, results: RESULTS }));
});

test('R1: a node does not confirm a request that it does not know, or that was void', async () => {
  expect(await answer({ type: 'new' }, about(REQUEST))).toEqual(UNKNOWN);
  expect(await answer(known(0), about(REQUEST))).toEqual(UNKNOWN);
  expect(await answer(known(THIRD!.header.index, null), about(REQUEST))).toEqual(UNKNOWN);
});

test('R1: a node reads an entry from before its restart from the log, and confirms nothing if the log begins above it', async () => {
  const { genesis } = cluster;
  const keep = (rig: HostFixture): void => void (rig.store.entries = [genesis]);
  const { header } = genesis;
  expect(await answer(known(header.index), about(REQUEST), keep)).toEqual(
    encodeExecutionRecord({ header, results: RESULTS }),
  );
  expect(await answer(known(header.index), about(REQUEST))).toEqual(UNKNOWN);
});

test('R1: only the client that sent the request may ask', async () => {
  const ofBob = requestOf(cluster, { first: 5n, client: bob.id });
  expect(await answer(known(SECOND!.header.index), about(ofBob))).toEqual(encodeError('forbidden'));
});

test('R1: no node confirms a command that was not in the request', async () => {
  const lookup = known(SECOND!.header.index);
  const knowing = (rig: HostFixture): void => void (rig.machine.knownDigest = REQUEST.digest);
  expect(await answer(lookup, about(REQUEST), knowing)).not.toEqual(UNKNOWN);
  const { statement } = REQUEST;
  const other = 'ab'.repeat(32) as Hash;
  for (const changed of [
    { commandsDigest: other },
    { acknowledged: statement.acknowledged + 1n },
    { count: 2 },
  ]) {
    const query = encodeReceiptQuery({ ...statement, ...changed });
    expect(await answer(lookup, query, knowing)).toEqual(UNKNOWN);
  }
});

test('R1: the query is about the session that its nonce begins with', async () => {
  const session = '5e'.repeat(8);
  const ofProcess = requestOf(cluster, { first: 5n, session });
  const lookup = known(SECOND!.header.index);
  const knowing = (rig: HostFixture): void => void (rig.machine.knownDigest = ofProcess.digest);
  const query = about(ofProcess);
  expect(query).toEqual(about(REQUEST));
  expect(await answer(lookup, query, knowing, session + 'ab'.repeat(8))).not.toEqual(UNKNOWN);
  expect(await answer(lookup, query, knowing, 'ab'.repeat(8) + session)).toEqual(UNKNOWN);
});

describe('R2: a process that wants receipts', () => {
  const SESSION = '0123456789abcdef';
  const OTHER = 'fedcba9876543210';
  const request = requestOf(cluster, { session: SESSION });

  /** The node's message about an entry with this request: the answer to R1's query, or an ordinary reply. */
  async function told(some: ClientRequest, adapt?: (rig: HostFixture) => Promise<unknown>) {
    const rig = await sendRead(
      encodeReplyModeQuery('receipt'),
      new HostFixture(),
      nonceOfSession(SESSION),
    );
    rig.links.toClients.length = 0;
    await adapt?.(rig);
    const entry = entryOn(cluster.genesis, batchOf(some));
    await rig.wants({ type: 'apply', entries: [entry] });
    return { message: singleReply(rig), entry, rig };
  }

  test('gets the outcome of its request, as if it had asked', async () => {
    const { message, entry, rig } = await told(request);
    if (message.kind !== 'read-reply') throw new Error(message.kind);
    expect(cluster.makeVerifier().reply(message).type).toBe('verified');
    const { header } = entry;
    expect(message.result).toEqual(encodeExecutionRecord({ header, results: rig.machine.results }));
    const { nonce, queryDigest } = message.signed.statement;
    expect(nonce.startsWith(SESSION)).toBe(true);
    expect(queryDigest).toBe(portableDigest(encodeReceiptQuery(request.statement)));
  });

  test.each([
    ['for a request of another process', requestOf(cluster, { session: OTHER })],
    [
      'for a request with several commands',
      requestOf(cluster, { session: SESSION }, [utf8('a'), utf8('b')]),
    ],
  ])('gets an ordinary reply %s', async (_, some) => {
    expect((await told(some)).message.kind).toBe('client-reply');
  });

  test('gets an ordinary reply if it repeats a request that another entry has executed', async () => {
    const { message } = await told(request, (rig) => {
      rig.machine.executedIn = 1;
      return afterClientFrame(encodeClientMessage({ kind: 'client-request', request }), rig);
    });
    expect(message.kind).toBe('client-reply');
  });
});

test('R1: a malformed query reaches the state machine, which refuses it', async () => {
  const result = encodeError('invalid-query');
  const refuse = (rig: HostFixture): void =>
    void (rig.machine.queryAnswer = { applied: 2, result, work: 0 });
  for (const query of [Uint8Array.of(RECEIPT_OPCODE), Uint8Array.of(...about(REQUEST), 0)])
    expect(await answer({ type: 'new' }, query, refuse)).toEqual(result);
});
