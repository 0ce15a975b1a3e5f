/** D9: a record whose damage LevelDB's own checksums no longer show, as after a compaction, is never served. */
import path from 'node:path';
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { fromUtf8 } from '../../src/base/bytes.ts';
import type { Machine } from '../../src/machine/api.ts';
import { ITEM_KEY_PREFIX } from '../../src/machine/layout.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { stampStateWithRelease } from '../../src/storage/outdated-state.ts';
import { BackupFixture } from '../backup/backup-fixture.ts';
import { classicLevel } from '../storage/fixtures.ts';

const VALUE = 'the right value';

/** Flips a bit in each record of a stopped node that has the value. */
async function damage(node: string): Promise<void> {
  const directory = path.join(node, 'state');
  {
    await using state = classicLevel(directory);
    const items = { gte: Uint8Array.of(ITEM_KEY_PREFIX), lt: Uint8Array.of(ITEM_KEY_PREFIX + 1) };
    for (const [key, value] of await state.iterator(items).all()) {
      const at = Buffer.from(value).indexOf(VALUE);
      if (at >= 0) await state.put(key, Buffer.from(value).fill('u', at, at + 1));
    }
    await state.compactRange(items.gte, items.lt);
  }
  await stampStateWithRelease(directory);
}

test('D9: node.read fails, the node stops, and its next start rebuilds the state', async () => {
  const machine: Machine = {
    name: 'm',
    apply: (command, { state }) => state.put('k', command),
    query: (_, state) => state.get('k') ?? '',
  };
  await using stage = await BackupFixture.make(1);
  const start = async () => (await stage.start('old', ['node1'], { machine }))[0]!;
  const first = await start();
  await (await stage.client('old')).propose(VALUE);
  await first.read('');
  await first.stop();
  await damage(stage.path('old/node1'));
  const damaged = await start();
  await expect(damaged.read('')).rejects.toThrow('differs from its checksum');
  await expect(damaged.stopped).rejects.toMatchObject({ code: 'data-damaged' });
  expect(fromUtf8((await (await start()).read('')).result)).toBe(VALUE);
});

test('D9: so does a list at the etcd port', { tags: 'long' }, async () => {
  await using cluster = await RealCluster.make(1, ['--service', 'etcd']);
  const [port] = await findFreePorts('127.0.0.1', 1);
  const start = () => cluster.spawn('node1', undefined, ['--etcd', `${port}`]).ready;
  const call = (name: string, body: object): Promise<string> =>
    fetch(`http://127.0.0.1:${port}/v3/kv/${name}`, { method: 'POST', body: JSON.stringify(body) })
      .then((response) => response.text())
      .catch(String);
  const list = () => call('range', { key: btoa('k'), range_end: btoa('l') });
  await start();
  expect(await cluster.run(['client', 'role', 'node1', 'writer:k', '--key=admin'])).toMatchObject({
    code: 0,
  });
  await expect
    .poll(() => call('put', { key: btoa('k'), value: btoa(VALUE) }))
    .toContain('revision');
  expect(await list()).toContain(btoa(VALUE));
  await cluster.end('SIGTERM');
  await damage(cluster.dataDirectory('node1'));
  await start();
  expect(await list()).not.toContain('kvs');
  expect(await cluster.exited('node1')).toMatchObject({ code: 8 });
  await start();
  await expect.poll(list).toContain(btoa(VALUE));
});
