/**
 * W11, W19: runs the simulator's etcd clients against real nodes and gateways. One of four nodes lies to its readers,
 * and another one repeatedly falls behind.
 *
 * @module-tag long
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { Random } from '../../src/base/random.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { EtcdResponseChecker } from '../../scripts/sim/simulator/checkers/etcd-answers.ts';
import { EtcdHistoryChecker } from '../../scripts/sim/simulator/checkers/etcd-history.ts';
import type { SimEtcdClientDeps } from '../../scripts/sim/simulator/etcd/checked-call.ts';
import type { SimEtcdServer } from '../../scripts/sim/simulator/etcd/server.ts';
import { toEtcdKeyRange, toEtcdModelEvent } from '../../scripts/sim/simulator/etcd/messages.ts';
import {
  ALL_WORKLOAD_KEYS,
  EtcdWorkloadClient,
} from '../../scripts/sim/simulator/etcd/workload-client.ts';
import { EtcdWatchClient } from '../../scripts/sim/simulator/etcd/watcher.ts';
import { startLyingNode } from './lying-node.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { recordWriteOrder, RealEtcdEndpoint } from './real-endpoint.ts';
import { RealGateway } from '../../scripts/lib/cluster/real-gateway.ts';

const PROGRAMS = 8;
const WATCHERS = 4;
const ANSWERS = 300;

test('each answer shows one consistent state, although a node lies', async () => {
  await using cluster = await RealCluster.make(4, ['--service', 'etcd']);
  const [near = 0, far = 0] = await findFreePorts('127.0.0.1', 2);
  const told = { lies: 0 };
  const [liar] = await Promise.all([
    startLyingNode(cluster.dataDirectory('node4'), told),
    cluster.spawn('node1', undefined, ['--etcd', `${near}`]).ready,
    cluster.spawn('node2', undefined, ['--etcd', `${far}`]).ready,
    cluster.start('node3'),
  ]);
  await using gateway = await RealGateway.start(cluster, 'writer');
  await using other = await RealGateway.start(cluster, 'admin');
  const history = new EtcdHistoryChecker(() => performance.now());
  const endpoints = [
    new RealEtcdEndpoint('node1', `127.0.0.1:${near}`, history),
    new RealEtcdEndpoint('node2', `127.0.0.1:${far}`, history),
    new RealEtcdEndpoint('gateway', gateway.address, history),
    new RealEtcdEndpoint('other gateway', other.address, history),
  ] as const;
  try {
    const create_request = { ...toEtcdKeyRange(ALL_WORKLOAD_KEYS), start_revision: 2 };
    const truth = endpoints[0].stream('Watch.watch', { create_request }, async ({ events }) =>
      recordWriteOrder(history, events.map(toEtcdModelEvent)),
    );
    const random = new Random(Date.now());
    const answers = new EtcdResponseChecker(history);
    const deps = (): SimEtcdClientDeps => ({
      answers,
      sleep,
      random: random.fork(),
      servers: () => endpoints as unknown as readonly SimEtcdServer[],
    });
    const habits = { thinkMsMax: 10, hasLargeValues: false, insists: true };
    const programs = Array.from(
      { length: PROGRAMS },
      (_, at) => new EtcdWorkloadClient(`p${at}`, habits, deps()),
    );
    const watchers = Array.from(
      { length: WATCHERS },
      (_, at) => new EtcdWatchClient(`w${at}`, deps()),
    );
    const failing = Promise.race([truth.ended, ...watchers.map((watcher) => watcher.run())]);
    failing.catch(() => undefined);
    const running = Promise.all(programs.map((program) => program.run()));
    const pid = cluster.pid('node3') as number;
    const isOver = (): boolean =>
      programs.reduce((sum, { answered }) => sum + answered, 0) >= ANSWERS;
    const disturb = async (): Promise<void> => {
      while (!isOver()) {
        process.kill(pid, 'SIGSTOP');
        await sleep(random.below(100));
        process.kill(pid, 'SIGCONT');
        await sleep(random.below(300));
      }
      for (const program of programs) program.pause();
      await running;
    };
    await Promise.race([disturb(), running, failing]);
    await running;
    await vi.waitFor(() => {
      for (const { receivedRevision: heard } of watchers)
        expect(heard).toBe(history.model.revision);
    }, 30_000);
    history.finished();
    expect(told.lies).toBeGreaterThan(50);
  } finally {
    for (const endpoint of endpoints) endpoint.close();
    await liar.stop();
  }
});
