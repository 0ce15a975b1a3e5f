import { Readable } from 'node:stream';
import { expect, test, vi } from 'vitest';
import type { EtcdCommandResult } from '../../../src/etcd/machine/command.ts';
import { ResponseHeaderBuilder } from '../../../src/etcd/api/headers.ts';
import { LeaseService } from '../../../src/etcd/api/lease/calls.ts';
import { LeaseExpirer } from '../../../src/etcd/api/lease/expirer.ts';
import { toProtoInt64 } from '../../../src/etcd/api/messages/numbers.ts';
import { CommandProposer } from '../../../src/etcd/api/state/proposer.ts';
import { REAL_SERVER_CLOCK } from '../../../src/etcd/api/state/clock.ts';
import { put, txn } from '../../../scripts/lib/fixtures/etcd-machine.ts';
import { MemoryNode } from '../../../scripts/lib/fixtures/etcd-memory-node.ts';
import { EtcdApiFixture } from './api-fixture.ts';

const NOT_FOUND = 5;

test('a lease keeps its keys until it is revoked', async () => {
  await using stage = await EtcdApiFixture.open();
  expect(await stage.call('LeaseGrant', { TTL: 60, ID: 7 })).toMatchObject({ ID: '7', TTL: '60' });
  await stage.put('a', '1', { lease: 7 });
  await stage.put('b', '1', { lease: 7 });
  await stage.put('b', '2');
  expect(await stage.call('LeaseTimeToLive', { ID: 7, keys: true })).toMatchObject({
    grantedTTL: '60',
    keys: ['a'],
  });
  expect(await stage.call('LeaseLeases')).toMatchObject({ leases: [{ ID: '7' }] });
  expect(await stage.call('LeaseRevoke', { ID: 7 })).toEqual({ header: { revision: '5' } });
  expect(await stage.call('Range', { key: 'a', range_end: 'z' })).toMatchObject({
    kvs: [{ key: 'b' }],
  });
  expect(await stage.call('LeaseTimeToLive', { ID: 7 })).toMatchObject({ ID: '7', TTL: '-1' });
  const unknown = { code: NOT_FOUND, details: 'etcdserver: requested lease not found' };
  expect(await stage.call('LeaseRevoke', { ID: 7 })).toEqual(unknown);
  expect(await stage.put('a', '1', { lease: 7 })).toEqual(unknown);
});

test('TTLs are limited, and the server chooses an id for a lease without one', async () => {
  await using stage = await EtcdApiFixture.open();
  const given = (await stage.call('LeaseGrant', { TTL: 1 })) as { readonly ID: string };
  expect(given).toMatchObject({ TTL: '2' });
  expect(BigInt(given.ID)).toBeGreaterThan(0n);
  expect(await stage.call('LeaseGrant', { TTL: 9_000_000_001 })).toMatchObject({
    details: 'etcdserver: too large lease TTL',
  });
  expect(await stage.call('LeaseGrant', { TTL: 5, ID: given.ID })).toMatchObject({
    details: 'etcdserver: lease already exists',
  });
});

test('renewals of many leases are answered in order, unknown leases with 0', async () => {
  await using stage = await EtcdApiFixture.open();
  const ids = Array.from({ length: 70 }, (_, at) => at + 1);
  await Promise.all(ids.slice(1).map((ID) => stage.call('LeaseGrant', { TTL: 60, ID })));
  const stream = stage.stream('LeaseKeepAlive');
  for (const ID of ids) stream.send({ ID });
  expect(await stream.next()).toEqual({ header: { revision: '1' }, ID: '1' });
  for (const ID of ids.slice(1))
    expect(await stream.next()).toMatchObject({ ID: String(ID), TTL: '60' });
});

/** A countdown that polls the leases only when the test says so. A second passes after each poll. */
async function counting(own = 'n1', role = 'writer', isStarting = false) {
  const node = await MemoryNode.open();
  const state = node.openState();
  const cluster = new CommandProposer(node.client, state);
  let nowMs = 0;
  const countdown = new LeaseExpirer({
    state,
    cluster,
    own,
    ownRole: () => role,
    time: { ...REAL_SERVER_CLOCK, now: () => nowMs },
    log: () => undefined,
  });
  // A server that finds leases at its start gives them a grace.
  if (!isStarting) await countdown.poll();
  const left = async (): Promise<readonly number[]> =>
    (await countdown.all('known')).leases.map((lease) => countdown.remainingTtl(lease));
  const look = async (times: number): Promise<void> => {
    for (let time = 0; time < times; time++, nowMs += 1_000) await countdown.poll();
    // Leases are revoked independently of the polls.
    await countdown.idle();
  };
  return { node, state, cluster, countdown, left, look };
}

test('W6: a lease expires once the polls have shown the same renewal for its TTL', async () => {
  const { cluster, left, look } = await counting();
  await cluster.execute({ type: 'grant', lease: 1n, ttl: 3 });
  await look(3);
  expect(await left()).toEqual([0]);
  await look(1);
  expect(await left()).toEqual([]);
});

test('W6: a renewal restarts the count, even if no poll has seen it', async () => {
  const { cluster, left, look } = await counting();
  await cluster.execute({ type: 'grant', lease: 1n, ttl: 3 });
  await look(3);
  await cluster.execute({ type: 'renew', lease: 1n });
  expect(await left()).toEqual([3]);
  await look(3);
  expect(await left()).toEqual([0]);
});

test("W6: the server on the leader's node revokes expired leases first", async () => {
  const { cluster, left, look } = await counting('n2');
  await cluster.execute({ type: 'grant', lease: 1n, ttl: 3 });
  await look(5);
  expect(await left()).toEqual([0]);
  await look(1);
  expect(await left()).toEqual([]);
});

test('W6: a server that starts gives the holders eight seconds to renew', async () => {
  const { cluster, left, look } = await counting('n1', 'writer', true);
  await cluster.execute({ type: 'grant', lease: 1n, ttl: 3 });
  await look(8);
  expect(await left()).toEqual([0]);
  await look(1);
  expect(await left()).toEqual([]);
});

test('W5: a lease with many keys is revoked, even if other servers revoke it at the same time', async () => {
  const { cluster, countdown, left } = await counting();
  await cluster.execute({ type: 'grant', lease: 1n, ttl: 60 });
  for (let from = 0; from < 2_500; from += 100) {
    const then = Array.from({ length: 100 }, (_, at) => put(`${from + at}`, '', 1n));
    await cluster.execute(txn(then));
  }
  const servers = Array.from({ length: 2 }, () => countdown.revoke(1n));
  expect(new Set(await Promise.all(servers))).toEqual(new Set([expect.any(Number)]));
  expect(await left()).toEqual([]);
});

test('P4: a node revokes only leases of keys that its client may write', async () => {
  const { cluster, countdown, look } = await counting('n1', 'writer:a/');
  await cluster.execute({ type: 'grant', lease: 1n, ttl: 3, prefix: 'a/' });
  await cluster.execute({ type: 'grant', lease: 2n, ttl: 3 });
  await look(9);
  expect((await countdown.all('known')).leases).toMatchObject([{ lease: 2n }]);
});

test('the answer to a slow renewal does not report the lease as gone', async () => {
  const { state, countdown } = await counting();
  let now = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now);
  const execute = (): Promise<EtcdCommandResult> => {
    now += 3_300;
    return Promise.resolve({ revision: 1, steps: [3], next: null });
  };
  const cluster = { execute } as Partial<CommandProposer> as CommandProposer;
  const headers = new ResponseHeaderBuilder(state, 'test', 'n1');
  const sent: unknown[] = [];
  const reached = { host: '127.0.0.1', port: 2379, isSecure: false };
  const { signal } = new AbortController();
  const caller = { signal, isOver: false, role: 'writer', reached };
  const exchange = {
    ...caller,
    requests: Readable.from([{ ID: toProtoInt64(1n) }]),
    send: (answer: unknown) => Promise.resolve(void sent.push(answer)),
  };
  const service = new LeaseService({ state, cluster, headers, countdown, time: REAL_SERVER_CLOCK });
  await service.leaseKeepAlive(exchange, caller);
  clock.mockRestore();
  expect(sent).toMatchObject([{ TTL: 1 }]);
});
