/** L2, C4: tests the reads of connections that are slow to take their answers. */
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import type { ClientId } from '../../../src/consensus/model/ids.ts';
import { DeferredReads } from '../../../src/replica/clients/deferred-reads.ts';
import type { QueuedRead } from '../../../src/replica/clients/read-queue.ts';
import type { ConnectionId } from '../../../src/replica/ports.ts';

/** Connection 9 has a key of its own. */
const from = (connection: number) => ({
  client: (connection === 9 ? 'other' : 'page') as ClientId,
  connection: connection as ConnectionId,
});

/** Connection 1 is backlogged at first. */
function open() {
  const [ran, refused, queued]: [string[], string[], QueuedRead[]] = [[], [], []];
  const [backlogged, inTransit] = [new Set([1]), new Set<string>()];
  const callbacks: (() => void)[] = [];
  const reads = new DeferredReads({
    links: {
      isAnswerInTransit: (_, id) => inTransit.has(id),
      isBacklogged: ({ connection }) => backlogged.has(connection),
      whenDrained: (_, callback) => callbacks.push(callback),
    },
    reads: { add: (_client, _bytes, read) => queued.push(read) },
  });
  const add = (connection: number, answerId: string, queryBytes = 10): void =>
    reads.add({
      from: from(connection),
      answerId,
      queryBytes,
      run: () => Promise.resolve(void ran.push(answerId)),
      refuse: () => refused.push(answerId),
    });
  /** Runs the queued reads, and returns those that were answered. */
  const serve = (): readonly string[] => {
    for (const read of queued.splice(0)) void read.run();
    return ran.splice(0);
  };
  const drain = (): void => {
    backlogged.clear();
    for (const callback of callbacks.splice(0)) callback();
  };
  return { reads, add, serve, drain, refused, backlogged, inTransit };
}

test('L2: reads wait for their backlogged connection, once each, and delay no other connection of the key', () => {
  const { add, serve, drain } = open();
  for (const id of ['a', 'b', 'a']) add(1, id);
  add(2, 'fast');
  expect(serve()).toEqual(['fast']);
  drain();
  expect(serve()).toEqual(['a', 'b']);
});

test('L2: a queued read waits if the backlog begins before its turn', () => {
  const { add, serve, drain, backlogged } = open();
  add(2, 'a');
  backlogged.add(2);
  expect(serve()).toEqual([]);
  drain();
  expect(serve()).toEqual(['a']);
});

test('C4: the copy of a query whose answer is on its way is dropped', () => {
  const { add, serve, drain, inTransit } = open();
  inTransit.add('a');
  add(1, 'a');
  inTransit.clear();
  drain();
  expect(serve()).toEqual([]);
});

test('L2: the number and the size of waiting reads are bounded, and an ended connection frees its share', () => {
  const { reads, add, serve, drain, refused, backlogged } = open();
  for (let id = 0; id <= limits.readsPerClientMax; id++) add(1, `${id}`);
  backlogged.add(2);
  add(2, 'large', limits.deferredReadsBytesMax - 2_000);
  expect(refused).toEqual([`${limits.readsPerClientMax}`, 'large']);
  reads.drop(from(1));
  add(2, 'large', limits.deferredReadsBytesMax - 2_000);
  drain();
  expect(serve()).toEqual(['large']);
});

test('L2: a key whose waiting reads fill the budget gives way to another key', () => {
  const { add, serve, drain, refused, backlogged } = open();
  backlogged.add(9);
  add(1, 'large', limits.deferredReadsBytesMax - 2_000);
  add(9, 'modest');
  add(1, 'later');
  drain();
  expect([refused, serve()]).toEqual([['large'], ['later', 'modest']]);
});
