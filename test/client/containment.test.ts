/** An unexpected exception while the client judges answers is logged as a bug, and costs at most that call. */
import { expect, test, vi } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { ClientEngine } from '../../src/client/engine.ts';
import { RequestBroadcastPolicy } from '../../src/client/writes/broadcast-policy.ts';
import { takeBugs } from '../support/bugs.ts';
import { FakeCluster } from './fake-cluster.ts';

function bug(): never {
  throw new RangeError('odd');
}

async function open() {
  const [cluster, log] = [new FakeCluster(), vi.fn<(...line: unknown[]) => void>()];
  const client = cluster.client({}, { log });
  await cluster.until(client.put('a', '1'));
  await cluster.clock.advance(100);
  const expectContained = async (what: string): Promise<void> => {
    await cluster.until(client.put('b', '1'));
    expect(takeBugs()).toHaveLength(1);
    expect(log.mock.calls).toMatchObject([['error', 'bug', `a bug made ${what} fail: odd`, {}]]);
    // A client that has lost its leader's link still asks who leads.
    await cluster.clock.advance(100);
    expect(client.pending).toBe(0);
  };
  return { cluster, client, expectContained };
}

test('a frame that meets a bug ends only its link', async () => {
  const { cluster, client, expectContained } = await open();
  vi.spyOn(ClientEngine.prototype, 'received').mockImplementationOnce(bug);
  expect((await cluster.until(client.get('a'))).text()).toBe('1');
  expect(client.missing).toMatchObject([{ node: 'n1' }]);
  await expectContained('the link to n1');
});

test('a judge that throws sends only its own poll to the log', async () => {
  const { cluster, client, expectContained } = await open();
  const polls = [bug, () => 'judged'].map((judge) =>
    client.polls.ask({ query: utf8('q'), since: null, judge }),
  );
  expect(await cluster.until(Promise.all(polls))).toEqual([null, 'judged']);
  expect(client.missing).toEqual([]);
  await expectContained('a poll');
});

test('an executed write that meets a bug does not count as not applied', async () => {
  const { cluster, client, expectContained } = await open();
  vi.spyOn(RequestBroadcastPolicy.prototype, 'answered').mockImplementationOnce(bug);
  expect(await cluster.failureOf(client.put('a', '2'))).toMatchObject({ outcome: 'unknown' });
  await expectContained('a call');
});

test('a report that meets a bug leaves those of the other nodes', async () => {
  const { cluster, client, expectContained } = await open();
  vi.spyOn(JSON, 'parse').mockImplementationOnce(bug);
  const reports = await cluster.until(client.statusAll());
  expect(reports.map(({ ok }) => ok)).toEqual([false, true, true, true]);
  await expectContained('a call');
});

test('a bug in a report that no call awaits is not left unhandled', async () => {
  const { cluster, expectContained } = await open();
  vi.spyOn(JSON, 'parse').mockImplementationOnce(bug);
  cluster.node(4).breakLinks();
  await cluster.clock.advance(2_000);
  await expectContained('a status query to n4');
});
