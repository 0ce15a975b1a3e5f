/**
 * W19: reads long ranges in pages from real nodes that have applied different parts of the log. Later writes make a
 * node read more, so each ends its pages at different keys.
 */
import { expect, test } from 'vitest';
import { fromUtf8 } from '../../../src/base/bytes.ts';
import type { QuorumPoller } from '../../../src/client/reads/polls.ts';
import {
  decodeEtcdQuery,
  type EtcdDataQuery,
  type RangeQuery,
  type EtcdAnswerOfType,
} from '../../../src/etcd/machine/query.ts';
import { endOfRevision, type KeySelector } from '../../../src/etcd/machine/write.ts';
import { QuorumStateReader } from '../../../src/etcd/gateway/quorum-state-reader.ts';
import { EtcdMachineFixture, put, range, txn } from '../../../scripts/lib/fixtures/etcd-machine.ts';
import { queryVoter } from './voter-results.ts';

const NAMES: readonly string[] = Array.from({ length: 2_000 }, (_, at) => `k${10_000 + at}`);

/** A node that has written all keys, and then some of them again. */
async function nodeWith(later: readonly string[]): Promise<EtcdMachineFixture> {
  const node = await EtcdMachineFixture.openUnchecked(3);
  for (const [names, value] of [
    [NAMES, 'x'],
    [later, 'later'],
  ] as const)
    for (let at = 0; at < names.length; at += 100)
      await node.run(txn(names.slice(at, at + 100).map((name) => put(name, value))));
  return node;
}

interface Reading {
  readonly read: (wanted: Partial<RangeQuery>) => Promise<{
    readonly names: readonly (string | null)[];
    readonly count: number;
  }>;
  /** How often the nodes were asked, and how often through the log. */
  readonly asked: { polls: number; ordered: number };
}

/** Reads a range at the revision after the first writes, as the server does. */
function readingFrom(nodes: readonly EtcdMachineFixture[], revision: number): Reading {
  const asked = { polls: 0, ordered: 0 };
  const answersTo = async (bytes: Uint8Array) => {
    const query = decodeEtcdQuery(bytes, 3);
    if (!query.ok) throw new Error(query.reason);
    return Promise.all(nodes.map((node) => queryVoter(node, query.value as EtcdDataQuery)));
  };
  const polls = {
    ask: async ({ query, judge }) => {
      asked.polls++;
      return judge(await answersTo(query), 1);
    },
    ordered: async (query) => {
      asked.ordered++;
      const [first] = await answersTo(query);
      if (first?.result.type !== 'answer') throw new Error('refused');
      return { index: 1n, result: first.result.bytes, verified: true, node: null };
    },
  } satisfies Pick<QuorumPoller, 'ask' | 'ordered'>;
  const state = new QuorumStateReader({
    polls: polls as unknown as QuorumPoller,
    onLearned: () => undefined,
  });
  const read: Reading['read'] = async (wanted) => {
    const names: (string | null)[] = [];
    let count = 0;
    let query: RangeQuery = {
      type: 'range',
      keys: range('', null),
      at: endOfRevision(revision),
      limit: 1e6,
      withValues: true,
      isCounting: false,
      resume: null,
      ...wanted,
    };
    for (;;) {
      const answer = (await state.ask(query, 0)) as EtcdAnswerOfType<'range'>;
      names.push(...answer.writes.map(({ key }) => fromUtf8(key)));
      count += answer.count;
      const { next, resume, writes } = answer;
      const limit = query.limit - writes.length;
      if (next === null || (limit === 0 && !query.isCounting)) return { names, count };
      const keys: KeySelector = query.keys.isRange ? { ...query.keys, start: next } : query.keys;
      query = { ...query, keys, limit, resume };
    }
  };
  return { read, asked };
}

test('W19: a list and a count are complete, wherever each node ends its pages', async () => {
  const later = NAMES.toReversed();
  const nodes = await Promise.all(
    [1_500, 1_600, 1_700].map((count) => nodeWith(later.slice(0, count))),
  );
  const { read, asked } = readingFrom(nodes, 21);
  expect(await read({})).toEqual({ names: NAMES, count: NAMES.length });
  expect(await read({ withValues: false })).toEqual({ names: NAMES, count: NAMES.length });
  const counted = { names: NAMES.slice(0, 3), count: NAMES.length };
  expect(await read({ limit: 3, isCounting: true })).toEqual(counted);
  expect(asked.ordered).toBe(0);
  expect(asked.polls).toBeLessThan(20);
});

test('C8: a quorum chooses the index of a large page, which f+1 voters may then read', async () => {
  const node = await nodeWith([]);
  const asked: unknown[] = [];
  const ask: QuorumPoller['ask'] = async ({ query, since, isBulk, judge }) => {
    const decoded = decodeEtcdQuery(query, 3);
    if (!decoded.ok) throw new Error(decoded.reason);
    asked.push([decoded.value.type, since, isBulk]);
    const answer = { ...(await queryVoter(node, decoded.value as EtcdDataQuery)), applied: 77 };
    return judge([answer, answer, answer], 1);
  };
  const state = new QuorumStateReader({
    polls: { ask } as QuorumPoller,
    onLearned: () => undefined,
  });
  const page = { keys: range('', null), at: endOfRevision(21), withValues: true, resume: null };
  for (const limit of [500, 5])
    await state.ask({ type: 'range', ...page, limit, isCounting: false }, null);
  expect(asked).toEqual([
    ['state', null, false],
    ['range', 77, true],
    ['range', null, false],
  ]);
});
