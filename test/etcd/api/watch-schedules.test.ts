/** W12: watches in particular orders of events. `test/fuzz/pages.test.ts` draws such orders. */
import { expect, test, vi } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { etcdError } from '../../../src/etcd/api/errors.ts';
import { ResponseHeaderBuilder } from '../../../src/etcd/api/headers.ts';
import type { KeySelector } from '../../../src/etcd/machine/write.ts';
import type { OutboundProto } from '../../../src/etcd/api/messages/types.ts';
import { joinMessageParts } from '../../../src/etcd/api/chunked-message.ts';
import { CommandProposer } from '../../../src/etcd/api/state/proposer.ts';
import { REAL_SERVER_CLOCK } from '../../../src/etcd/api/state/clock.ts';
import { WatchHub } from '../../../src/etcd/api/watch/hub.ts';
import { WatchOutbox, type WatchCallStream } from '../../../src/etcd/api/watch/outbox.ts';
import { EtcdWatch } from '../../../src/etcd/api/watch/watch.ts';
import { MemoryNode } from '../../../scripts/lib/fixtures/etcd-memory-node.ts';

const KEY: KeySelector = { isRange: false, key: utf8('a') };

class Listener {
  readonly heard: number[] = [];
  readonly outbox: WatchOutbox;

  constructor() {
    const send = (response: Parameters<WatchCallStream['send']>[0]): Promise<void> => {
      const { events = [] } = joinMessageParts(response as never) as OutboundProto<'WatchResponse'>;
      for (const { kv } of events) this.heard.push(Number(kv?.mod_revision));
      return new Promise(() => undefined);
    };
    this.outbox = new WatchOutbox(send);
  }
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('W12: a new watch gets its own part of the events that are being read for others', async () => {
  const node = await MemoryNode.open();
  const state = node.openState();
  const cluster = new CommandProposer(node.client, state);
  const headers = new ResponseHeaderBuilder(state, 'test', 'n1');
  const hub = new WatchHub({ state, headers, log: () => undefined, time: REAL_SERVER_CLOCK });
  const watch = (from: number, newest: number): readonly number[] => {
    const listener = new Listener();
    const options = {
      id: 0n,
      keys: KEY,
      skipsPuts: false,
      skipsDeletions: false,
    };
    const rest = { withPrevious: true, mayFragment: false, wantsProgress: false };
    hub.add(new EtcdWatch({ ...options, ...rest }, listener.outbox, from, 0), newest);
    return listener.heard;
  };
  const ask = state.ask.bind(state);
  const first = watch(2, 1);
  let second: readonly number[] | null = null;
  // Past values are read after the events, before watches are notified.
  vi.spyOn(state, 'ask').mockImplementation((query, ...more) => {
    if (query.type === 'writes') second ??= watch(3, 3);
    return ask(query, ...more);
  });
  const then = [{ type: 'put', key: utf8('a'), value: utf8('x'), lease: 0n }] as const;
  const put = { type: 'transaction', compares: [], then, else: [] } as const;
  await Promise.all([cluster.execute(put), cluster.execute(put)]);
  await expect.poll(() => [first, second]).toEqual([[2, 3], [3]]);
  hub.close();
});

test('W12: a watch waits for events that the server knows of and does not have yet', async () => {
  const node = await MemoryNode.open();
  const state = node.openState();
  const cluster = new CommandProposer(node.client, state);
  const headers = new ResponseHeaderBuilder(state, 'test', 'n1');
  const ask = state.ask.bind(state);
  let hasEvents = false;
  let questions = 0;
  vi.spyOn(state, 'ask').mockImplementation(async (...asked: Parameters<typeof ask>) => {
    if (hasEvents || asked[0].type !== 'history') return ask(...asked);
    // Without this error, a loop of such queries would keep the test from ending.
    if (++questions > 100) throw etcdError('timed-out');
    return { type: 'history', revision: 1, compacted: 0, swept: 0, writes: [], next: null };
  });
  const hub = new WatchHub({ state, headers, log: () => undefined, time: REAL_SERVER_CLOCK });
  const then = [{ type: 'put', key: utf8('a'), value: utf8('x'), lease: 0n }] as const;
  await cluster.execute({ type: 'transaction', compares: [], then, else: [] });
  const listener = new Listener();
  const options = {
    id: 0n,
    keys: KEY,
    skipsPuts: false,
    skipsDeletions: false,
  };
  const rest = { withPrevious: false, mayFragment: false, wantsProgress: false };
  hub.add(new EtcdWatch({ ...options, ...rest }, listener.outbox, 2, 0), 2);
  for (let at = 0; at < 5; at++) await turn();
  expect(questions).toBeLessThan(5);
  hasEvents = true;
  hub.wakeLoop();
  await expect.poll(() => listener.heard).toEqual([2]);
  hub.close();
});

test('W17: progress notifications keep their interval, and wait for a caller that does not read', async () => {
  const state = (await MemoryNode.open()).openState();
  const headers = new ResponseHeaderBuilder(state, 'test', 'n1');
  let nowMs = 0;
  const every = vi.fn<typeof REAL_SERVER_CLOCK.every>(() => () => undefined);
  const time = { ...REAL_SERVER_CLOCK, now: () => nowMs, every };
  const hub = new WatchHub({ state, headers, log: () => undefined, time });
  const sentMs: number[] = [];
  const outbox = new WatchOutbox(() => {
    sentMs.push(nowMs);
    // Sending takes a millisecond, and the caller reads only two notifications.
    nowMs++;
    return sentMs.length <= 2 ? Promise.resolve() : new Promise(() => undefined);
  });
  const filter = { keys: KEY, skipsPuts: false, skipsDeletions: false };
  const rest = { id: 0n, withPrevious: false, mayFragment: false, wantsProgress: true };
  hub.add(new EtcdWatch({ ...filter, ...rest }, outbox, 2, 0), 1);
  for (let second = 1; second <= 30; second++) {
    await turn();
    nowMs = second * 1_000;
    for (const [, tick] of every.mock.calls) tick();
  }
  hub.close();
  expect(sentMs).toEqual([5_000, 10_000, 15_000]);
});
