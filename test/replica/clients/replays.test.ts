/** L2: tests what a client is sent and charged when a leader orders its request again. */
import { expect, vi } from 'vitest';
import type { LogIndex, Term } from '../../../src/consensus/model/ids.ts';
import { encodeError } from '../../../src/machine/error-result.ts';
import { ClientFairScheduler } from '../../../src/replica/clients/client-scheduler.ts';
import { encodeClientMessage } from '../../../src/wire/client.ts';
import {
  encodeReplyModeQuery,
  nonceOfSession,
  type ReplyMode,
} from '../../../src/wire/early-reply.ts';
import { batchOf, entryOn, requestOf, termEntryOn } from '../../../scripts/lib/fixtures/crypto.ts';
import { cluster, HostFixture, test } from '../harness.ts';
import { afterClientFrame, sendRead } from './client-frames.ts';

const session = '0123456789abcdef';
const request = requestOf(cluster, { session });
const opening = termEntryOn(cluster, cluster.genesis, 1);
const copies = entryOn(opening, batchOf(...Array.from({ length: 400 }, () => request)));

/** Prepares and commits an entry with 400 copies of the request. */
async function replay(rig: HostFixture, mode: ReplyMode = 'usual') {
  await sendRead(encodeReplyModeQuery(mode), rig, nonceOfSession(session));
  rig.links.toClients.length = 0;
  const charge = vi.spyOn(ClientFairScheduler.prototype, 'charge');
  const entries = [opening, copies];
  await rig.wants({ type: 'prepared', term: 1 as Term, entries });
  await rig.wants({ type: 'apply', entries });
  return { replies: rig.links.toClients.length, charges: charge.mock.calls.length };
}

test.each(['usual', 'early', 'early-shared', 'receipt'] as const)(
  'L2: copies of a new request cost one execution and one reply in the mode %s',
  async (mode) => {
    expect(await replay(new HostFixture(), mode)).toEqual({ replies: 1, charges: 2 });
  },
);

test.each([
  ['an executed request', 1, 'invalid-command', 0],
  ['an executed request whose result looks void', 1, 'superseded', 0],
  ['a request that is too old', 0, 'too-old', 0],
  ['a request with reused numbers', 0, 'sequence-reused', 0],
  ['a superseded request', 0, 'superseded', 1],
] as const)('L2, S1: the unrequested replies to replays of %s', async (_, index, code, replies) => {
  const rig = new HostFixture();
  rig.machine.executedIn = index;
  rig.machine.results = [encodeError(code)];
  expect(await replay(rig)).toEqual({ replies, charges: replies });
  await rig.wants({ type: 'apply', entries: [entryOn(copies, batchOf(request))] });
  expect(rig.links.toClients).toHaveLength(replies);
});

test('L2: a client pays for the reply to a void request that it has sent to this node', async ({
  rig,
}) => {
  rig.machine.executedIn = 0;
  await afterClientFrame(encodeClientMessage({ kind: 'client-request', request }), rig);
  expect(await replay(rig)).toEqual({ replies: 1, charges: 1 });
});

test('during a backlog, the status counts replays apart from their client', async ({ rig }) => {
  await replay(rig);
  expect(rig.host.status().execution).toBeUndefined();
  const status = rig.core.status();
  vi.spyOn(rig.core, 'status').mockReturnValue({
    ...status,
    committed: { ...status.committed, index: 9 as LogIndex },
  });
  const clients = [{ client: request.statement.client, percent: 0 }];
  expect(rig.host.status().execution).toEqual({ clients, skippedPercent: 100 });
});
