/** C8: tests queries that wait until this node has applied an entry. */
import { describe, expect } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import { encodeMinIndexQuery } from '../../../src/wire/min-index-query.ts';
import type { NodeToClientMessage } from '../../../src/consensus/model/message.ts';
import type { ReceivedRead } from '../../../src/replica/clients/client-responder.ts';
import { MinIndexReadQueue } from '../../../src/replica/clients/min-index-reads.ts';
import { chainOf } from '../../../scripts/lib/fixtures/crypto.ts';
import { sendRead, nonceOf, readOf } from './client-frames.ts';
import { alice, cluster, type HostFixture, test } from '../harness.ts';

const [second, third] = chainOf(cluster, 2);

const awaiting = (since: number, query = utf8('get')): Uint8Array =>
  encodeMinIndexQuery({ since, query });

/** The node's messages about its state, without its replies to requests. */
const said = (rig: HostFixture): readonly NodeToClientMessage[] =>
  rig.links.toClients.flatMap(({ message }) => (message.kind === 'read-reply' ? [message] : []));
const responder = (rig: HostFixture): number => said(rig).length;

async function apply(rig: HostFixture, entry = second): Promise<void> {
  await rig.wants({ type: 'apply', entries: [entry!] });
}

describe('C8: a query that waits for an entry', () => {
  test('gets its answer when that is applied, and the answer names the whole query', async ({
    rig,
  }) => {
    const query = awaiting(3);
    await sendRead(query, rig);
    await apply(rig);
    expect(responder(rig)).toBe(0);
    await apply(rig, third);
    const { queryDigest } = readOf(query).statement;
    expect(said(rig)).toMatchObject([{ signed: { statement: { queryDigest } } }]);
  });

  test('gets its answer at once if the entry is applied already', async ({ rig }) => {
    await sendRead(awaiting(1), rig);
    expect(responder(rig)).toBe(1);
  });

  test('gets its answer after a time limit in any case, and only once even if it is repeated', async ({
    rig,
  }) => {
    await sendRead(awaiting(3), rig);
    await sendRead(awaiting(3), rig);
    rig.clock.advance(limits.awaitedReadMs - 1);
    await rig.run();
    expect(responder(rig)).toBe(0);
    rig.clock.advance(1);
    await rig.run();
    expect(responder(rig)).toBe(1);
  });

  test('is dropped when its client has disconnected', async ({ rig }) => {
    await sendRead(awaiting(2), rig);
    rig.host.clientDisconnected(alice.id);
    await apply(rig);
    expect(responder(rig)).toBe(0);
  });

  test('gets its answer at once beyond the limits, so that a client fills no memory', async ({
    rig,
  }) => {
    await sendRead(awaiting(2, new Uint8Array(limits.awaitedReadBytesMax + 1)), rig);
    expect(responder(rig)).toBe(1);
    for (let i = 0; i < limits.awaitedReadsPerClientMax; i++)
      await sendRead(awaiting(2), rig, nonceOf(i));
    expect(responder(rig)).toBe(1);
    await sendRead(awaiting(2), rig, nonceOf(limits.awaitedReadsPerClientMax));
    expect(responder(rig)).toBe(2);
  });

  test('N3: makes the node report prepared entries to its peers at once', async ({ rig }) => {
    const waiting = (): unknown => rig.replyModes.awaitedBy([], new Map());
    expect(waiting()).toEqual(new Set());
    await sendRead(awaiting(2), rig);
    expect(waiting()).toBe('all');
    await apply(rig);
    expect(waiting()).toEqual(new Set());
  });
});

test('C8, L2: keys whose queries fill the budget give way to another key, and each query is answered once', () => {
  const answered: string[] = [];
  const queue = new MinIndexReadQueue({
    replyModes: { readsWaiting: 0 },
    nowMs: () => 0,
    answer: ({ from }) => answered.push(from.client),
  });
  const query = new Uint8Array(limits.awaitedReadBytesMax);
  const add = (client: string, nonce: number): boolean =>
    queue.add({ from: { client }, statement: { nonce }, query } as unknown as ReceivedRead, 2, 100);
  let added = 0;
  while (add(`flood${added % 16}`, added)) added++;
  expect(added * query.length).toBeLessThan(limits.awaitedReadsBytesMax);
  expect(add('modest', 0)).toBe(true);
  expect(answered).toEqual(['flood0']);
  queue.onApplied(2);
  expect([answered.length, queue.length]).toEqual([added + 1, 0]);
});
