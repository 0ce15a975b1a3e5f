/** W22: a number that a program chooses is no key of a `Map` or `Set`, because V8 hashes it without a seed. */
import { expect, test } from 'vitest';
import { LeaseExpirer } from '../../../src/etcd/api/lease/expirer.ts';
import { loadRpcMethods } from '../../../src/etcd/api/messages/schema.ts';
import { keysAndLeasesOfCall } from '../../../src/etcd/api/net/call-resources.ts';
import { REAL_SERVER_CLOCK } from '../../../src/etcd/api/state/clock.ts';
import { CommandProposer } from '../../../src/etcd/api/state/proposer.ts';
import { EtcdServicesFixture } from './services-fixture.ts';

const CHOSEN = 1_234_567;

/** The keys that any `Map` or `Set` gets during `work`, as text. Objects are left out. */
async function keysDuring(work: () => Promise<void>): Promise<string[]> {
  const keys: string[] = [];
  const methods = [
    [Map.prototype, 'set'],
    [Set.prototype, 'add'],
  ] as const;
  // `vi.spyOn` uses these methods itself.
  const restores = methods.map(([prototype, name]) => {
    const original = Reflect.get(prototype, name) as (key: unknown, value: unknown) => unknown;
    Reflect.set(prototype, name, function (this: unknown, key: unknown, value: unknown) {
      if (['string', 'number', 'bigint'].includes(typeof key)) keys.push(String(key));
      return original.call(this, key, value);
    });
    return () => Reflect.set(prototype, name, original);
  });
  await work().finally(() => restores.forEach((restore) => restore()));
  return keys;
}

test('W22: ids of leases, names of locks and keys of transactions', async () => {
  using server = await EtcdServicesFixture.open();
  const state = server.node.openState();
  const expirer = new LeaseExpirer({
    state,
    cluster: new CommandProposer(server.node.client, state),
    time: REAL_SERVER_CLOCK,
    log: () => undefined,
    own: 'n1',
    ownRole: () => 'writer',
  });
  const key = Buffer.from(String(CHOSEN));
  const success = [
    { request_put: { key, lease: CHOSEN } },
    { request_delete_range: { key, range_end: Buffer.of(0) } },
  ];
  const { request } = loadRpcMethods().find(({ call }) => call === 'txn')!;
  const keys = await keysDuring(async () => {
    await server.grantAll([CHOSEN]);
    await expirer.poll();
    await server.call('txn', { success });
    await server.call('lock', { name: key, lease: CHOSEN });
    keysAndLeasesOfCall('etcdserverpb.KV.Txn', request.fromObject({ success }));
  });
  expect(keys).toContain(`#${CHOSEN}`);
  expect(keys).not.toContain(String(CHOSEN));
});
