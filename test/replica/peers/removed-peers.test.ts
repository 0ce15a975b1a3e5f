/** L1: tests that a removed node learns of its removal, and can read nothing more of the log. */
import { expect, test } from 'vitest';
import { ALL_PEERS, type LogIndex, type NodeId } from '../../../src/consensus/model/ids.ts';
import type { EpochHistory } from '../../../src/crypto/epochs.ts';
import type { FetchRequest } from '../../../src/replica/peers/fetch-answer.ts';
import {
  entryAtIndex,
  certificateAt,
  serveProofOf,
  makeFetchServer,
  storeWith,
} from './fetch-log.ts';
import { HostFixture, second, send, settle } from '../harness.ts';

const removed = 'n77' as NodeId;

test('messages for all go only to nodes that this or a later epoch lists', async () => {
  for (const isListed of [true, false]) {
    const rig = new HostFixture(undefined, undefined, () => isListed);
    rig.host.peerConnected(removed);
    await rig.wants(send(1, null, ALL_PEERS));
    const heard = rig.links.sent.map(({ to }) => to);
    expect(heard).toContain(second);
    expect(heard.includes(removed)).toBe(isListed);
  }
});

test('L1, execution 20: a removed node gets only entries of the epochs that list it, from which it learns that it was removed', async () => {
  const served: NodeId[] = [];
  const end = { entry: entryAtIndex(5), headers: [], certificate: certificateAt(5) };
  const epochs = {
    configuration: { epoch: 1 },
    endAbove: (index: number) => (index <= 5 ? end : null),
  } as unknown as EpochHistory;
  const server = makeFetchServer({
    store: storeWith([], 5),
    epochs,
    mayRead: (peer, epoch) => peer !== removed || epoch === 0,
    send: (to) => served.push(to),
  });
  const from = (index: number): FetchRequest => ({
    from: index as LogIndex,
    proof: serveProofOf(certificateAt(18)),
  });
  const body = { entries: [entryAtIndex(19)], headers: [], leader: null, commit: null };
  server.enqueue(removed, from(6));
  server.enqueue(removed, { body, after: null });
  await settle();
  expect(served).toEqual([]);
  server.enqueue(removed, from(3));
  server.enqueue(second, from(6));
  await settle();
  expect(served).toEqual([removed, second]);
});
