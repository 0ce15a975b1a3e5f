/**
 * Lets simulated time pass in idle processes. A step runs each timer once, so a day needs only 8,640 steps.
 *
 * @module-tag long
 */
import { expect, test, vi } from 'vitest';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { PATIENT, SoakCluster } from './soak-cluster.ts';
import { sized } from '../support/size.ts';

const SPANS = [
  // After a longer step, a node assumes that it has stalled, and skips the checks of its links (L8).
  { name: 'half an hour', stepMs: 1_000, count: 180 },
  { name: sized('six hours', 'a day'), stepMs: 10_000, count: sized(216, 864) },
];

test.for(['tangaroa', 'raft'])(
  'idle nodes of %s with their etcd API, admin port and any gateway',
  { timeout: 1_800_000 },
  async (protocol) => {
    const flags = [`--protocol=${protocol}`, '--service=etcd'];
    await using cluster = await SoakCluster.make(2, flags, { simulatesTime: true });
    const [etcd, admin, gateway] = await findFreePorts('127.0.0.1', 3);
    cluster.startNode('node1', `--etcd=${etcd}`, `--admin=${admin}`);
    cluster.startNode('node2');
    const files = [`--cluster=${cluster.files.directory}`, '--key=writer'];
    // Plain Raft has no gateways.
    const hasGateway = protocol === 'tangaroa';
    if (hasGateway) cluster.spawn('gateway', ['gateway', ...files, `--etcd=${gateway}`]);
    const serves = async (): Promise<void> => {
      for (const port of hasGateway ? [etcd, gateway] : [etcd]) {
        const put = { method: 'POST', body: '{"key":"a2V5"}' };
        const answer = await fetch(`http://127.0.0.1:${port}/v3/kv/put`, put);
        expect(await answer.text()).toContain('revision');
      }
    };
    const poll = { timeout: PATIENT.timeoutMs, interval: 200 };
    await vi.waitFor(serves, poll);
    // A node ticks, checks its links, watches its disk and takes samples.
    expect((await cluster.advance(10_000)).get('node1')).toBeGreaterThanOrEqual(4);
    for (const { name, stepMs, count } of SPANS) {
      const run = (): Promise<unknown> => cluster.advance(stepMs);
      expect(await cluster.findGrowth({ run, count, callers: 1 }), name).toEqual([]);
    }
    await vi.waitFor(serves, poll);
  },
);
