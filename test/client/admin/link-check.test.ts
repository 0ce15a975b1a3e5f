/** Tests the trial of the links before a change is sent. */
import { expect, test } from 'vitest';
import { ADMIN_KEY, FakeCluster } from '../fake-cluster.ts';
import { ReconfigurableFakeCluster } from '../reconfigurable-cluster.ts';

test.each([1, 2])(
  'the move of one of %i nodes is sent before it answers at its new address',
  async (size) => {
    // This cluster applies no changes, so one that is sent times out.
    const cluster = new FakeCluster(size);
    const client = cluster.client({ secretKey: ADMIN_KEY, timeoutMs: 1_000 });
    const steps = client.change({ type: 'move-member', id: 'n1', address: 'n1.localhost:7101' });
    expect(await cluster.failureOf(steps.next())).toMatchObject({ code: 'timeout' });
    expect(cluster.node(1).changes).not.toHaveLength(0);
  },
);

test('the links are tried no longer than the timeout of the change', async () => {
  const cluster = new FakeCluster();
  const client = cluster.client({ secretKey: ADMIN_KEY });
  await cluster.until(client.put('a', '1'));
  for (const node of cluster.nodes) node.neverWelcomes = true;
  const edit = { type: 'move-member', id: 'n1', address: 'n1.localhost:7101' } as const;
  const error = await cluster.failureOf(client.change(edit, { timeoutMs: 1_000 }).next(), 1_500);
  expect(error).toMatchObject({ code: 'unreachable', outcome: 'not-applied' });
});

test('a change of encryption does not spend its timeout on a node that hangs', async () => {
  const cluster = new ReconfigurableFakeCluster();
  const client = cluster.client({ secretKey: ADMIN_KEY });
  cluster.enter({ encrypted: true });
  cluster.node(4).neverWelcomes = true;
  const beganMs = cluster.clock.monotonicMs();
  await cluster.until(client.change({ type: 'set', encrypted: false }).next());
  expect(cluster.clock.monotonicMs() - beganMs).toBeLessThan(5_000);
});
