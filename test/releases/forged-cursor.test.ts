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
import * as thisLibrary from '../../src/library/index.ts';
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

type Library = Release['library'];

async function open(library: Library, cluster: RealCluster, name: string) {
  const files = await library.readCluster(cluster.directory, name);
  return library.openClient({ ...files, timeoutMs: PATIENT_MS });
}

async function write(library: Library, cluster: RealCluster, key: string, value: string) {
  await using admin = await open(library, cluster, 'admin');
  await admin.propose(encodeEtcdCommand(txn([put(key, value)])));
}

/** A read that asks for a receipt goes through the log. */
async function orderForgedQuery(library: Library, cluster: RealCluster): Promise<string> {
  await using guest = await open(library, cluster, 'guest');
  return Buffer.from((await guest.read(FORGED, { receipt: true })).result).toString();
}

async function countStates(cluster: RealCluster): Promise<number> {
  return new Set(await cluster.convergedDigests()).size;
}

test('K7: a node that replays the old log differs, until the next snapshot repairs it', async () => {
  await using cluster = await RealCluster.make(4, FLAGS, earlier.program);
  await Promise.all(
    cluster.nodes.map((id) => cluster.spawn(id, undefined, [], earlier.program).ready),
  );
  await write(earlier.library, cluster, 'bank/password', 'secret');
  await write(earlier.library, cluster, 'public/news', 'hello');
  expect(await orderForgedQuery(earlier.library, cluster)).toContain('secret');
  await expect
    .poll(async () => {
      await using reader = await open(earlier.library, cluster, 'reader');
      const statuses = await Promise.all(cluster.nodes.map((id) => reader.status(id)));
      return new Set(statuses.map(({ report }) => report.stateDigest)).size;
    })
    .toBe(1);

  await cluster.end('SIGTERM');
  rmSync(path.join(cluster.dataDirectory('node4'), 'state'), { recursive: true });
  await cluster.start();
  await write(thisLibrary, cluster, 'after', 'the upgrade');
  expect(await countStates(cluster)).toBe(2);
  expect(await cluster.run(['backup', 'backup', '--key', 'admin'])).toMatchObject({ code: 0 });
  await write(thisLibrary, cluster, 'after', 'the backup');
  await expect.poll(() => countStates(cluster)).toBe(1);
  expect(cluster.log('node4')).toContain('"code":"diverged"');
  expect(await orderForgedQuery(thisLibrary, cluster)).not.toContain('secret');
  expect(await countStates(cluster)).toBe(1);
  expect(cluster.accusations()).toEqual([]);
});
