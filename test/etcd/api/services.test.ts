import { expect, test, vi } from 'vitest';
import { clientError } from '../../../src/client/error-messages.ts';
import { EtcdApiFixture } from './api-fixture.ts';

interface Locked {
  readonly key: string;
}

async function withLeases(stage: EtcdApiFixture, ...ids: readonly number[]): Promise<void> {
  for (const ID of ids) await stage.call('LeaseGrant', { TTL: 60, ID });
}

test('a lock has one holder, and is passed on in the order of requests', async () => {
  await using stage = await EtcdApiFixture.open();
  await withLeases(stage, 1, 2, 3);
  const order: number[] = [];
  const lock = async (lease: number): Promise<string> => {
    const { key } = (await stage.call('Lock', { name: 'l', lease })) as Locked;
    order.push(lease);
    return key;
  };
  expect(await lock(1)).toBe('l/1');
  const second = lock(2);
  await expect.poll(() => stage.call('Range', { key: 'l/2' })).toHaveProperty('kvs');
  const third = lock(3);
  await stage.call('Unlock', { key: 'l/1' });
  expect(await second).toBe('l/2');
  await stage.call('LeaseRevoke', { ID: 2 });
  expect(await third).toBe('l/3');
  expect(order).toEqual([1, 2, 3]);
});

test('an election: the leader proclaims, others see it, and the next one follows', async () => {
  await using stage = await EtcdApiFixture.open();
  await withLeases(stage, 1, 2);
  const name = 'e';
  expect(await stage.call('Leader', { name })).toMatchObject({ details: 'election: no leader' });
  const first = await stage.call('Campaign', { name, lease: 1, value: 'one' });
  expect(first).toMatchObject({ leader: { name, key: 'e/1', lease: '1' } });
  const { leader } = first as { readonly leader: object };
  const second = stage.call('Campaign', { name, lease: 2, value: 'two' });
  await stage.call('Proclaim', { leader, value: 'still one' });
  expect(await stage.call('Leader', { name })).toMatchObject({ kv: { value: 'still one' } });
  await stage.call('Resign', { leader });
  expect(await second).toMatchObject({ leader: { key: 'e/2' } });
  expect(await stage.call('Proclaim', { leader, value: 'x' })).toMatchObject({
    details: 'election: not leader',
  });
});

test('a key in a queue has the name that client libraries expect, and its last value', async () => {
  await using stage = await EtcdApiFixture.open();
  await withLeases(stage, -31);
  const leader = { key: 'e/-1f', lease: '-31' };
  for (const value of ['one', '', ''])
    expect(await stage.call('Campaign', { name: 'e', lease: -31, value })).toMatchObject({
      leader,
    });
  const { kv } = (await stage.call('Leader', { name: 'e' })) as { readonly kv: object };
  // W25: each call writes the key.
  expect(kv).toMatchObject({ version: '3' });
  expect(kv).not.toHaveProperty('value');
});

test('the list of members begins with the local node, and has URLs that the client can dial', async () => {
  await using stage = await EtcdApiFixture.open();
  const clientURLs = [`http://${stage.server.address}`];
  expect(await stage.call('MemberList')).toMatchObject({
    members: [
      { name: 'n2', clientURLs },
      { name: 'n1', clientURLs: ['http://127.0.0.1:1'] },
      { name: 'n3' },
    ],
  });
  expect(await stage.call('Status')).toMatchObject({ version: '3.6.1', dbSize: '20480' });
});

test('calls for features that Tangaroa offers in another way are unimplemented', async () => {
  await using stage = await EtcdApiFixture.open();
  const UNIMPLEMENTED = 12;
  for (const name of ['MemberAdd', 'HashKV', 'UserAdd'])
    expect(await stage.call(name)).toMatchObject({ code: UNIMPLEMENTED });
  expect(await stage.call('Alarm', { action: 'ACTIVATE' })).toMatchObject({ code: UNIMPLEMENTED });
  expect(await stage.call('Alarm')).toMatchObject({ header: { revision: '1' } });
  const snapshot = stage.stream('Snapshot');
  snapshot.send({});
  snapshot.end();
  expect(await snapshot.next()).toMatchObject({ code: UNIMPLEMENTED });
  // Clients with a password continue without it.
  expect(await stage.call('Authenticate')).toMatchObject({
    details: 'etcdserver: authentication is not enabled',
  });
});

test('W15: the calls for users and roles answer like an etcd that has none', async () => {
  await using stage = await EtcdApiFixture.open();
  for (const name of ['UserList', 'RoleList'])
    expect(await stage.call(name)).toEqual({ header: { revision: '1' } });
  const FAILED_PRECONDITION = 9;
  const calls = {
    user: ['UserGet', 'UserDelete', 'UserChangePassword', 'UserGrantRole', 'UserRevokeRole'],
    role: ['RoleGet', 'RoleDelete', 'RoleGrantPermission', 'RoleRevokePermission'],
  };
  for (const [kind, names] of Object.entries(calls))
    for (const name of names)
      expect(await stage.call(name), name).toEqual({
        code: FAILED_PRECONDITION,
        details: `etcdserver: ${kind} name not found`,
      });
});

test('W15: without a quorum, the calls of `etcdctl endpoint health` fail, even if the role denies its read', async () => {
  const read = (): Promise<never> => Promise.reject(clientError('no-quorum', 'no quorum'));
  await using stage = await EtcdApiFixture.open(null, () => ({ read }));
  stage.node.role = 'writer:acme/';
  const [DENIED, UNAVAILABLE] = [{ code: 7 }, { code: 14 }];
  expect(await stage.call('Range', { key: 'health' })).toMatchObject(UNAVAILABLE);
  expect(await stage.call('Alarm')).toMatchObject(UNAVAILABLE);
  expect(await stage.call('Range', { key: 'health', serializable: true })).toMatchObject(DENIED);
});

test('the health service reports the present state and its changes', async () => {
  await using stage = await EtcdApiFixture.open();
  const serving = { status: 'SERVING' };
  expect(await stage.call('Health.Check')).toEqual(serving);
  expect(await stage.call('Health.Check', { service: 'other' })).toMatchObject({ code: 5 });
  const stream = stage.stream('Health.Watch');
  stream.send({});
  stream.end();
  expect(await stream.next()).toEqual(serving);
  await stage.server.close();
  expect(await stream.next()).toMatchObject({ code: 14 });
});

test('Q2: a full cluster has an alarm until space is freed, and no way to disarm it', async () => {
  await using stage = await EtcdApiFixture.open();
  stage.node.limits = [{ prefix: '', bytes: 1_000 }];
  const listed = (): Promise<unknown> => stage.call('Alarm');
  const none = { header: { revision: '1' } };
  expect(await listed()).toEqual(none);
  expect(await stage.put('a', 'x'.repeat(900))).toMatchObject({ header: { revision: '2' } });
  const full = { code: 8, details: 'etcdserver: mvcc: database space exceeded' };
  expect(await stage.put('a', 'x'.repeat(900))).toEqual(full);
  expect(await listed()).toMatchObject({ alarms: [{ alarm: 'NOSPACE' }] });
  const health = `http://${stage.server.address}/health`;
  expect(await (await fetch(health)).json()).toEqual({ health: 'false', reason: 'ALARM NOSPACE' });
  expect((await fetch(`${health}?exclude=NOSPACE`)).status).toBe(200);
  expect(await stage.call('Alarm', { action: 'DEACTIVATE' })).not.toHaveProperty('alarms');
  expect(await listed()).toMatchObject({ alarms: [{ alarm: 'NOSPACE' }] });
  const { header, ...status } = (await stage.call('Status')) as Record<string, unknown>;
  expect(header).toBeDefined();
  expect(status).toMatchObject({
    dbSizeQuota: '1000',
    errors: [expect.stringMatching(/^memberID:\d+ alarm:NOSPACE $/u)],
  });
  const metrics = await (await fetch(`http://${stage.server.address}/metrics`)).text();
  expect(metrics).toContain('\netcd_server_quota_backend_bytes 1000\n');
  expect(await stage.call('DeleteRange', { key: 'a' })).toMatchObject({ deleted: '1' });
  await stage.put('b', '');
  await stage.call('Compact', { revision: 3, physical: true });
  expect(await listed()).toEqual({ header: { revision: '3' } });
  expect(await stage.put('a', 'x'.repeat(900))).toMatchObject({ header: { revision: '4' } });
});

test("status, health and metrics report the node's problems: no leader, a different state, a lag", async () => {
  await using stage = await EtcdApiFixture.open();
  const page = async (path: string): Promise<string> =>
    (await fetch(`http://${stage.server.address}${path}`)).text();
  expect(await stage.call('Status')).not.toHaveProperty('errors');
  expect(await page('/metrics')).not.toContain('quota');
  stage.node.said = { leader: null, committed: 9, isWrong: true };
  const status = (await stage.call('Status')) as Record<string, unknown>;
  expect(status).toMatchObject({
    raftIndex: '9',
    errors: ['etcdserver: no leader', expect.stringContaining('alarm:CORRUPT')],
  });
  expect(status).not.toHaveProperty('leader');
  expect(await page('/metrics')).toContain('\netcd_server_has_leader 0\n');
  expect(await page('/health')).toContain('ALARM CORRUPT');
  expect(await page('/readyz')).toContain('[-]data_corruption failed');
  expect(await stage.call('Alarm')).toMatchObject({ alarms: [{ alarm: 'CORRUPT' }] });
});

test('the health changes if the node does not answer', async () => {
  await using stage = await EtcdApiFixture.open();
  const stream = stage.stream('Health.Watch');
  stream.send({});
  expect(await stream.next()).toEqual({ status: 'SERVING' });
  vi.spyOn(stage.node, 'ask').mockRejectedValue(clientError('unreachable', 'it gets its state'));
  expect(await stream.next()).toEqual({ status: 'NOT_SERVING' });
  expect(await stage.call('Health.Check')).toEqual({ status: 'NOT_SERVING' });
});
