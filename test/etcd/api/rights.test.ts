/**
 * P4, P5: tests the rights of etcd clients whose role covers only some keys, and of those with more rights than the
 * node's own client.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openOverTls } from './over-tls.ts';
import { EtcdApiFixture } from './api-fixture.ts';

const DENIED = { code: 7, details: 'etcdserver: permission denied' };
const WATCH_DENIED = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';
const UNAVAILABLE = 14;

const put = (key: string, more: object = {}): object => ({ request_put: { key, ...more } });
const get = (key: string): object => ({ request_range: { key } });
const remove = (key: string, range_end: string): object => ({
  request_delete_range: { key, range_end },
});
const nested = (...success: readonly object[]): object => ({ request_txn: { success } });

describe('over TLS', () => {
  const clients = [
    { name: 'acme', role: 'writer:a/,reader:b/' },
    { name: 'registry', role: 'reader,writer:a/' },
    { name: 'guest', role: 'reader:b/' },
    { name: 'all', role: 'writer' },
  ];
  const programs = new Map<string, EtcdApiFixture>();
  const programOf = (name: string): EtcdApiFixture => programs.get(name) as EtcdApiFixture;
  let opened: Awaited<ReturnType<typeof openOverTls>>;

  beforeAll(async () => {
    opened = await openOverTls(clients);
    for (const { name } of clients) programs.set(name, await opened.as(`client/${name}`));
    await programOf('all').put('b/1', '1');
    await programOf('all').call('LeaseGrant', { TTL: 60, ID: 5 });
    await programOf('all').call('Campaign', { name: 'b/election', value: 'me' });
  });
  afterAll(async () => {
    for (const { client } of programs.values()) client.close();
    await opened.stage[Symbol.asyncDispose]();
    await opened.certificates[Symbol.asyncDispose]();
  });

  test('P5: no command is ordered for a missing lease, which another client may be granted meanwhile', async () => {
    const { applied } = opened.stage.node;
    expect(await programOf('guest').call('LeaseRevoke', { ID: 404 })).toMatchObject({ code: 5 });
    expect(await programOf('guest').call('LeaseKeepAlive', { ID: 404 })).toMatchObject({
      ID: '404',
    });
    expect(opened.stage.node.applied).toBe(applied);
  });

  /** Requests of acme, registry and guest. */
  test.each<[string, string, object, string]>([
    ['its own key', 'Put', { key: 'a/1', value: '1' }, 'yes yes no'],
    ['a foreign key', 'Put', { key: 'b/1', value: '1' }, 'no no no'],
    ['a key with a foreign lease', 'Put', { key: 'a/1', lease: 5 }, 'no no no'],
    ['a foreign key to read', 'Range', { key: 'b/1' }, 'yes yes yes'],
    ['a range', 'Range', { key: 'b/', range_end: 'b0' }, 'yes yes yes'],
    ['one without an end', 'Range', { key: 'b/', range_end: '\0' }, 'no yes no'],
    ['a deletion', 'DeleteRange', { key: 'a/', range_end: 'a0' }, 'yes yes no'],
    ['one without an end', 'DeleteRange', { key: 'a/', range_end: '\0' }, 'no no no'],
    ['a transaction', 'Txn', { success: [put('a/1'), get('b/1')] }, 'yes yes no'],
    ['one that reads', 'Txn', { success: [get('b/1')] }, 'yes yes yes'],
    ['one that reads more', 'Txn', { success: [get('c')] }, 'no yes no'],
    ['one that compares', 'Txn', { compare: [{ key: 'c' }] }, 'no yes no'],
    ['a branch that does not run', 'Txn', { failure: [put('b/1')] }, 'no no no'],
    ['a nested one', 'Txn', { success: [nested(nested(remove('a/', 'b')))] }, 'no no no'],
    ['one with a foreign lease', 'Txn', { success: [put('a/1', { lease: 5 })] }, 'no no no'],
    ['compaction', 'Compact', { revision: 1 }, 'no no no'],
    ['a lease', 'LeaseGrant', { TTL: 60 }, 'yes yes no'],
    ['a foreign lease', 'LeaseRevoke', { ID: 5 }, 'no no no'],
    ['a look at it', 'LeaseTimeToLive', { ID: 5 }, 'no yes no'],
    ['all leases', 'LeaseLeases', {}, 'no yes no'],
    ['a foreign lock', 'Lock', { name: 'b/lock' }, 'no no no'],
    ['a foreign place', 'Unlock', { key: 'b/lock/1' }, 'no no no'],
    ['an election', 'Leader', { name: 'b/election' }, 'yes yes yes'],
    ['the members', 'MemberList', {}, 'yes yes yes'],
    ['alarms', 'Alarm', {}, 'yes yes yes'],
    ['the users', 'UserList', {}, 'yes yes yes'],
    ['the roles', 'RoleList', {}, 'yes yes yes'],
    ['any other call', 'AuthDisable', {}, 'no no no'],
  ])('P5: %s: %s', async (_, method, request, expected) => {
    const answers: string[] = [];
    for (const name of ['acme', 'registry', 'guest']) {
      const answer = (await programOf(name).call(method, request)) as Partial<typeof DENIED>;
      const { code, details = '' } = answer;
      answers.push(code === undefined ? 'yes' : details === DENIED.details ? 'no' : details);
    }
    expect(answers.join(' ')).toBe(expected);
  });

  test('P4: leases belong to the first prefix that the client may write', async () => {
    const acme = programOf('acme');
    await acme.call('LeaseGrant', { TTL: 60, ID: 7 });
    await acme.put('a/lease', '1', { lease: 7 });
    const asked = { ID: 7, keys: true };
    expect(await acme.call('LeaseTimeToLive', asked)).toMatchObject({ keys: ['a/lease'] });
    expect(await programOf('guest').call('LeaseTimeToLive', asked)).toEqual(DENIED);
    expect(await programOf('registry').call('LeaseRevoke', { ID: 7 })).toMatchObject({});
    expect(await acme.call('Range', { key: 'a/lease' })).not.toHaveProperty('count');
    const renewals = acme.stream('LeaseKeepAlive');
    renewals.send({ ID: 7 });
    expect(await renewals.next()).toMatchObject({ ID: '7' });
    renewals.send({ ID: 5 });
    expect(await renewals.next()).toEqual(DENIED);
  });

  test('P5: a client may lock names below its own prefix, and observe elections there', async () => {
    const acme = programOf('acme');
    const { key } = (await acme.call('Lock', { name: 'a/lock' })) as { readonly key: string };
    expect(key).toMatch(/^a\/lock\/[0-9a-f]+$/u);
    expect(await acme.call('Unlock', { key })).not.toMatchObject({ code: 7 });
    const observed = acme.stream('Observe');
    observed.send({ name: 'b/election' });
    expect(await observed.next()).toMatchObject({ kv: { value: 'me' } });
    observed.cancel();
    const other = acme.stream('Observe');
    other.send({ name: 'c' });
    expect(await other.next()).toEqual(DENIED);
  });

  test('P5: a watch gets the events of one prefix, others are refused alone, and it ends when its role changes', async () => {
    const acme = programOf('acme');
    const watch = acme.stream('Watch');
    watch.send({ create_request: { key: 'b/', range_end: '\0' } });
    const refused = { created: true, canceled: true, watch_id: '-1', cancel_reason: WATCH_DENIED };
    expect(await watch.next()).toMatchObject(refused);
    watch.send({ create_request: { range_end: '\0' } });
    expect(await watch.next()).toMatchObject(refused);
    watch.send({ create_request: { key: 'b/', range_end: 'b0' } });
    expect(await watch.next()).toMatchObject({ created: true });
    await programOf('all').put('c', '1');
    await programOf('all').put('b/2', '1');
    expect(await watch.next()).toMatchObject({ events: [{ kv: { key: 'b/2' } }] });
    clients[0] = { name: 'acme', role: 'writer:a/' };
    opened.stage.server.checkRoles();
    expect(await watch.next()).toMatchObject({ code: UNAVAILABLE });
    expect(await programOf('guest').call('Range', { key: 'b/2' })).toMatchObject({ count: '1' });
  });
});

test("P5: on a loopback address, etcd clients have the rights of the node's client", async () => {
  await using stage = await EtcdApiFixture.open();
  stage.node.role = 'writer:a/';
  expect(await stage.put('a/1', '1')).toMatchObject({ header: { revision: '2' } });
  expect(await stage.put('b/1', '1')).toEqual(DENIED);
  expect(await stage.call('LeaseGrant', { TTL: 60, ID: 1 })).toMatchObject({ ID: '1' });
  expect(await stage.put('a/1', '1', { lease: 1 })).toMatchObject({ header: { revision: '3' } });
  const watch = stage.stream('Watch');
  watch.send({ create_request: { key: 'a/1' } });
  expect(await watch.next()).toMatchObject({ created: true });
  stage.node.role = 'writer:b/';
  stage.server.checkRoles();
  expect(await watch.next()).toMatchObject({ code: UNAVAILABLE });
});

test("W1, W15: a reader's server denies writes as etcd does, and logs the remedy once", async () => {
  await using stage = await EtcdApiFixture.open();
  await stage.put('a', '1');
  stage.node.role = 'reader';
  await stage.call('Range', { key: 'a' });
  await stage.call('Txn', { success: [get('a')] });
  expect(stage.logged).toEqual([]);
  expect(await stage.call('LeaseGrant', { TTL: 60 })).toMatchObject(DENIED);
  expect(await stage.call('DeleteRange', { key: 'a' })).toMatchObject(DENIED);
  expect(await stage.call('Compact', { revision: 2 })).toMatchObject(DENIED);
  expect(stage.logged).toEqual([expect.stringContaining('tangaroa client role n2 reader,writer:')]);
});
