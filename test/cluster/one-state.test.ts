/**
 * W11, W19: runs the simulator's etcd clients against real nodes and gateways. One of four nodes lies to its readers,
 * and another one repeatedly falls behind.
 *
 * @module-tag long
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { Random } from '../../src/base/random.ts';
import { freePorts } from '../../src/network/free-ports.ts';
import { EtcdAnswers } from '../../src/tools/simulator/checkers/etcd-answers.ts';
import { EtcdHistory } from '../../src/tools/simulator/checkers/etcd-history.ts';
import type { ProgramDeps } from '../../src/tools/simulator/etcd/ask.ts';
import type { Endpoint } from '../../src/tools/simulator/etcd/endpoint.ts';
import { boundsOf, eventOf } from '../../src/tools/simulator/etcd/messages.ts';
import { ALL, Program } from '../../src/tools/simulator/etcd/program.ts';
import { Watcher } from '../../src/tools/simulator/etcd/watcher.ts';
import { startLiar } from './liar.ts';
import { RealCluster } from '../../scripts/cluster/real-cluster.ts';
import { learn, RealEndpoint } from './real-endpoint.ts';
import { RealGateway } from '../../scripts/cluster/real-gateway.ts';

const PROGRAMS = 8;
const WATCHERS = 4;
const ANSWERS = 300;

test('each answer shows one consistent state, although a node lies', async () => {
  await using cluster = await RealCluster.make(4, ['--service', 'etcd']);
  const [near = 0, far = 0] = await freePorts('127.0.0.1', 2);
  const told = { lies: 0 };
  const [liar] = await Promise.all([
    startLiar(cluster.dataDirectory('node4'), told),
    cluster.spawn('node1', undefined, ['--etcd', `${near}`]).ready,
    cluster.spawn('node2', undefined, ['--etcd', `${far}`]).ready,
    cluster.start('node3'),
  ]);
  await using gateway = await RealGateway.start(cluster, 'writer');
  await using other = await RealGateway.start(cluster, 'admin');
  const history = new EtcdHistory(() => performance.now());
  const endpoints = [
    new RealEndpoint('node1', `127.0.0.1:${near}`, history),
    new RealEndpoint('node2', `127.0.0.1:${far}`, history),
    new RealEndpoint('gateway', gateway.address, history),
    new RealEndpoint('other gateway', other.address, history),
  ] as const;
  try {
    const create_request = { ...boundsOf(ALL), start_revision: 2 };
    const truth = endpoints[0].stream('Watch.watch', { create_request }, async ({ events }) =>
      learn(history, events.map(eventOf)),
    );
    const random = new Random(Date.now());
    const answers = new EtcdAnswers(history);
    const deps = (): ProgramDeps => ({
      answers,
      sleep,
      random: random.fork(),
      servers: () => endpoints as unknown as readonly Endpoint[],
    });
    const habits = { thinkMsMax: 10, hasLargeValues: false, insists: true };
    const programs = Array.from(
      { length: PROGRAMS },
      (_, at) => new Program(`p${at}`, habits, deps()),
    );
    const watchers = Array.from({ length: WATCHERS }, (_, at) => new Watcher(`w${at}`, deps()));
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
      for (const { heard } of watchers) expect(heard).toBe(history.model.revision);
    }, 30_000);
    history.finished();
    expect(told.lies).toBeGreaterThan(50);
  } finally {
    for (const endpoint of endpoints) endpoint.close();
    await liar.stop();
  }
});
