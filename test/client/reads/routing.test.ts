/** Tests that each `ReadReply` reaches one part of the client, which its nonce selects. */
import { afterEach, expect, test, vi } from 'vitest';
import { Reads } from '../../../src/client/reads/local-reads.ts';
import { Polls } from '../../../src/client/reads/polls.ts';
import { Watches } from '../../../src/client/reads/watches.ts';
import { Pipeline } from '../../../src/client/writes/pipeline.ts';
import type { Term } from '../../../src/consensus/model/ids.ts';
import { decodeReadQuery } from '../../../src/wire/read-query.ts';
import { FakeCluster } from '../fake-cluster.ts';

afterEach(() => void vi.restoreAllMocks());

test('each reply reaches only the part that asked, and unrequested ones reach the pipeline', async () => {
  const spies = {
    polls: vi.spyOn(Polls.prototype, 'received'),
    watches: vi.spyOn(Watches.prototype, 'received'),
    reads: vi.spyOn(Reads.prototype, 'received'),
    pipeline: vi.spyOn(Pipeline.prototype, 'answered'),
  };
  const cluster = new FakeCluster();
  for (const node of cluster.nodes) node.preparedIn = 1 as Term;
  const client = cluster.client();
  await cluster.until(client.put('a', '1'));
  // Only early replies answer this write (C7).
  await cluster.until(client.put('a', '2'));
  const changes = client.watch('a')[Symbol.asyncIterator]();
  await cluster.until(changes.next());
  await cluster.until(Promise.all([changes.next(), client.put('a', '3')]));
  await cluster.until(client.put('a', '4', { receipt: true }));

  const replies = Object.values(spies).flatMap(({ mock }) => mock.calls.map(([, reply]) => reply));
  expect(new Set(replies).size).toBe(replies.length);
  const sent = cluster.nodes.flatMap(({ reads }) => reads);
  const types = new Map(
    sent.map(({ statement, query }) => [statement.nonce, decodeReadQuery(query).type]),
  );
  const typesOf = (part: keyof typeof spies) =>
    spies[part].mock.calls.map(([, { signed }]) => types.get(signed.statement.nonce));
  expect(new Set(typesOf('watches'))).toEqual(new Set(['watch']));
  expect(typesOf('polls')).toContain('machine');
  expect(typesOf('reads')).toContain('status');
  expect(typesOf('pipeline')).toContain('reply-mode');
});
