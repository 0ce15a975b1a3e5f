/** L2: tests what a client is sent and charged when a leader orders its request again. */
import { expect, vi } from 'vitest';
import type { LogIndex, Term } from '../../../src/consensus/model/ids.ts';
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

/** Prepares and commits an entry with 400 copies of the request. */
async function replay(rig: HostFixture, mode: ReplyMode = 'usual') {
  await sendRead(encodeReplyModeQuery(mode), rig, nonceOfSession(session));
  rig.links.toClients.length = 0;
  const charge = vi.spyOn(ClientFairScheduler.prototype, 'charge');
  const entries = [
    opening,
    entryOn(opening, batchOf(...Array.from({ length: 400 }, () => request))),
  ];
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
  ['repeated', 1],
  ['void', 0],
])('L2, S1: copies of a %s request get one free reply', async (_, index) => {
  const rig = new HostFixture();
  rig.machine.executedIn = index;
  expect(await replay(rig)).toEqual({ replies: 1, charges: 0 });
});

test('L2: a client pays for the reply to a void request that it has sent to this node', async ({
  rig,
}) => {
  rig.machine.executedIn = 0;
  rig.machine.hasProcesses = true;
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
