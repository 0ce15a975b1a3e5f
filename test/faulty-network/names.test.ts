/**
 * L6: nodes, the library, the gateway and commands, with the system's resolver and faulty name servers.
 *
 * @module-tag long
 */
import { execFileSync, spawn } from 'node:child_process';
import { lookup } from 'node:dns/promises';
import { mkdtempSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { RealGateway } from '../../scripts/lib/cluster/real-gateway.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { isHostGuessed, resolveHost } from '../../src/network/lookup.ts';
import { clusterFingerprint, fetchPublicFiles } from '../../src/network/public-files.ts';
import { inPrivateNetwork, type PrivateNetwork } from './private-network.ts';
import { ProxiedCluster, type ProxiedClusterOptions } from './proxied-cluster.ts';
import { FaultyProxy } from './proxy.ts';

const PATIENT = '--timeout=60s';
const WITHIN = { timeout: 60_000 };

function openNamedCluster(
  { zone }: PrivateNetwork,
  options: ProxiedClusterOptions = {},
): Promise<ProxiedCluster> {
  for (let at = 1; at <= 7; at++) zone.set(`node${at}.test`, '127.0.0.1');
  return ProxiedCluster.open({ hostOf: (id) => `${id}.test`, ...options });
}

function countLinks(cluster: ProxiedCluster, id: string): number {
  return cluster.log(id).split('"peer-up"').length - 1;
}

/** Runs a command until it has printed `answer`. It may be unable to exit, so it is then killed. */
async function expectPrinted(
  cluster: ProxiedCluster,
  args: readonly string[],
  answer: RegExp,
): Promise<void> {
  const env = { ...process.env, TANGAROA_CLUSTER: cluster.directory };
  const child = spawn(process.execPath, [CLI_MAIN_PATH, ...args], { cwd: cluster.cwd, env });
  let text = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (data: Buffer) => (text += data.toString()));
  try {
    await expect.poll(() => text, WITHIN).toMatch(answer);
  } finally {
    child.kill('SIGKILL');
  }
}

/** Ends hanging lookups until `done` settles, as a timeout would. The resolver tries each server in turn. */
async function timeOutLookups(network: PrivateNetwork, done: Promise<unknown>): Promise<void> {
  const timer = setInterval(() => {
    for (const server of network.nameServers) server.disconnect();
  }, 100);
  await done.finally(() => clearInterval(timer));
}

test(
  'the names of 2 of 7 nodes hang for ever, and stop nothing',
  inPrivateNetwork(async (network) => {
    await using cluster = await openNamedCluster(network, { size: 7 });
    expect((await cluster.run(['put', 'a', '1', PATIENT])).code).toBe(0);
    const [server] = network.nameServers;
    server.treat = (name) => (/^node[67]/u.test(name) ? 'hang' : 'answer');
    await cluster.end('SIGKILL', 'node6', 'node7');
    await using client = await cluster.client('writer', 60_000);
    // Each of the five nodes and the client has one lookup for each of the two names.
    await expect.poll(() => server.hanging, WITHIN).toBe(12);

    const links = countLinks(cluster, 'node1');
    for (const proxy of cluster.proxies) proxy.reset();
    await client.put('a', '2');
    expect(countLinks(cluster, 'node1')).toBeGreaterThanOrEqual(links + 4);
    expect(await readFile('/etc/hosts', 'utf8')).toContain('localhost');
    await expectPrinted(cluster, ['get', 'a', PATIENT], /^2\n$/u);
    await expectPrinted(cluster, ['status', '--timeout=5s'], /not resolved yet/u);

    // An exit and the program's own lookups wait for one timeout of the resolver.
    const [own, ended] = [lookup('node1.test'), cluster.end('SIGTERM', 'node5')];
    await expect.poll(() => cluster.log('node5'), WITHIN).toContain('node node5 stopped');
    await timeOutLookups(network, Promise.all([own, ended]));
    expect(await own).toMatchObject({ address: '127.0.0.1' });
    expect(await ended).toEqual([{ code: 0, signal: null }]);
    await expectPrinted(
      cluster,
      ['doctor', 'c/node5', cluster.listenFlag('node5')],
      /node7\.test:\d+ does not answer: its host name was not resolved/u,
    );
  }),
);

test(
  'a command exits after one timeout of the resolver, and a hanging name recovers',
  inPrivateNetwork(async (network) => {
    await using cluster = await openNamedCluster(network, { size: 1 });
    const [server] = network.nameServers;
    server.treat = () => 'hang';
    await expectPrinted(
      cluster,
      ['get', 'a', '--timeout=1s'],
      /its host name is not resolved yet/u,
    );
    await expect.poll(() => server.hanging, WITHIN).toBe(0);
    const command = cluster.run(['get', 'a', '--timeout=1s']);
    await expect.poll(() => server.hanging, WITHIN).toBe(1);
    await sleep(5_000);
    await timeOutLookups(network, command);
    expect((await command).err).toContain('its host name is not resolved yet');

    await using client = await cluster.client('writer', 120_000);
    await expect.poll(() => server.hanging, WITHIN).toBe(1);
    server.treat = () => 'answer';
    await client.put('a', '1');
  }),
);

test(
  'the first 2 of 7 names hang for ever, and new processes still find the others, also at a new address',
  inPrivateNetwork(async (network) => {
    network.nameServers[0].treat = (name) => (/^node[12]/u.test(name) ? 'hang' : 'answer');
    await using cluster = await openNamedCluster(network, { size: 7 });
    await cluster.end('SIGKILL', 'node1', 'node2');
    await using client = await cluster.client('writer', 60_000);
    await client.put('a', '1');
    await expectPrinted(cluster, ['get', 'a', PATIENT], /^1\n$/u);
    network.zone.set('node3.test', '127.0.0.2');
    await expect.poll(() => resolveHost('node3.test'), WITHIN).toContain('127.0.0.2');
  }),
);

test(
  'all ends connect while the first name server is down',
  inPrivateNetwork(async (network) => {
    await using cluster = await openNamedCluster(network, { flags: ['--service=etcd'] });
    await cluster.leader();
    const fingerprint = clusterFingerprint(cluster.genesis, []);
    network.nameServers[0].treat = () => 'drop';
    await cluster.end('SIGTERM', 'node4');
    const doctor = await cluster.run(['doctor', 'c/node4', cluster.listenFlag('node4')]);
    expect(doctor.out).toMatch(/node1\.test:\d+ answers/u);
    expect(doctor.out).toContain("in sync with the peers' clocks");

    const links = countLinks(cluster, 'node4');
    await cluster.spawn('node4', undefined, [
      `--listen=node4.test:${cluster.proxy('node4').target}`,
    ]).ready;
    await expect.poll(() => countLinks(cluster, 'node4'), WITHIN).toBeGreaterThanOrEqual(links + 3);
    await using gateway = await RealGateway.start(cluster, 'writer');
    await expect.poll(() => gateway.put('a', '1'), WITHIN).toBeUndefined();
    // The timeout of `status` is shorter than a lookup.
    expect((await cluster.run(['status'])).out).toContain('leader');
    await cluster.run(['join', 'ana', '--client=ana']);
    const from = `--from=node1.test:${cluster.proxy('node1').port}/${fingerprint}`;
    expect(await cluster.run(['join', 'ana', from])).toMatchObject({ code: 0 });
    // The download ends before the system's lookup does.
    network.zone.set('alias.test', '127.0.0.1');
    const alias = { host: 'alias.test', port: cluster.proxy('node1').port };
    const files = await fetchPublicFiles(alias, fingerprint, AbortSignal.timeout(60_000));
    expect([files.ok, isHostGuessed(alias.host)]).toEqual([true, true]);
  }),
);

for (const [behavior, listed] of [
  ['refuses', ['node3', 'node4']],
  ['hangs', ['node4']],
] as const)
  test(
    `the hosts file wins over an address in the DNS that ${behavior}, although its lookup has to wait`,
    inPrivateNetwork(async (network) => {
      await using cluster = await openNamedCluster(network);
      await cluster.leader();
      network.setHosts(`127.0.0.1 ${listed.map((id) => `${id}.test`).join(' ')}`);
      for (const id of listed) network.zone.set(`${id}.test`, '127.0.0.2');
      const { target, port } = cluster.proxy('node4');
      await using wrong =
        behavior === 'hangs' ? await FaultyProxy.open(target, port, '127.0.0.2') : null;
      if (wrong !== null) wrong.mode = 'hang';
      network.nameServers[0].treat = () => 'drop';
      const status = await cluster.run(['status']);
      expect(status.code).toBe(0);
      expect(status.out).toMatch(/node4.*(?:follower|leader)/u);
      const doctor = await cluster.run(['doctor', 'c/node3', cluster.listenFlag('node3')]);
      expect(doctor.out).toMatch(/node4\.test:\d+ answers/u);
      await cluster.run(['join', 'ana', '--client=ana']);
      const from = `--from=node4.test:${port}/${clusterFingerprint(cluster.genesis, [])}`;
      expect(await cluster.run(['join', 'ana', from])).toMatchObject({ code: 0 });
    }),
  );

test(
  'the log and doctor name a host name that resolves to loopback, unless the node listens elsewhere',
  inPrivateNetwork(async ({ setHosts }) => {
    setHosts('127.0.1.1 kv1');
    await using cluster = new RealCluster(mkdtempSync(path.join(tmpdir(), 'tangaroa-')), ['n1']);
    await cluster.run(['init', 'c', '--address=n1=kv1:7101']);
    const warning = 'kv1 resolves to the loopback address 127.0.1.1';
    const doctor = async (): Promise<string> => (await cluster.run(['doctor', 'c/n1'])).out;
    expect(await doctor()).toContain(warning);
    await cluster.spawn('n1', undefined, ['--listen=0.0.0.0:7101']).ready;
    expect((await doctor()) + cluster.log('n1')).not.toContain(warning);
    await cluster.end('SIGTERM');
    await cluster.start();
    expect(await doctor()).toContain(warning);
    expect(cluster.log('n1')).toContain(warning);
  }),
);

test(
  'the hosts file, search domains and changed addresses work',
  inPrivateNetwork(async (network) => {
    const { zone, configureResolver, setHosts } = network;
    setHosts('127.0.0.7 listed');
    expect(await resolveHost('listed')).toEqual(['127.0.0.7']);
    await expect(resolveHost('unknown')).rejects.toMatchObject({ code: 'ENOTFOUND' });

    configureResolver('search test');
    await using cluster = await openNamedCluster(network, { size: 1, hostOf: (id) => id });
    await using client = await cluster.client('writer');
    await client.put('a', '1');
    const old = cluster.proxy('node1');
    await using moved = await FaultyProxy.open(old.target, old.port, '127.0.0.2');
    zone.set('node1.test', '127.0.0.2');
    old.mode = 'hang';
    old.reset();
    await client.put('a', '2');
    expect(moved.accepted).toBeGreaterThan(0);
  }),
);

test(
  'a distant node is reached although its IPv6 address has no route',
  inPrivateNetwork(async (network) => {
    network.setHosts('127.0.0.1 node1.test\n2001:db8::1 node1.test');
    await using cluster = await openNamedCluster(network, { size: 1 });
    await resolveHost('node1.test');
    const ip = (line: string): void => void execFileSync('ip', line.split(' '));
    // Until the rule is deleted, the node's answers to a SYN are lost.
    ip('rule add pref 2 table local');
    ip('rule delete pref 0');
    ip(`rule add pref 1 sport ${cluster.proxy('node1').port} blackhole`);
    await using client = await cluster.client('writer');
    await sleep(2_000);
    expect(client.missing).toMatchObject([{ code: 'connecting' }]);
    ip('rule delete pref 1');
    await client.put('a', '1');
  }),
);
