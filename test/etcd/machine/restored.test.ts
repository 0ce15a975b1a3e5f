/** W16: tests revisions after a restore. */
import { expect, test } from 'vitest';
import {
  EtcdMachineFixture,
  singleKey,
  put,
  range,
  textOf,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';

const DAY_MS = 86_400_000;

test('W16: revisions continue above all revisions of the lost cluster, and older ones are compacted', async () => {
  const etcd = await EtcdMachineFixture.open();
  for (const value of ['1', '2', '3']) await etcd.run(txn([put('a', value)]));
  await etcd.run({ type: 'delete-some', keys: singleKey('gone') });
  await etcd.run(txn([put('gone', 'x')]));
  await etcd.run({ type: 'delete-some', keys: singleKey('gone') });
  const backup = await etcd.ask({ type: 'state' });

  const restored = await etcd.restored(DAY_MS);
  const { revision, compacted, swept } = await restored.ask({ type: 'state' });
  // This is more than one write in each microsecond of that day.
  expect(revision).toBeGreaterThan(backup.revision + 1_000 * DAY_MS);
  expect(compacted).toBe(revision);
  const all = await restored.read(range('', null));
  expect(all.map(({ value, version }) => [textOf(value), version])).toEqual([['3', 3]]);
  const from = { revision: backup.revision + 1, place: 0 };
  expect(await restored.askRaw({ type: 'history', from })).toBe(`compacted ${revision}`);

  expect(await restored.run(txn([put('b', '1')]))).toMatchObject({ revision: revision + 1 });
  const before = await restored.size();
  await restored.run({ type: 'sweep', from: swept });
  expect(await restored.size()).toBeLessThan(before);
  expect(await restored.read(range('', null), revision)).toEqual(all);
});

test('W16: this also holds for a cluster that had written nothing yet', async () => {
  const etcd = await EtcdMachineFixture.open();
  await etcd.run({ type: 'grant', lease: 7n, ttl: 60 });
  const restored = await etcd.restored(0);
  const { revision, compacted } = await restored.ask({ type: 'state' });
  expect([revision > 1_000_000, compacted]).toEqual([true, revision]);
  expect(await restored.run(txn([put('a', '1', 7n)]))).toMatchObject({ revision: revision + 1 });
});
