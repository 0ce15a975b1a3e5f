import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { describe, expect } from 'vitest';
import { FairQueue } from '../../src/base/fair-queue.ts';
import { limits } from '../../src/base/limits.ts';
import { newestResponsesFirst } from '../../src/replica/tangaroa.ts';
import { WORK_COST_US } from '../../src/replica/work.ts';
import { encodeClientMessage } from '../../src/wire/client.ts';
import { batchOf, entryOn, requestOf, termEntryOn } from '../../scripts/lib/fixtures/crypto.ts';
import {
  alice,
  cluster,
  fourth,
  response,
  second,
  someMessage,
  third,
  requestedTermOf,
  test,
} from './harness.ts';

/** The memory for an item in addition to its bytes. */
const HOLDING = 576;

describe('L2: lanes have limits, and are served in turn', () => {
  const lanes = fc.array(fc.record({ key: fc.constantFrom('a', 'b', 'c'), bytes: fc.nat(400) }), {
    maxLength: 40,
  });
  const queueOf = <Item>(laneBytesMax: number, bytesMax = 3 * laneBytesMax) =>
    new FairQueue<string, Item>({ laneBytesMax, bytesMax });

  test('items of a lane stay in order, lanes take turns, and no accepted item is lost', async () => {
    await fc.assert(
      fc.property(lanes, (items) => {
        const queue = queueOf<number>(5_000);
        const kept: { key: string; item: number }[] = [];
        const used = new Map<string, number>();
        items.forEach(({ key, bytes }, item) => {
          const sum = (used.get(key) ?? 0) + bytes + HOLDING;
          expect(queue.push(key, item, bytes)).toBe(sum <= 5_000 ? 0 : 1);
          if (sum > 5_000) return;
          used.set(key, sum);
          kept.push({ key, item });
        });
        expect(queue.length).toBe(kept.length);
        const taken: { key: string; item: number }[] = [];
        for (let next = queue.take(); next !== null; next = queue.take())
          taken.push({ key: next.key, item: next.item });
        for (const key of ['a', 'b', 'c'])
          expect(taken.filter((each) => each.key === key)).toEqual(
            kept.filter((each) => each.key === key),
          );
        // No lane gets a second turn while another one has waited without a turn since.
        taken.forEach(({ key }, i) => {
          const before = taken.slice(0, i).map((each) => each.key);
          const since = before.slice(before.lastIndexOf(key) + 1);
          const waiting = new Set(taken.slice(i).map((each) => each.key));
          if (before.includes(key))
            for (const other of waiting) if (other !== key) expect(since).toContain(other);
        });
        expect(queue.length).toBe(0);
      }),
    );
  });

  test('a dropped lane is empty, and can fill again', () => {
    const queue = queueOf<number>(700);
    queue.push('a', 1, 100);
    queue.push('b', 2, 100);
    queue.drop('a');
    expect(queue.push('a', 3, 100)).toBe(0);
    expect(queue.bytes).toBe(2 * (100 + HOLDING));
    expect([queue.take()?.item, queue.take()?.item, queue.take()]).toEqual([2, 3, null]);
  });

  test('a long lane frees its memory, and keeps its order', () => {
    const queue = queueOf<number>(1e9);
    for (let i = 0; i < 5_000; i++) queue.push('a', i, 1);
    for (let i = 0; i < 5_000; i++) expect(queue.take()?.item).toBe(i);
    expect(queue.take()).toBeNull();
  });

  test('a lane that must wait keeps its position and its items, and the others continue', () => {
    const queue = queueOf<number>(1e6);
    for (const [i, key] of ['a', 'b', 'a', 'b'].entries()) queue.push(key, i, 1);
    const notA = (key: string): boolean => key !== 'a';
    expect([queue.take(notA)?.item, queue.take(notA)?.item, queue.take(notA)]).toEqual([
      1,
      3,
      null,
    ]);
    expect([queue.hasFor(notA), queue.hasFor(() => true), queue.length]).toEqual([false, true, 2]);
    expect([queue.take()?.item, queue.take()?.item]).toEqual([0, 2]);
  });

  test('all lanes together have a limit: the fullest lane loses frames to lanes that hold less', () => {
    const cost = 100 + HOLDING;
    const queue = queueOf<number>(8 * cost, 8 * cost);
    for (let i = 0; i < 8; i++) expect(queue.push('flood', i, 100)).toBe(0);
    expect(queue.push('flood', 8, 100)).toBe(1);
    expect(queue.push('a', 9, 100)).toBe(1);
    // This frame is as large as three of the others.
    expect(queue.push('b', 10, 3 * cost - HOLDING)).toBe(3);
    expect(queue.bytes).toBe(8 * cost);
    // Another frame of `a` replaces one of the flood. Then all lanes hold the same, and none loses a frame.
    expect([queue.push('a', 11, 100), queue.push('a', 12, 100), queue.push('b', 13, 100)]).toEqual([
      1, 1, 1,
    ]);
    const taken: number[] = [];
    for (let next = queue.take(); next !== null; next = queue.take()) taken.push(next.item);
    expect(taken.toSorted((x, y) => x - y)).toEqual([0, 1, 2, 9, 10, 11]);
    expect([queue.length, queue.bytes]).toEqual([0, 0]);
  });

  test('no limit is exceeded, and the counts are correct, whatever is pushed', async () => {
    const pushes = fc.array(
      fc.record({ key: fc.constantFrom('a', 'b', 'c', 'd'), bytes: fc.nat(3_000) }),
      { maxLength: 60 },
    );
    await fc.assert(
      fc.property(pushes, (items) => {
        const queue = queueOf<number>(6_000, 9_000);
        let lost = 0;
        for (const { key, bytes } of items) {
          lost += queue.push(key, bytes, bytes);
          expect(queue.bytes).toBeLessThanOrEqual(9_000);
        }
        expect(queue.length + lost).toBe(items.length);
        let bytes = 0;
        const whole = queue.bytes;
        for (let next = queue.take(); next !== null; next = queue.take())
          bytes += next.item + HOLDING;
        expect(bytes).toBe(whole);
      }),
    );
  });

  test('the queue does not keep frames that were taken while more wait behind them', async () => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as () => void;
    const queue = queueOf<Uint8Array>(1e9);
    const refs = Array.from({ length: 20 }, () => {
      const frame = new Uint8Array(1_000);
      queue.push('a', frame, frame.length);
      return new WeakRef(frame);
    });
    for (let i = 0; i < 10; i++) queue.take();
    await setImmediate();
    collect();
    expect(refs.filter((ref) => ref.deref() !== undefined)).toHaveLength(10);
    expect(queue.length).toBe(10);
  });
});

describe('L2: the host', () => {
  test('serves peers in turn, then clients, and then sends `drained`', async ({ rig }) => {
    const request = requestOf(cluster);
    rig.host.clientFrame(alice.id, encodeClientMessage({ kind: 'client-request', request }));
    for (const wanted of [1, 2, 3]) rig.receiveFrom(second, someMessage(wanted, second));
    rig.receiveFrom(third, someMessage(4, third));
    expect(rig.clock.deferred).toHaveLength(1);
    const { queues } = rig.host.status();
    expect(queues).toMatchObject({ peerFrames: 4, clientFrames: 1, lookups: 0 });
    expect(queues.peerBytes).toBeGreaterThan(4 * 64);
    await rig.run();
    expect(rig.host.status().queues).toMatchObject({ peerFrames: 0, peerBytes: 0, clientBytes: 0 });
    const received = rig.inputs('received');
    expect(received.map(({ message }) => requestedTermOf(message))).toEqual([1, 4, 2, 3]);
    expect(received.map(({ from }) => from)).toEqual([second, third, second, second]);
    expect(rig.core.types).toEqual([...received.map(({ type }) => type), 'requested']);
    expect(rig.core.inputs.at(-1)?.type).toBe('drained');
  });

  test('a malformed frame closes its link, and drops the other frames of that link', async ({
    rig,
  }) => {
    rig.receiveFrom(second, someMessage(1, second));
    rig.host.peerFrame(second, Uint8Array.of(1, 2, 3));
    // More frames than the host reads in one turn.
    const many = 2 * (limits.turnUs / WORK_COST_US.signature);
    rig.receiveFrom(second, ...Array.from({ length: many }, () => someMessage(2, second)));
    rig.receiveFrom(third, someMessage(3, third));
    await rig.run();
    expect(rig.links.closed).toEqual([expect.stringMatching(/^n01: malformed frame/u)]);
    expect(rig.verified.map(requestedTermOf)).toEqual([3]);
    expect(rig.core.types).toEqual(['received']);
  });

  test('an invalid signature closes the link of its sender, whoever signed the message', async ({
    rig,
  }) => {
    const message = someMessage(1, third);
    message.signed.signature[0]! ^= 1;
    rig.receiveFrom(second, message);
    rig.receiveFrom(second, someMessage(2, second));
    await rig.run();
    expect(rig.links.closed).toEqual([expect.stringMatching(/^n01: invalid suspect/u)]);
    expect(rig.core.types).toEqual([]);
    rig.host.peerConnected(second);
    rig.receiveFrom(second, someMessage(2, second));
    await rig.run();
    expect(rig.core.types).toEqual(['connected', 'received']);
  });

  test('S1: a signed message that breaks a rule is an accusation against its signer', async ({
    rig,
  }) => {
    const term = termEntryOn(cluster, cluster.genesis, 1);
    const forged = requestOf(cluster, { secretKey: new Uint8Array(32).fill(9) });
    const entry = entryOn(term, batchOf(forged));
    const signed = cluster.signer(second).sign({
      kind: 'append-entries',
      epoch: entry.header.epoch,
      term: entry.header.term,
      previous: { index: term.header.index, hash: term.hash },
      head: { index: entry.header.index, hash: entry.hash },
      sequence: 1 as never,
    });
    const message = { kind: 'append-entries', signed, entries: [entry], commit: null } as const;
    rig.receiveFrom(third, message);
    await rig.run();
    expect(rig.core.inputs[0]).toMatchObject({ type: 'accused', culprit: second, term: 1 });
    expect(rig.links.closed).toEqual([]);
  });
});

describe('M6', () => {
  test('the host does not verify messages that the core does not want', async ({ rig }) => {
    rig.core.wanted = (message) => message.kind !== 'suspect';
    rig.receiveFrom(second, someMessage(1, second));
    rig.receiveFrom(second, response(second, 3));
    await rig.run();
    expect(rig.verified.map(({ kind }) => kind)).toEqual(['append-entries-response']);
    expect(rig.host.status().counters).toMatchObject({ unwanted: 1, verified: 1 });
  });

  test('reordering loses nothing, and only moves Responses of one signer and term', async () => {
    const arrival = fc.record({
      signer: fc.constantFrom(second, third, fourth),
      index: fc.nat(9),
      term: fc.integer({ min: 1, max: 2 }),
      isResponse: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.array(arrival, { maxLength: 12 }), (list) => {
        const arrivals = list.map(({ signer, index, term, isResponse }) => ({
          from: signer,
          message: isResponse ? response(signer, index, term) : someMessage(index + 1, signer),
        }));
        const ordered = newestResponsesFirst(arrivals);
        expect(new Set(ordered)).toEqual(new Set(arrivals));
        const keyOf = ({ message }: (typeof arrivals)[number]): string =>
          message.kind === 'append-entries-response'
            ? `${message.signed.signer} ${message.signed.statement.term}`
            : 'other';
        expect(ordered.map(keyOf)).toEqual(arrivals.map(keyOf));
        for (const key of new Set(arrivals.map(keyOf))) {
          const before = arrivals.filter((each) => keyOf(each) === key);
          const after = ordered.filter((each) => keyOf(each) === key);
          expect(after).toEqual(key === 'other' ? before : before.reverse());
        }
      }),
    );
  });
});
