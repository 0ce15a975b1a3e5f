/** `node.read` shows the writes that the clients of its program have had acknowledged. */
import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { fromUtf8 } from '../../src/base/bytes.ts';
import type { ClusterId } from '../../src/consensus/model/ids.ts';
import { startTestCluster, type Machine } from '../../src/library/index.ts';
import { recordAnsweredIndex } from '../../src/network/answered-indexes.ts';
import { OwnWrites } from '../../src/server/own-writes.ts';
import { NodeProgressFeed } from '../../src/server/progress.ts';

function open() {
  const cluster = randomUUID() as ClusterId;
  let applied = 0;
  const deps = { applied: () => applied, leader: () => null, defer: (run: () => void) => run() };
  const progress = new NodeProgressFeed(deps);
  const apply = (index: number): void => {
    applied = index;
    progress.applied(1);
  };
  const answer = (index: number): void => recordAnsweredIndex(cluster, index);
  return { answer, apply, writes: () => new OwnWrites(cluster, progress) };
}

const hasEnded = (wait: Promise<void> | null): Promise<boolean> =>
  Promise.race([
    wait?.then(() => true) ?? true,
    new Promise<boolean>((resolve) => setImmediate(resolve, false)),
  ]);

test('a read waits for the highest answer of its cluster, also one from before the start', async () => {
  const { answer, apply, writes } = open();
  open().answer(9);
  expect(writes().wait()).toBeNull();
  for (const index of [5, 3]) answer(index);
  const wait = writes().wait();
  answer(6);
  apply(4);
  expect(await hasEnded(wait)).toBe(false);
  apply(5);
  expect(await hasEnded(wait)).toBe(true);
});

test('after a wait in vain, no read waits until the node has caught up', async () => {
  const { answer, apply, writes } = open();
  const own = writes();
  answer(5);
  await own.wait();
  answer(6);
  expect(own.wait()).toBeNull();
  apply(5);
  const wait = own.wait();
  expect(await hasEnded(wait)).toBe(false);
  await own.stop();
  expect([await hasEnded(wait), own.wait()]).toEqual([true, null]);
});

test('each node shows a write as soon as it is acknowledged, also while it stops', async () => {
  const machine: Machine = {
    name: 'm',
    apply: (command, { state }) => state.put('k', command),
    query: (_, state) => state.get('k') ?? '',
  };
  await using cluster = await startTestCluster({ machine });
  const client = cluster.client();
  for (const node of cluster.nodes) {
    await client.propose(node.id);
    expect(fromUtf8((await node.read('')).result)).toBe(node.id);
  }
  await client.propose('last');
  const [answer] = await Promise.all([cluster.nodes[3]!.read(''), cluster.nodes[3]!.stop()]);
  expect(['node4', 'last']).toContain(fromUtf8(answer.result));
});
