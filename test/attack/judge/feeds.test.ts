/** Runs one turn of the lab's feed against a cluster of plain Raft whose leader lies, and reads what the lab has found. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { FEED_LIES, type FeedLie } from '../../../scripts/adversary/attacks/false-changes.ts';
import { LoadFeed } from '../../../scripts/attack/load/feed.ts';
import { ClientHistory, type AnswerCheckResult } from '../../../scripts/attack/load/history.ts';
import { FakeCluster } from '../../client/fake-cluster.ts';
import { makeLie } from '../../client/feed/feed-cluster.ts';

async function findingsOf(lie: FeedLie | null): Promise<AnswerCheckResult> {
  const [cluster, history] = [new FakeCluster(4, 'raft'), new ClientHistory()];
  if (lie !== null) makeLie(cluster.leader, lie);
  const client = cluster.client();
  const feed = new LoadFeed(client, client, history);
  const running = feed.run();
  while (feed.waits.length === 0 && history.result.wrong === 0) {
    await cluster.clock.advance(100);
    await nextTurn();
  }
  feed.end();
  await client.close();
  await running;
  return history.result;
}

test('C18: the lab finds nothing wrong with an honest feed and scan', async () => {
  // Three writes, a scan and a batch.
  expect(await findingsOf(null)).toMatchObject({ checked: 5, wrong: 0 });
});

const FINDINGS: Readonly<Record<string, RegExp>> = {
  'omit-changes': /^a scan shows/u,
  'forge-changes': /^a scan shows/u,
  'reorder-changes': /^a feed shows \[delete/u,
  'false-history-loss': /^a feed: the error history-lost/u,
};

test.for(FEED_LIES)('C18: the lab reports $name as a false answer', async (lie) => {
  expect((await findingsOf(lie)).examples[0]).toMatch(FINDINGS[lie.name]!);
});
