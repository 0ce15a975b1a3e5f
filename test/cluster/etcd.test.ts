/** Tests the etcd API of real nodes, made by `init` and served by `start`, over HTTP like programs without gRPC. */
import { appendFileSync, cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { run } from '../cli/fake-world.ts';
import { TestCertificates } from '../network/certificates.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';

let cluster: RealCluster;
let url: string;
let port: number;

beforeAll(async () => {
  cluster = await RealCluster.make(1, ['--service', 'etcd']);
  [port = 0] = await findFreePorts('127.0.0.1', 1);
  url = `http://127.0.0.1:${port}/v3/`;
  await start();
});
afterAll(() => cluster[Symbol.asyncDispose]());

const start = (): Promise<void> => cluster.spawn('node1', undefined, ['--etcd', `${port}`]).ready;

/** Runs a command in this process, which is quicker than starting another. */
const command = (...args: readonly string[]) =>
  run(args, { cwd: process.cwd(), env: { TANGAROA_CLUSTER: cluster.directory } });

const base64 = (text: string): string => Buffer.from(text).toString('base64');

async function call(name: string, body: object): Promise<Record<string, unknown>> {
  const answer = await fetch(url + name, { method: 'POST', body: JSON.stringify(body) });
  return (await answer.json()) as Record<string, unknown>;
}

test('a node serves etcd clients, also after a kill and damage to files that others can replace', async () => {
  const put = await call('kv/put', { key: base64('a'), value: base64('1') });
  expect(put).toMatchObject({ header: { revision: '2' } });
  await cluster.end('SIGKILL', 'node1');
  for (const name of ['epochs.json', 'machine'])
    writeFileSync(path.join(cluster.dataDirectory('node1'), name), '["0');
  await start();
  expect(await call('kv/range', { key: base64('a') })).toMatchObject({
    kvs: [{ key: base64('a'), value: base64('1'), version: '1' }],
    count: '1',
  });
});

test('a node that cannot serve etcd clients says what is missing', { tags: 'long' }, async () => {
  const copy = path.join(cluster.cwd, 'copy');
  cpSync(cluster.dataDirectory('node1'), copy, { recursive: true });
  const flags = ['--log-level', 'silent', '--listen', '127.0.0.1:0'];
  const refused = async (...more: readonly string[]): Promise<string> =>
    (await command('start', copy, ...flags, ...more)).err;
  expect(await refused('--etcd', '0.0.0.0:0')).toContain('this node has no certificates');
  expect(await refused('--etcd', 'x')).toContain("the port of the etcd API: 'x' is not an address");
  // Only the built program can start the thread that listens.
  const taken = await cluster.run(['start', copy, ...flags, '--etcd', `0,${port}`]);
  expect(taken.err).toContain(`127.0.0.1:${port} is taken`);
  expect(await refused('--etcd', '')).toContain('is a variable unset?');
  const twice = await refused('--etcd', '0.0.0.0:2379', '--etcd', '2379');
  expect(twice).toContain('0.0.0.0:2379 overlaps 127.0.0.1:2379');
  const key = path.join(copy, 'clients/node1.key');
  writeFileSync(key, readFileSync(key, 'utf8').slice(0, 50));
  expect(await refused('--etcd', '0')).toContain('or give the client another key');
  rmSync(key);
  expect(await refused('--etcd', '0')).toMatch(/join \S*copy --client node1 > node1-client\.json/u);
});

test('commands of the key-value service name the right tool for an etcd cluster', async () => {
  const { code, err } = await command('put', 'a', 'b');
  expect(code).not.toBe(0);
  expect(err).toContain('etcdctl');
  const other = path.join(cluster.cwd, 'other');
  const [free] = await findFreePorts('127.0.0.1', 1);
  await command('init', other, '--address', `127.0.0.1:${free}`);
  const ran = await command('start', path.join(other, 'node1'), '--etcd', '0');
  expect(ran.err).toMatch(/tangaroa init --service etcd/u);
});

test(
  'a node with certificates of another authority uses them for etcd clients',
  { tags: 'long' },
  async () => {
    await using company = await TestCertificates.make();
    await using other = await RealCluster.make(1, ['--service', 'etcd', '--tls']);
    await company.save('node1', await company.holder('node/node1'));
    const [ca, cert] = [path.join(company.directory, 'ca.pem'), company.fileOf('node1')];
    const [free, secure] = await findFreePorts('127.0.0.1', 2);
    // The node's client has a certificate of the cluster's own authority.
    const places = ['--etcd', `${free}`, '--etcd', `0.0.0.0:${secure}`];
    const flags = ['--tls-ca', ca, '--tls-cert', cert, ...places];
    await other.spawn('node1', undefined, flags).ready;
    const body = JSON.stringify({ key: base64('a'), value: base64('1') });
    const answer = await fetch(`http://127.0.0.1:${free}/v3/kv/put`, { method: 'POST', body });
    expect(await answer.json()).toMatchObject({ header: { revision: '2' } });
    const plain = fetch(`http://127.0.0.1:${secure}/v3/kv/put`, { method: 'POST', body });
    await expect(plain).rejects.toThrow();
    await other.end('SIGTERM');
    await other.spawn('node1', undefined, [...flags, '--client-certificates']).ready;
    expect(other.log('node1')).toContain('"code":"etcd-uncertified"');
  },
);

test(
  'a node without a port says once that its client lacks a certificate, and waits for one',
  { tags: 'long' },
  async () => {
    await using company = await TestCertificates.make();
    await using other = await RealCluster.make(1, ['--service', 'etcd']);
    await company.save('node1', await company.holder('node/node1'));
    const ca = path.join(company.directory, 'ca.pem');
    const flags = ['--tls-ca', ca, '--tls-cert', company.fileOf('node1'), '--client-certificates'];
    const home = other.dataDirectory('node1');
    expect((await other.run(['doctor', home, ...flags])).out).toMatch(
      /^warning +etcd client .*ends leases/mu,
    );
    await other.spawn('node1', undefined, flags).ready;
    // The node looks for the certificate every ten seconds.
    await sleep(12_000);
    await company.save('own', await company.holder('client/node1'));
    cpSync(company.fileOf('own'), path.join(home, 'clients/node1.pem'));
    await company.save('reader', await company.holder('client/reader'));
    const status = [
      'status',
      '--key=reader',
      '--tls-ca',
      ca,
      '--tls-cert',
      company.fileOf('reader'),
    ];
    await expect
      .poll(() => other.run([...status, '--json']), { interval: 1_000 })
      .toMatchObject({ code: 0, out: expect.not.stringContaining('no running node') as unknown });
    expect(other.log('node1').match(/"code":"etcd-uncertified"/gu)).toHaveLength(1);
    expect(other.log('node1')).not.toContain('handshake-rejected');
  },
);

test(
  'a remote port of a cluster that was encrypted later stays closed until epochs.json is back',
  { tags: 'long' },
  async () => {
    await using other = await RealCluster.make(1, ['--service', 'etcd']);
    await other.start();
    expect((await other.run(['change', 'set', '--encrypted=yes'])).code).toBe(0);
    await other.end('SIGTERM');
    const file = path.join(other.dataDirectory('node1'), 'epochs.json');
    rmSync(file);
    const flags = ['--etcd', '0.0.0.0:0'];
    await expect(other.spawn('node1', undefined, flags).ready).rejects.toThrow(
      /epochs\.json .*: copy it from another node/u,
    );
    cpSync(path.join(other.directory, 'epochs.json'), file);
    await other.spawn('node1', undefined, flags).ready;
  },
);

test(
  'programs stay connected when their node trusts another authority',
  { tags: 'long' },
  async () => {
    await using company = await TestCertificates.make();
    await using other = await RealCluster.make(1, ['--service', 'etcd', '--tls']);
    const [free] = await findFreePorts('127.0.0.1', 1);
    await other.spawn('node1', undefined, ['--etcd', `${free}`]).ready;
    const body = JSON.stringify({ create_request: { key: base64('a') } });
    const watch = await fetch(`http://127.0.0.1:${free}/v3/watch`, { method: 'POST', body });
    const events = watch.body?.getReader();
    await events?.read();
    const root = readFileSync(path.join(company.directory, 'ca.pem'));
    appendFileSync(path.join(other.dataDirectory('node1'), 'tls', 'ca.pem'), root);
    const until = { timeout: 60_000, interval: 200 };
    await expect.poll(() => other.log('node1'), until).toContain('"code":"certificate-renewed"');
    const put = JSON.stringify({ key: base64('a'), value: base64('1') });
    await fetch(`http://127.0.0.1:${free}/v3/kv/put`, { method: 'POST', body: put });
    expect(Buffer.from((await events?.read())?.value ?? []).toString()).toContain('"events"');
    await events?.cancel();
  },
);

test('a node serves etcd clients as long as the cluster lists its client', async () => {
  const reach = (): Promise<string> =>
    call('kv/range', { key: base64('a') }).then(
      ({ header }) => (header === undefined ? 'failed' : 'served'),
      () => 'closed',
    );
  const until = { timeout: 300_000, interval: 200 };
  expect(await reach()).toBe('served');
  // P5: all users of this host have the rights of the node's client.
  const role = ['client', 'role', 'node1', 'reader,writer:acme/'];
  expect(await command(...role)).toMatchObject({ code: 0 });
  const put = (key: string) => call('kv/put', { key: base64(key) }).catch(() => null);
  await expect.poll(() => put('a'), until).toMatchObject({ code: 7 });
  expect(await put('acme/a')).toHaveProperty('header');
  expect(await command('client', 'remove', 'node1')).toMatchObject({ code: 0 });
  await expect.poll(reach, until).toBe('closed');
});
