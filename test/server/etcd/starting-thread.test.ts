/**
 * What happens to a node while the thread of its etcd API starts.
 *
 * @module-tag long
 */
import { copyFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RealCluster } from '../../../scripts/lib/cluster/real-cluster.ts';
import { ReplicaHost } from '../../../src/replica/host.ts';
import { startNode, type RunningNode } from '../../../src/server/node.ts';

const makeCluster = (): Promise<RealCluster> => RealCluster.make(1, ['--service=etcd']);

function start(cluster: RealCluster, codes: string[] = []): Promise<RunningNode> {
  const options = { store: cluster.dataDirectory('node1'), etcd: '0' };
  return startNode(options, { log: (_, code) => void codes.push(code) });
}

/** Runs `action` before the node learns that its next thread listens. The result says whether that thread runs. */
function beforeThreadListens(action: () => Promise<unknown>): () => boolean {
  let isRunning = false;
  process.once('worker', (thread: Worker) => {
    isRunning = true;
    thread.once('exit', () => (isRunning = false));
    onTestFinished(async () => void (await thread.terminate()));
    const emit = thread.emit.bind(thread);
    vi.spyOn(thread, 'emit').mockImplementation((event, detail?: { type?: string }) => {
      if (detail?.type !== 'listening') return emit(event, detail);
      void action().then(() => emit(event, detail));
      return true;
    });
  });
  return () => isRunning;
}

test('W20: a node that halts meanwhile ends the thread, which shares its database', async () => {
  await using cluster = await makeCluster();
  const { mock } = vi.spyOn(ReplicaHost.prototype, 'start');
  const isRunning = beforeThreadListens(async () => {
    await (mock.contexts[0] as ReplicaHost).stop();
    await sleep(100);
  });
  const node = await start(cluster);
  await node.stopped;
  expect(isRunning()).toBe(false);
});

test('W20: a node closes its database only after a failed thread has exited', async () => {
  await using cluster = await makeCluster();
  await cluster.run(['join', 'new', '--client=node1']);
  const key = path.join(cluster.dataDirectory('node1'), 'clients/node1.key');
  copyFileSync(path.join(cluster.cwd, 'new/clients/node1.key'), key);
  const isRunning = beforeThreadListens(async () => undefined);
  const stop = ReplicaHost.prototype.stop;
  const wasRunning: boolean[] = [];
  vi.spyOn(ReplicaHost.prototype, 'stop').mockImplementation(function (this: ReplicaHost) {
    wasRunning.push(isRunning());
    return stop.call(this);
  });
  await expect(start(cluster)).rejects.toThrow('is not the key that the cluster lists');
  expect(wasRunning).toEqual([false]);
});

test('W1: the log names a client key that was replaced meanwhile', async () => {
  await using cluster = await makeCluster();
  const { out } = await cluster.run(['join', 'new', '--client=node1']);
  writeFileSync(path.join(cluster.cwd, 'node1.json'), out);
  beforeThreadListens(() => cluster.run(['client', 'replace', 'node1', 'node1.json']));
  const codes: string[] = [];
  await using node = await start(cluster, codes);
  expect(node.status().lacksEtcdClient).toBe(true);
  expect(codes.filter((code) => code === 'etcd-key-unlisted')).toHaveLength(1);
});
