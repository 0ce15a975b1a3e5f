/**
 * P2, K7: 0.9.0 answers a forged cursor with a forbidden key. If the query is ordered in the log, its result enters the
 * client's session, so the states of the releases differ. They must be equal again after the upgrade.
 *
 * @module-tag long
 */
import { rmSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { put, singleKey, txn } from '../../scripts/lib/fixtures/etcd-machine.ts';
import { encodeEtcdCommand } from '../../src/etcd/machine/command.ts';
import { encodeEtcdQuery } from '../../src/etcd/machine/query.ts';
import { buildRelease, type Release } from './build-release.ts';

const FLAGS = [
  '--service=etcd',
  '--client=admin:admin',
  '--client=reader:reader',
  '--client=guest:reader:public/',
];
const PATIENT_MS = 120_000;
const FORGED = encodeEtcdQuery({
  type: 'range',
  keys: singleKey('public/news'),
  at: { revision: 3, place: 0 },
  limit: 1,
  withValues: true,
  isCounting: false,
  resume: { revision: 2, place: 0 },
});
let earlier: Release & Disposable;

beforeAll(async () => {
  earlier = await buildRelease('0.9.0');
}, 600_000);
afterAll(() => earlier[Symbol.dispose]());

async function write(cluster: RealCluster, key: string, value: string): Promise<void> {
  await using admin = await cluster.client('admin', PATIENT_MS);
  await admin.propose(encodeEtcdCommand(txn([put(key, value)])));
}

/** A read that asks for a receipt goes through the log. */
async function orderForgedQuery(cluster: RealCluster, timeoutMs = PATIENT_MS): Promise<string> {
  await using guest = await cluster.client('guest', timeoutMs);
  return Buffer.from((await guest.read(FORGED, { receipt: true })).result).toString();
}

async function startMixed(cluster: RealCluster, old: readonly string[]): Promise<void> {
  await Promise.all(
    cluster.nodes.map(
      (id) =>
        cluster.spawn(id, undefined, [], old.includes(id) ? earlier.program : undefined).ready,
    ),
  );
  await write(cluster, 'bank/password', 'secret');
  await write(cluster, 'public/news', 'hello');
}

/** Restarts nodes with this build. Those in `replaying` lose their states, and execute their logs again. */
async function upgrade(
  cluster: RealCluster,
  ids: readonly string[],
  replaying: readonly string[],
): Promise<void> {
  await cluster.end('SIGTERM', ...ids);
  for (const id of replaying)
    rmSync(path.join(cluster.dataDirectory(id), 'state'), { recursive: true });
  await cluster.start(...ids);
  await write(cluster, 'after', 'the upgrade');
}

async function countStates(cluster: RealCluster): Promise<number> {
  return new Set(await cluster.convergedDigests()).size;
}

async function expectWhole(cluster: RealCluster): Promise<void> {
  expect(await orderForgedQuery(cluster)).not.toContain('secret');
  expect(await countStates(cluster)).toBe(1);
  expect(cluster.accusations()).toEqual([]);
}

test('K7: a node that replays the old log differs, until the next snapshot repairs it', async () => {
  await using cluster = await RealCluster.make(4, FLAGS, earlier.program);
  await startMixed(cluster, cluster.nodes);
  expect(await orderForgedQuery(cluster)).toContain('secret');
  expect(await countStates(cluster)).toBe(1);
  await upgrade(cluster, cluster.nodes, ['node4']);
  expect(await countStates(cluster)).toBe(2);
  expect(await cluster.run(['backup', 'backup', '--key', 'admin'])).toMatchObject({ code: 0 });
  await write(cluster, 'after', 'the backup');
  await expect.poll(() => countStates(cluster)).toBe(1);
  expect(cluster.log('node4')).toContain('"code":"diverged"');
  await expectWhole(cluster);
});

test('W7: two nodes of each release keep committing, and agree once the old ones have rebuilt their states', async () => {
  await using cluster = await RealCluster.make(4, FLAGS, earlier.program);
  const old = ['node3', 'node4'];
  await startMixed(cluster, old);
  // No result has a quorum, so the query gets no receipt.
  await expect(orderForgedQuery(cluster, 10_000)).rejects.toThrow('2 of 4 voters have signed');
  await write(cluster, 'after', 'the query');
  expect(await countStates(cluster)).toBe(2);
  for (const id of old) await upgrade(cluster, [id], [id]);
  await expectWhole(cluster);
});
