/** Q1, Q2: tests limits for prefixes of keys. The history counts until it is compacted. */
import { expect, test } from 'vitest';
import { Random } from '../../../src/base/random.ts';
import type { EtcdCommand } from '../../../src/etcd/machine/command.ts';
import {
  EtcdMachineFixture,
  singleKey,
  put,
  range,
  textOf,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';

const RECORD = 64;
const LIMITS = [
  { prefix: '', bytes: 100_000 },
  { prefix: 'a/', bytes: 3 * (RECORD + 4) },
];

test('Q2: overwriting needs space, compaction frees some, and commands that free space always pass', async () => {
  const etcd = await EtcdMachineFixture.open();
  etcd.limits = LIMITS;
  const used = (): number | undefined => etcd.usedSpace.find(({ prefix }) => prefix === 'a/')?.used;
  await etcd.run({ type: 'grant', lease: 7n, ttl: 5, prefix: 'a/' });
  await etcd.run(txn([put('a/1', '1')]));
  await etcd.run(txn([put('a/1', '2', 7n)]));
  expect(used()).toBe(3 * RECORD + 8);
  expect(await etcd.run(txn([put('b/1', '1'), put('a/1', '345')]))).toBe('no-space');
  expect(await etcd.read(range('', null))).toMatchObject([{ version: 2 }]);
  expect(await etcd.run(txn([put('b/1', '1')]))).toMatchObject({ revision: 4 });
  expect(await etcd.run({ type: 'grant', lease: 8n, ttl: 5, prefix: 'a/' })).toBe('no-space');
  expect(await etcd.run({ type: 'renew', lease: 7n })).toMatchObject({ steps: [5] });
  expect(await etcd.run({ type: 'delete-some', keys: singleKey('a/1') })).toMatchObject({
    steps: [1],
  });
  expect(await etcd.run({ type: 'end', lease: 7n, renewed: null })).toMatchObject({
    steps: [0, 0],
  });
  expect(used()).toBe(2 * (RECORD + 4));
  await etcd.run({ type: 'compact', revision: 5 });
  await etcd.run({ type: 'sweep', from: 0 });
  expect(used()).toBe(0);
  expect(await etcd.run(txn([put('a/1', '345')]))).toMatchObject({ revision: 6 });
});

test('Q2: the largest deletion, end of a lease and sweep pass even if all limits are reached', async () => {
  const etcd = await EtcdMachineFixture.open();
  await etcd.run({ type: 'grant', lease: 7n, ttl: 5 });
  const keys = Array.from({ length: 2_048 }, (_, at) => `a/${10_000 + at}`);
  for (let from = 0; from < keys.length; from += 128)
    await etcd.run(txn(keys.slice(from, from + 128).map((key) => put(key, '1', 7n))));
  etcd.limits = [{ prefix: '', bytes: 1 }];
  for (let entry = 0; entry < 20; entry++) await etcd.run({ type: 'renew', lease: 7n });
  expect(await etcd.run(txn([put('b', '1')]))).toBe('no-space');
  const all = range('a/', null);
  expect(await etcd.run({ type: 'delete-some', keys: all })).toMatchObject({ steps: [1_024] });
  const end = { type: 'end', lease: 7n, renewed: null } as const;
  expect(await etcd.run(end)).toMatchObject({ steps: [1_024, 0] });
  await etcd.run({ type: 'compact', revision: 19 });
  for (let from = 0; from < 19;) {
    expect(await etcd.run({ type: 'sweep', from })).toMatchObject({ revision: 19 });
    ({ swept: from } = await etcd.ask({ type: 'state' }));
  }
  expect(etcd.usedSpace).toMatchObject([{ used: 0 }]);
});

test('Q3: the sums contain writes with a value, and leases', async () => {
  const random = new Random(7);
  const etcd = await EtcdMachineFixture.open();
  const key = (): string => random.pick(['a/1', 'a/2', 'a/3', 'b']);
  for (let entry = 0; entry < 300; entry++) {
    etcd.limits = random.chance(1, 9) ? LIMITS.slice(0, 1) : LIMITS;
    const { swept, revision } = await etcd.ask({ type: 'state' });
    const command = random.pick<EtcdCommand>([
      txn([put(key(), 'v'.repeat(random.below(9)), random.pick([0n, 1n, 2n]))]),
      { type: 'delete-some', keys: singleKey(key()) },
      { type: 'grant', lease: random.pick([1n, 2n]), ttl: 9, prefix: 'a/' },
      { type: 'end', lease: random.pick([1n, 2n]), renewed: null },
      { type: 'compact', revision: random.below(revision) },
      { type: 'sweep', from: swept },
    ]);
    await etcd.run(command);
    const { leases } = await etcd.ask({ type: 'leases', from: 0n });
    const writes = (await etcd.writes()).filter(({ value }) => value !== null);
    for (const { prefix, used, isCounted } of etcd.usedSpace) {
      const own = writes.filter((write) => textOf(write.key)?.startsWith(prefix));
      const sum = own.reduce(
        (all, write) => all + write.key.length + (write.value?.length ?? 0),
        0,
      );
      if (isCounted) expect(used).toBe(sum + RECORD * (own.length + leases.length));
    }
  }
});
