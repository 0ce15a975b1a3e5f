/** W11: a server that has started serves no old state. */
import { expect, test } from 'vitest';
import { MemoryNode } from '../../../scripts/lib/fixtures/etcd-memory-node.ts';
import { clientError } from '../../../src/client/error-messages.ts';
import type { ClusterClient } from '../../../src/etcd/api/ports.ts';
import { EtcdServicesFixture, nextTurn } from './services-fixture.ts';

const range = { key: Buffer.from('a'), serializable: true };
type Read = (stage: EtcdServicesFixture) => Promise<unknown>;

async function open() {
  const node = await MemoryNode.open();
  /** `committed` is null without a quorum. */
  const cluster = { committed: null as number | null };
  const read: ClusterClient['read'] = async (...call) => {
    if (cluster.committed === null) throw clientError('no-quorum', 'no quorum');
    return { ...(await node.client.read(...call)), index: BigInt(cluster.committed) };
  };
  return { node, cluster, stage: new EtcdServicesFixture(node, { ...node.client, read }) };
}

test.for<[string, Read]>([
  ['range', (stage) => stage.call('range', range)],
  ['transaction', (stage) => stage.call('txn', { success: [{ request_range: range }] })],
  [
    'watch',
    (stage) =>
      new Promise((resolve, reject) => {
        stage.stream('watch', resolve, undefined, reject)({ create_request: range });
      }),
  ],
])('W11: a %s needs a quorum until the node has caught up once', async ([, read]) => {
  const { node, cluster, stage } = await open();
  using _ = stage;
  await expect(read(stage)).rejects.toThrow(/./u);
  cluster.committed = 1;
  let isAnswered = false;
  const waiting = read(stage).then(() => (isAnswered = true));
  for (let turns = 0; turns < 20; turns++) await nextTurn();
  expect(isAnswered).toBe(false);
  await stage.putAll(['a']);
  await waiting;
  expect(node.applied).toBe(1);
  cluster.committed = null;
  await read(stage);
});

test('W11: a server joins without a call, but only when its node has the commit index', async () => {
  const { cluster, stage } = await open();
  using _ = stage;
  cluster.committed = 1;
  await stage.inner.state.join();
  cluster.committed = null;
  await expect(stage.call('range', range)).rejects.toThrow(/./u);
  await stage.putAll(['a']);
  expect(await stage.call('range', range)).toBeDefined();
});

test('W11: a server that cannot join stops trying when it closes', async () => {
  const { stage } = await open();
  const joining = stage.inner.state.join();
  await nextTurn();
  stage[Symbol.dispose]();
  await expect(joining).resolves.toBeUndefined();
});
