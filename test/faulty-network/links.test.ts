/**
 * L6, L8: real nodes, clients, gateways and commands whose connections are dropped, slow or rejected.
 *
 * @module-tag long
 */
import { spawn } from 'node:child_process';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { RealGateway } from '../../scripts/lib/cluster/real-gateway.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { browserDeps } from '../../src/client/browser.ts';
import type { ClientDeps } from '../../src/client/ports.ts';
import { IS_FULL_SIZE } from '../support/size.ts';
import { ProxiedCluster } from './proxied-cluster.ts';

/** The liveness rule takes 30 s. The unit tests check that figure; this one leaves time for a busy machine. */
const WITHIN = { timeout: 60_000 };

/** The standard WebSocket, which reports neither pings nor parts of frames. */
function standardDeps(): ClientDeps {
  return browserDeps(globalThis);
}

/** Runs a command until the test ends. */
function follow(cluster: ProxiedCluster, ...args: readonly string[]) {
  const child = spawn(process.execPath, [CLI_MAIN_PATH, ...args, '--cluster', cluster.directory]);
  onTestFinished(() => void child.kill('SIGKILL'));
  const command = { child, out: '' };
  child.stdout.on('data', (data: Buffer) => (command.out += data.toString()));
  return command;
}

test('L8: watches in Node, in browsers and in commands continue after a NAT has dropped all connections', async () => {
  await using cluster = await ProxiedCluster.open();
  await using inNode = await cluster.client('writer', 60_000);
  await using inBrowser = await cluster.client('reader', 60_000, standardDeps());
  await inNode.put('flag', 'old');
  const watches = [inNode.watch('flag'), inBrowser.watch('flag')];
  for (const watch of watches) await watch.next();
  const changes = Promise.all(watches.map((watch) => watch.next()));
  const command = follow(cluster, 'watch', 'flag', '--timeout=60s');
  await expect.poll(() => command.out, WITHIN).toContain('old');

  for (const proxy of cluster.proxies) proxy.drop();
  expect((await cluster.run(['put', 'flag', 'new', '--timeout=60s'])).code).toBe(0);
  await expect.poll(() => command.out, WITHIN).toContain('new');
  for (const change of await changes)
    expect(change.done === true || change.value.text()).toBe('new');
});

test('L8: a watch of the gateway continues after a NAT has dropped all connections', async () => {
  await using cluster = await ProxiedCluster.open({ flags: ['--service=etcd'] });
  await cluster.leader();
  await using watching = await RealGateway.start(cluster, 'reader');
  const events = await watching.watch('flag');
  for (const proxy of cluster.proxies) proxy.drop();
  await using writing = await RealGateway.start(cluster, 'writer');
  await expect.poll(() => writing.put('flag', 'new'), WITHIN).toBeUndefined();
  expect(await events.next()).toEqual({ done: false, value: 'new' });
});

// The next three tests depend on wall time, so a busy machine can fail them. The unit tests of the rules run in every check.
test.runIf(IS_FULL_SIZE)(
  'L8: idle clients and a suspended command keep their connections',
  async () => {
    await using cluster = await ProxiedCluster.open({ size: 1 });
    await using inNode = await cluster.client('writer');
    await using inBrowser = await cluster.client('reader', 30_000, standardDeps());
    await inNode.put('flag', 'old');
    await inBrowser.get('flag');
    const command = follow(cluster, 'watch', 'flag', '--timeout=60s');
    await expect.poll(() => command.out, WITHIN).toContain('old');
    const { accepted } = cluster;
    command.child.kill('SIGSTOP');
    await sleep(30_000);
    command.child.kill('SIGCONT');
    await sleep(3_000);
    await inNode.put('flag', 'new');
    await expect.poll(() => command.out, WITHIN).toContain('new');
    expect(cluster.accepted).toBe(accepted);
  },
);

test.runIf(IS_FULL_SIZE)(
  'L8: a frame that takes 40 s costs Node no connection, and a browser one',
  async () => {
    await using cluster = await ProxiedCluster.open({ size: 1 });
    await using inNode = await cluster.client('writer', 200_000);
    await using uploading = await cluster.client('admin', 200_000);
    // A writer's first get opens its session. A reader would open it on the slow link, where the answers to those
    // queries can fill the 10 s in which the large frame must begin.
    await using inBrowser = await cluster.client('writer', 200_000, standardDeps());
    const value = 'x'.repeat(40_000);
    await uploading.put('large', value);
    for (const client of [inNode, inBrowser]) await client.get('small');
    const { accepted } = cluster;
    cluster.proxy('node1').bytesPerSecond = 1_000;
    const [first, second] = await Promise.all([
      inNode.get('large'),
      // Replies to the repeated request follow the first one. An idle browser would drop its link during those.
      inBrowser.get('large').then(async (answer) => {
        await inBrowser.close();
        return answer;
      }),
      uploading.put('other', value),
    ]);
    expect([first.text(), second.text()]).toEqual([value, value]);
    expect(cluster.accepted - accepted).toBe(1);
  },
);

test.runIf(IS_FULL_SIZE)(
  'L6: the workers of a removed client leave the quota of their address to its neighbours',
  async () => {
    await using cluster = await ProxiedCluster.open();
    const workers = await Promise.all(
      Array.from({ length: 48 }, () => cluster.client('reader', 60_000)),
    );
    onTestFinished(async () => void (await Promise.all(workers.map((worker) => worker.close()))));
    await Promise.all(workers.map((worker) => worker.get('a')));
    expect((await cluster.run(['client', 'remove', 'reader', '--key=admin'])).code).toBe(0);
    await sleep(15_000);
    await expect(workers[0]?.get('a')).rejects.toMatchObject({ code: 'unknown-client' });
    const { accepted } = cluster;
    await sleep(10_000);
    // The quota lasts for about 100 dials in this time, and one dial a second from each worker would be 1,920.
    expect(cluster.accepted - accepted).toBeLessThan(80);
    expect((await cluster.run(['put', 'a', '1'])).code).toBe(0);
  },
);
