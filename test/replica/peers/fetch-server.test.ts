import { describe, expect } from 'vitest';
import { ByteWriter } from '../../../src/base/writer.ts';
import { limits } from '../../../src/base/limits.ts';
import type { Effect } from '../../../src/consensus/core.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { LogIndex, NodeId } from '../../../src/consensus/model/ids.ts';
import type { FetchedEntriesMessage } from '../../../src/consensus/model/message.ts';
import { readEntriesForFetch } from '../../../src/replica/peers/fetch-answer.ts';
import {
  entryAtIndex,
  certificateAt,
  entries,
  INTERVAL_MS,
  makeFetchServer,
  serveProofOf,
  storeWith,
} from './fetch-log.ts';
import {
  cluster,
  fourth,
  second,
  settle,
  third,
  test,
  type FakeStore,
  type HostFixture,
} from '../harness.ts';

async function answerOf(from: number, newest: number, certified: readonly number[], chunk = 5) {
  const request = { from: from as LogIndex, proof: serveProofOf(certificateAt(newest)) };
  return (await readEntriesForFetch(storeWith(certified, chunk), request, cluster.epochs)).body;
}

describe('F5: answers to fetches', () => {
  test('have entries, and then headers up to the nearest stored certificate', async () => {
    const answer = await answerOf(3, 18, [2, 10, 14]);
    expect(answer?.entries).toEqual(entries.slice(2, 7));
    expect(answer?.headers).toEqual(entries.slice(7, 10).map(({ header }) => header));
    expect(answer?.commit).toEqual(certificateAt(10));
    expect(answer?.leader).toBeNull();
  });

  test('have no entries above the newest certificate', async () => {
    expect(await answerOf(19, 18, [])).toBeNull();
  });

  test('end at a certificate in between if the proof would need too many headers', async () => {
    const far = limits.fetchHeadersMax + 100;
    const long: Entry[] = [...entries];
    for (let i = long.length; i < far; i++)
      long.push({
        ...entryAtIndex(3),
        header: { ...entryAtIndex(3).header, index: (i + 1) as LogIndex },
      });
    const store = storeWith([4], 5) as FakeStore;
    store.entries = long;
    const newest = { ...certificateAt(18), headers: [long.at(-1)!.header] };
    const request = { from: 2 as LogIndex, proof: serveProofOf(newest) };
    const { body: answer } = await readEntriesForFetch(store, request, cluster.epochs);
    expect(answer?.entries).toEqual(entries.slice(1, 4));
    expect(answer?.commit).toEqual(certificateAt(4));
  });
});

describe('L2: a node answers fetches one at a time, with pauses', () => {
  const serve = (to: NodeId, from: number): Effect => ({
    type: 'serve',
    to,
    from: from as LogIndex,
    proof: serveProofOf(certificateAt(18)),
  });
  const answered = (rig: HostFixture): [NodeId, number][] =>
    rig.links.sent.map(({ to, message }) => [
      to,
      (message as FetchedEntriesMessage).body.entries[0]!.header.index,
    ]);

  test('a later request of a peer replaces its waiting one', async ({ rig }) => {
    rig.store.entries = entries;
    const open = rig.store.holdReads();
    await rig.wants(serve(second, 3), serve(second, 4), serve(third, 7), serve(second, 5));
    rig.clock.advance(INTERVAL_MS);
    await rig.run();
    expect(answered(rig)).toEqual([]);
    open();
    await rig.run();
    expect(answered(rig)).toEqual([
      [second, 3],
      [third, 7],
    ]);
    rig.clock.advance(1);
    await rig.run();
    expect(answered(rig).at(-1)).toEqual([second, 5]);
    expect(answered(rig)).toHaveLength(3);
  });

  test('answers only after the interval', async ({ rig }) => {
    rig.store.entries = entries;
    await rig.wants(serve(second, 3));
    rig.clock.advance(INTERVAL_MS - 1);
    await rig.wants(serve(second, 8));
    expect(answered(rig)).toHaveLength(1);
    rig.clock.advance(1);
    await settle();
    expect(answered(rig)).toHaveLength(2);
  });

  test.for([
    { first: 'was cut short', headers: [entryAtIndex(4).header], expected: [3, 4] },
    { first: 'was complete', headers: [], expected: [3] },
  ])(
    'F5: of two small answers, $expected leave at once if the first $first',
    async ({ headers, expected }) => {
      const sent: number[] = [];
      const server = makeFetchServer({
        store: storeWith([], 1),
        send: (_, body) => sent.push(body.entries[0]!.header.index),
      });
      for (const index of [3, 4]) {
        const body = { entries: [entryAtIndex(index)], headers, leader: null, commit: null };
        server.enqueue(second, { body, after: null });
        await settle();
      }
      expect(sent).toEqual(expected);
    },
  );

  test('L2: a node reads for few peers at once, in turn', async ({ rig }) => {
    rig.store.entries = entries;
    const read = rig.store.readCommitted;
    const gates: (() => void)[] = [];
    rig.store.readCommitted = async (...bounds) => {
      await new Promise<void>((resolve) => gates.push(resolve));
      return read(...bounds);
    };
    await rig.wants(serve(second, 3), serve(third, 4), serve(fourth, 5), serve(second, 6));
    expect(gates).toHaveLength(limits.readsAtOnceMax);
    gates[0]!();
    await settle();
    expect(gates).toHaveLength(limits.readsAtOnceMax + 1);
    rig.clock.advance(INTERVAL_MS);
    for (let i = 1; i < 4; i++) {
      gates[i]!();
      await settle();
    }
    expect(answered(rig)).toEqual([
      [second, 3],
      [third, 4],
      [fourth, 5],
      [second, 6],
    ]);
  });

  test('an answer has no more signatures than its receiver checks, and at least one entry', async () => {
    const { fetchSignaturesMax, unprovenSignaturesMax } = limits;
    const countOf = async (each: number, link: boolean): Promise<number | undefined> => {
      const payload = new ByteWriter().u32(each).finish();
      const store = storeWith([], 100);
      const read = store.readCommitted;
      store.readCommitted = async (...bounds) =>
        (await read(...bounds)).map((entry) => ({ ...entry, payload }));
      const proof = { ...serveProofOf(certificateAt(18)), ...(link ? { commit: null } : {}) };
      const { body } = await readEntriesForFetch(
        store,
        { from: 3 as LogIndex, proof },
        cluster.epochs,
      );
      return body?.entries.length;
    };
    expect(await countOf(fetchSignaturesMax / 4, false)).toBe(4);
    expect(await countOf(limits.requestsPerBatchMax, false)).toBe(2);
    expect(await countOf(unprovenSignaturesMax / 4, true)).toBe(4);
    expect(await countOf(limits.requestsPerBatchMax, true)).toBe(1);
    expect(await countOf(1, true)).toBe(16);
  });

  test('damage that a node finds while it serves a peer stops the node', async ({ rig }) => {
    rig.store.readCommitted = () => Promise.reject(new Error('entry 3 is damaged'));
    await rig.wants(serve(second, 3));
    expect(rig.ended).toBe('store-failed');
  });
});
