/** C13: tests which connections of a key get each kind of answer. */
import { describe, expect } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { Term } from '../../../src/consensus/model/ids.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import type { ConnectionId } from '../../../src/replica/ports.ts';
import { encodeClientMessage } from '../../../src/wire/client.ts';
import {
  encodeReplyModeQuery,
  nonceOfSession,
  type ReplyMode,
} from '../../../src/wire/early-reply.ts';
import { encodeMinIndexQuery } from '../../../src/wire/min-index-query.ts';
import { encodeReceiptQuery } from '../../../src/wire/receipt.ts';
import { STATUS_OPCODE } from '../../../src/wire/report.ts';
import { encodeWatchQuery, resultDigestPrefix } from '../../../src/wire/watch-query.ts';
import { batchOf, entryOn, requestOf, termEntryOn } from '../../../scripts/lib/fixtures/crypto.ts';
import { alice, cluster, test, type HostFixture } from '../harness.ts';
import { readOf, requestFrame } from './client-frames.ts';

const [ONE, OTHER] = [1, 2] as [ConnectionId, ConnectionId];
const SESSION = '0123456789abcdef';
const TERM = 1 as Term;
const FIRST = termEntryOn(cluster, cluster.genesis, TERM);
const REQUEST = requestOf(cluster, { session: SESSION });
const GET = utf8('get');

async function send(rig: HostFixture, from: ConnectionId, frame: Uint8Array): Promise<void> {
  rig.host.clientFrame(alice.id, frame, from);
  await rig.run();
}

const readFrame = (query: Uint8Array, nonce?: string): Uint8Array =>
  encodeClientMessage(readOf(query, nonce));

async function setMode(rig: HostFixture, from: ConnectionId, mode: ReplyMode): Promise<void> {
  await send(rig, from, readFrame(encodeReplyModeQuery(mode), nonceOfSession(SESSION)));
  expect(takeAnswers(rig)).toEqual([`read-reply to ${from}`]);
}

async function execute(rig: HostFixture, ...requests: readonly ClientRequest[]): Promise<void> {
  const entries = [entryOn(FIRST, batchOf(...requests))];
  await rig.wants({ type: 'apply', entries: [FIRST] });
  await rig.wants({ type: 'prepared', term: TERM, entries });
  await rig.wants({ type: 'apply', entries });
}

function takeAnswers({ links }: HostFixture): readonly string[] {
  return links.toClients
    .splice(0)
    .map(({ message, connections }) => `${message.kind} to ${connections?.join(' and ') ?? 'all'}`);
}

describe('C13: the answer to a read', () => {
  test.for([
    ['the state', GET],
    ['the status', Uint8Array.of(STATUS_OPCODE)],
    ['a receipt', encodeReceiptQuery(REQUEST.statement)],
  ] as const)('of %s goes to the connection that asked', async ([, query], { rig }) => {
    await send(rig, OTHER, readFrame(query));
    expect(takeAnswers(rig)).toEqual(['read-reply to 2']);
  });

  const seen = resultDigestPrefix(cluster.context.digest(utf8('outdated')));
  const watched = [{ query: GET, start: GET, end: null, seen }];
  describe.for([
    ['waits for an entry', encodeMinIndexQuery({ since: 2, query: GET })],
    ['watches a key', encodeWatchQuery({ since: 2, watched })],
  ] as const)('that %s', ([, query]) => {
    test('is not diverted by a replay on another connection', async ({ rig }) => {
      for (const from of [ONE, OTHER]) await send(rig, from, readFrame(query));
      await rig.wants({ type: 'apply', entries: [FIRST] });
      expect(takeAnswers(rig)).toEqual(['read-reply to 1', 'read-reply to 2']);
    });

    test('is dropped only with its own connection', async ({ rig }) => {
      for (const from of [ONE, OTHER]) await send(rig, from, readFrame(query));
      rig.host.clientDisconnected(alice.id, ONE);
      await rig.wants({ type: 'apply', entries: [FIRST] });
      expect(takeAnswers(rig)).toEqual(['read-reply to 2']);
    });
  });
});

describe('C13: the reply to a request', () => {
  test.for([
    ['usual', 'client-reply'],
    ['early', 'read-reply'],
    ['receipt', 'read-reply'],
    ['shared', 'shared-reply'],
  ] as const)(
    'in the mode %s goes to the connection of its session',
    async ([mode, kind], { rig }) => {
      await setMode(rig, ONE, mode);
      await execute(rig, REQUEST);
      expect(takeAnswers(rig)).toEqual([`${kind} to 1`]);
    },
  );

  test('also goes to a connection that replays the request', async ({ rig }) => {
    await setMode(rig, ONE, 'early');
    await send(rig, OTHER, requestFrame(REQUEST));
    await execute(rig, REQUEST);
    expect(takeAnswers(rig)).toEqual(['read-reply to 1 and 2']);
  });

  test('is not suppressed by a mode that another connection sets for the session', async ({
    rig,
  }) => {
    await setMode(rig, ONE, 'shared');
    await setMode(rig, OTHER, 'early-spared');
    const crowd = Array.from({ length: limits.crowdedRequests }, (_, i) =>
      requestOf(cluster, { session: SESSION, first: BigInt(i + 1) }),
    );
    await execute(rig, ...crowd);
    expect(takeAnswers(rig)).toEqual(crowd.map(() => 'client-reply to 1 and 2'));
  });

  test('follows a process to its new connection', async ({ rig }) => {
    await setMode(rig, ONE, 'early');
    await setMode(rig, OTHER, 'early');
    rig.host.clientDisconnected(alice.id, ONE);
    await execute(rig, REQUEST);
    expect(takeAnswers(rig)).toEqual(['read-reply to 2']);
  });

  test('without a session goes to all connections, whichever sent it', async ({ rig }) => {
    const request = requestOf(cluster);
    await send(rig, OTHER, requestFrame(request));
    await execute(rig, request);
    expect(takeAnswers(rig)).toEqual(['client-reply to all']);
  });

  test('without a reply mode goes only to its sender', async ({ rig }) => {
    await send(rig, OTHER, requestFrame(REQUEST));
    await execute(rig, REQUEST);
    expect(takeAnswers(rig)).toEqual(['client-reply to 2']);
  });
});

describe('C13: a refusal', () => {
  test('of a full node goes to the connection of the session', async ({ rig }) => {
    await setMode(rig, ONE, 'early');
    await rig.wants({ type: 'overloaded', request: REQUEST });
    expect(takeAnswers(rig)).toEqual(['refusal to 1']);
  });

  test('of a malformed frame leaves the frames of other connections in the queue', async ({
    rig,
  }) => {
    rig.host.clientFrame(alice.id, utf8('malformed'), ONE);
    rig.host.clientFrame(alice.id, readFrame(GET), ONE);
    await send(rig, OTHER, readFrame(GET));
    expect(takeAnswers(rig)).toEqual(['refusal to 1', 'read-reply to 2']);
  });
});
