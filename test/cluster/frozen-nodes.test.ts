/**
 * The probes of a node whose peers are frozen, so that their ports still accept connections.
 *
 * @module-tag long
 */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';

const POLL = { timeout: 60_000, interval: 100 };

test.for(['followers', 'the leader and a follower'])(
  'with %s frozen, nothing reports a recovery until they run again',
  async (who) => {
    await using cluster = await RealCluster.make(4, ['--service=etcd']);
    const ports = await findFreePorts('127.0.0.1', 8);
    const flagsAt = (at: number) => [`--admin=${ports[at]}`, `--etcd=${ports[at + 4]}`];
    await Promise.all(
      cluster.nodes.map((id, at) => cluster.spawn(id, undefined, flagsAt(at)).ready),
    );
    const leader = await cluster.leader();
    const order = [leader, ...cluster.nodes.filter((id) => id !== leader)];
    const frozen = who === 'followers' ? order.slice(2) : order.slice(0, 2);
    const at = cluster.nodes.indexOf(order.find((id) => !frozen.includes(id))!);
    const get = (path: string, offset = 0) =>
      fetch(`http://127.0.0.1:${ports[at + offset]}${path}`);
    const textOf = async (path: string, offset = 0) => (await get(path, offset)).text();
    const isReady = async () => (await get('/readyz')).ok;
    const countAllClears = async () =>
      (await textOf('/history')).match(/succeed again|is up again/gu)?.length ?? 0;
    const isLed = async () => /^etcd_server_has_leader 1/mu.test(await textOf('/metrics', 4));
    await expect.poll(isReady, POLL).toBe(true);

    for (const id of frozen) process.kill(cluster.pid(id)!, 'SIGSTOP');
    await expect.poll(isLed, POLL).toBe(false);
    await expect.poll(isReady, POLL).toBe(false);
    await sleep(1_000);
    const allClears = await countAllClears();
    const watch = async (): Promise<void> => {
      for (const endMs = performance.now() + 20_000; performance.now() < endMs; await sleep(200))
        expect([await isReady(), await isLed()]).toEqual([false, false]);
    };
    const [health, status, why] = await Promise.all([
      get('/health', 4),
      cluster.run(['status']),
      cluster.run(['why']),
      watch(),
    ]);
    expect([health.status, status.code, await countAllClears()]).toEqual([503, 6, allClears]);
    expect(why.out).toContain('3 of 4 signatures are needed');

    for (const id of frozen) process.kill(cluster.pid(id)!, 'SIGCONT');
    await expect.poll(isReady, POLL).toBe(true);
    expect(await textOf('/history')).toContain('writes succeed again');
  },
);
