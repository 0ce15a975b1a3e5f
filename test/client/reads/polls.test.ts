/** C8: tests polls while the state changes, and with nodes that lie or lag. */
import { describe, expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import type { QuorumPoll, VoterQueryResult } from '../../../src/client/reads/polls.ts';
import { clusterWithSession } from '../fake-cluster.ts';

const QUERY = utf8('how far?');

function textIn({ result }: VoterQueryResult): string {
  return result.type === 'answer' ? new TextDecoder().decode(result.bytes) : result.code;
}

/** Returns an answer that f+1 voters gave. */
const alike: QuorumPoll<string>['judge'] = (said, faults) => {
  const texts = said.map(textIn);
  return texts.find((one) => texts.filter((other) => other === one).length > faults) ?? null;
};

/** Returns all answers, if enough voters gave one. */
const all =
  (count: number): QuorumPoll<readonly string[]>['judge'] =>
  (said) =>
    said.length < count ? null : said.map(textIn);

describe('C8: a poll', () => {
  test('shares its query with other polls, and orders nothing in the log', async () => {
    const { cluster, client } = await clusterWithSession();
    const ordered = cluster.machine.bundles.length;
    const asked = cluster.nodes.map(({ reads }) => reads.length);
    const poll = { query: QUERY, since: null, judge: alike };
    const answers = await cluster.until(
      Promise.all(Array.from({ length: 50 }, () => client.polls.ask(poll))),
    );
    expect(new Set(answers)).toEqual(new Set([String(cluster.machine.index)]));
    expect(cluster.machine.bundles.length).toBe(ordered);
    for (const [at, { reads }] of cluster.nodes.entries())
      expect(reads.length - (asked[at] ?? 0)).toBe(1);
  });

  test('ignores answers from before the query, whatever a voter claims', async () => {
    const { cluster, client } = await clusterWithSession();
    const { index } = cluster.machine;
    // All nodes have prepared the last write, and n3 has not applied it yet.
    cluster.node(3).readLie = { applied: index - 1 };
    cluster.node(4).readLie = { applied: 1e9, prepared: 1e9 };
    const answers = client.polls.ask({ query: QUERY, since: null, judge: all(4) });
    await cluster.clock.advance(20);
    cluster.node(3).readLie = {};
    expect(await cluster.until(answers)).toHaveLength(4);
  });

  test('gets its answer from one query, once the next entry is applied', async () => {
    const { cluster, client } = await clusterWithSession();
    const { index } = cluster.machine;
    const asked = cluster.node(2).reads.length;
    let found: string | null = null;
    const next = { query: QUERY, since: index + 1, isPatient: true, judge: alike };
    void client.polls.ask(next).then((answer) => (found = answer));
    await cluster.clock.advance(5_000);
    expect(found).toBe(null);
    await cluster.until(client.put('a', '2'));
    await cluster.clock.advance(5);
    expect(found).toBe(String(index + 1));
    const questions = cluster
      .node(2)
      .reads.slice(asked)
      .filter(({ query }) => query[0] === 0xfa);
    expect(questions).toHaveLength(1);
  });

  test.each([[[1]], [[1, 2, 3, 4]]])(
    'finds the next entry even if nodes %j do not wait for it',
    async (old) => {
      const { cluster, client } = await clusterWithSession();
      for (const number of old) cluster.node(number).waiting.waits = false;
      const { index } = cluster.machine;
      const next = { query: QUERY, since: index + 1, isPatient: true, judge: all(3) };
      const answers = client.polls.ask(next);
      await cluster.clock.advance(2_000);
      await cluster.until(client.put('a', '2'));
      const since = cluster.clock.monotonicMs();
      expect(await cluster.until(answers)).toEqual(Array(3).fill(String(index + 1)));
      expect(cluster.clock.monotonicMs() - since).toBeLessThan(300);
      // The client asks them at most ten times a second.
      expect(cluster.node(1).reads.length).toBeLessThan(40);
    },
  );

  test('has no answer if the voters do not agree, but the log has one', async () => {
    const { cluster, client } = await clusterWithSession();
    for (const [at, node] of cluster.nodes.entries()) node.statusReport = `${at}`;
    const poll = { query: QUERY, since: null, judge: alike };
    expect(await cluster.until(client.polls.ask(poll))).toBe(null);
    // Two voters suffice for the log.
    cluster.mute(1, 2);
    const since = cluster.clock.monotonicMs();
    expect(await cluster.until(client.polls.ask(poll))).toBe(null);
    expect(cluster.clock.monotonicMs() - since).toBeLessThan(1_000);
  });

  test('C6: does not start while an abandoned write may still be applied', async () => {
    const { cluster, client } = await clusterWithSession();
    cluster.leader.stalls = true;
    await cluster.failureOf(client.put('a', '2', { timeoutMs: 500 }));
    const poll = { query: QUERY, since: null, judge: alike };
    expect(await cluster.until(client.polls.ask(poll))).toBe(null);
  });

  test('ends when the client closes', async () => {
    const { cluster, client } = await clusterWithSession();
    const next = { query: QUERY, since: 1e6, isPatient: true, judge: alike };
    const answer = client.polls.ask(next);
    await cluster.clock.advance(100);
    await client.close();
    expect(await answer).toBe(null);
    expect(await client.polls.ask(next)).toBe(null);
  });
});
