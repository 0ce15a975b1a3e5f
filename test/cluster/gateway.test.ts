/**
 * Tests `tangaroa gateway` as a process with real nodes: its startup errors, and changes while it runs.
 *
 * @module-tag long
 */
import { cpSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { RealGateway } from '../../scripts/lib/cluster/real-gateway.ts';

let cluster: RealCluster;

beforeAll(async () => {
  const clients = ['acme:writer:acme/', 'reader:reader', 'admin:admin'];
  cluster = await RealCluster.make(4, [
    ...['--service', 'etcd'],
    ...clients.map((client) => `--client=${client}`),
  ]);
  await cluster.start();
});
afterAll(() => cluster[Symbol.asyncDispose]());

test('W19: an etcd client continues while nodes stop, and reconnects when its role changes', async () => {
  await using gateway = await RealGateway.start(cluster, 'acme');
  await gateway.put('acme/a', '1');
  const events = await gateway.watch('acme/a');
  await cluster.end('SIGKILL', await cluster.leader());
  await gateway.put('acme/a', '2');
  expect(await gateway.get('acme/a')).toBe('2');
  expect(await events.next()).toEqual({ done: false, value: '2' });
  await expect(gateway.put('beta/a', '1')).rejects.toThrow('permission denied');

  const { code, err } = await cluster.run([
    'client',
    'role',
    'acme',
    'writer:beta/',
    '--key=admin',
  ]);
  expect([code, err]).toEqual([
    0,
    'warning: client acme loses the right to read all below acme/, and to write all below acme/, because writer:beta/ replaces its role writer:acme/\n',
  ]);
  // The watch ends with the connection.
  await expect(events.next()).rejects.toThrow();
  await gateway.put('beta/a', '1');
  await expect(gateway.get('acme/a')).rejects.toThrow('permission denied');

  await cluster.run(['client', 'remove', 'acme', '--key=admin']);
  expect(await gateway.exited).toBe(7);
});

test(
  'a gateway continues with a restored cluster once it has the new genesis document',
  { tags: 'long' },
  async () => {
    await using old = await RealCluster.make(1, ['--service', 'etcd']);
    await old.start();
    await using gateway = await RealGateway.start(old, 'writer');
    await gateway.put('a', 'old');
    const events = await gateway.watch('a');
    await old.end('SIGTERM');
    // As after a restore, another cluster has the same addresses, and the same keys of clients.
    const address = old.genesis.configuration.members[0]?.address ?? '';
    await old.run(['init', 'new', '--service', 'etcd', '--address', address]);
    const folder = path.join(old.cwd, 'new');
    await old.spawn('node1', path.join(folder, 'node1')).ready;
    await vi.waitFor(() => expect(gateway.log).toContain('gateway-wrong-cluster'), 30_000);
    for (const file of ['genesis.json', 'clients/writer.key'])
      cpSync(path.join(folder, file), path.join(old.directory, file));
    await vi.waitFor(async () => expect(await gateway.get('a')).toBeNull(), 30_000);
    expect(gateway.log).toContain('gateway-moves');
    expect(await events.next()).toMatchObject({ done: true });
    await gateway.put('a', 'new');
  },
);

test('a gateway that loses its quorum logs the reasons', async () => {
  await using gateway = await RealGateway.start(cluster, 'reader');
  await cluster.end('SIGKILL');
  await vi.waitFor(() => expect(gateway.log).toContain('gateway-no-quorum'), 20_000);
  expect(gateway.log).toMatch(/cannot reach a quorum: \S+ at 127\.0\.0\.1:\d+/u);
});

test('a gateway that cannot serve says why', async () => {
  const refused = async (...args: readonly string[]): Promise<string> => {
    const { code, err } = await cluster.run(['gateway', '--etcd=0', '--key=reader', ...args]);
    expect(code).toBeGreaterThan(0);
    return err;
  };
  expect(await refused('--key=nobody')).toContain(
    'there is no key file or client key with the name that --key',
  );
  expect(await refused('--etcd=0.0.0.0:0')).toContain('Run a gateway beside each program');
  for (const [name, flag] of [
    ['key-value', '--service=key-value'],
    ['raft', '--protocol=raft'],
  ] as const) {
    await cluster.run(['init', name, '--nodes=1', flag]);
    const text = name === 'raft' ? 'plain Raft' : 'was not created with the etcd';
    expect(await refused(`--cluster=${name}`, '--key=writer')).toContain(text);
  }
});
