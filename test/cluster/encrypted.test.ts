/**
 * Tests a running etcd cluster that changes to encrypted links. Also tests certificates without an authority,
 * operational roles, timeouts, new keys, and a restore from requests.
 *
 * @module-tag long
 */
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import path from 'node:path';
import { afterAll, afterEach, assert, beforeAll, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { PROTOCOL_VERSION } from '../../src/consensus/model/handshake.ts';
import type { Epoch } from '../../src/consensus/model/ids.ts';
import { nonceWithLinkVersion } from '../../src/crypto/handshake.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { decodeHandshake, encodeHandshake } from '../../src/wire/handshake.ts';
import { DEFAULT_NODE_NAMES, RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { RealGateway } from '../../scripts/lib/cluster/real-gateway.ts';
import { once } from '../support/wait.ts';

const PATIENT = { timeout: 60_000 };
let cluster: RealCluster;
const at = (file: string): string => path.join(cluster.cwd, file);
const run = (line: string) => cluster.run(line.split(' '), { env: { TANGAROA_TIMEOUT: '1m' } });

async function out(line: string): Promise<string> {
  const ran = await run(line);
  expect(ran.code, `${line}: ${ran.err}`).toBe(0);
  return ran.out;
}

beforeAll(async () => {
  const clients = 'admin:signer,reader:reader,backup:backup,acme:writer:acme/';
  cluster = await RealCluster.make(4, ['--service', 'etcd', '--client', clients]);
  await cluster.start();
}, 120_000);
afterEach(() => assert.deepEqual(cluster.accusations(), []));
afterAll(() => cluster[Symbol.asyncDispose]());

test('L1: a running gateway, and a node and a client that are offline, follow the change to encrypted links', async () => {
  await using gateway = await RealGateway.start(cluster, 'acme');
  await gateway.put('acme/a', '1');
  await cluster.end('SIGTERM', 'node4');
  const changed = await run('change set --encrypted yes');
  expect(changed.out).toContain('all links are encrypted');
  // This cluster has no certificates that programs could lose.
  expect(changed.err).not.toContain('403');
  await gateway.put('acme/a', '2');
  await cluster.start('node4');
  // This client knows only the genesis.
  await cluster.convergedDigests();
  expect(await gateway.get('acme/a')).toBe('2');
});

test('L1: a browser without TLS is told what it needs', async () => {
  const { clusterId, configuration } = cluster.genesis;
  const ws = new WebSocket(`ws://${configuration.members[0]?.address}/`);
  await once(ws, 'open');
  const own = {
    role: 'client',
    id: configuration.clients[0]!.id,
    nonce: nonceWithLinkVersion({ nonce: '00'.repeat(32) }),
    epoch: 0 as Epoch,
  } as const;
  ws.send(encodeHandshake({ kind: 'hello', version: PROTOCOL_VERSION, clusterId, ...own }));
  const [frame] = (await once(ws, 'message')) as [Buffer];
  ws.terminate();
  expect(JSON.stringify(decodeHandshake(frame))).toContain('encrypted. A browser needs wss');
});

test('W14: a certificate counts while the key that has signed it is listed', async () => {
  const [port] = await findFreePorts('127.0.0.1', 1);
  await cluster.end('SIGTERM', 'node1');
  expect(await out('doctor c/node1')).toMatch(/ok +peer node2 .* answers, and reaches this node/u);
  await cluster.spawn('node1', undefined, ['--etcd', `0.0.0.0:${port}`]).ready;
  const statusOf = (folder: string | null, route = '/v3/kv/put'): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const own = folder === null ? undefined : readFileSync(at(`${folder}/clients/acme.etcd.pem`));
      const options = {
        ca: readFileSync(at('c/node1/tls/etcd.crt')),
        cert: own,
        key: own,
        method: 'POST',
        agent: false,
      };
      request(`https://127.0.0.1:${port}${route}`, options, (answer) =>
        resolve(answer.resume().statusCode),
      )
        .on('error', reject)
        .end(route === '/version' ? '' : JSON.stringify({ key: btoa('acme/b'), value: btoa('1') }));
    });
  await out('join c --client acme');
  writeFileSync(at('other.json'), await out('join other --client acme'));
  await expect.poll(() => statusOf('c'), PATIENT).toBe(200);
  expect([await statusOf('other'), await statusOf(null), await statusOf(null, '/version')]).toEqual(
    [403, 403, 403],
  );
  await out('client replace acme other.json');
  await expect.poll(() => statusOf('other'), PATIENT).toBe(200);
  expect(await statusOf('c')).toBe(403);
});

test('P4: a compactor compacts the history, and writes only its own keys', async () => {
  await out('client add tidy --role compactor,writer:tidy/');
  await using gateway = await RealGateway.start(cluster, 'tidy');
  await gateway.put('tidy/a', '1');
  await gateway.call('kv/compaction', { revision: 3, physical: true });
  await expect(gateway.put('acme/a', '3')).rejects.toThrow('permission denied');
});

test('G3: timeouts change in steps', async () => {
  expect((await run('change set --election-timeout 10s')).err).toContain('between 200 and 3200');
  expect(await out('change set --election-timeout 2s')).toContain('electionTimeoutMs is 2000');
});

test('G4: only an administrator can make a node generate a key, which no earlier copy of its directory has', async () => {
  await using reader = await cluster.client('reader');
  await expect(reader.nextKey('node2')).rejects.toMatchObject({ code: 'forbidden' });
  const keys = (): readonly string[] =>
    readdirSync(at('c/node2'))
      .filter((name) => name.endsWith('.key'))
      .map((name) => readFileSync(at(`c/node2/${name}`), 'utf8'));
  const copied = keys();
  await out('member rotate-key node2');
  await expect.poll(() => keys().filter((key) => copied.includes(key)), PATIENT).toEqual([]);
  await cluster.end('SIGTERM', 'node2');
  await cluster.start('node2');
  await cluster.convergedDigests();
});

test(
  'B3: parties restore only with signatures of the same state, and the error names what differs',
  { timeout: 300_000 },
  async () => {
    expect((await run('change set --administrators 1 --dead-after 5m --key backup')).code).toBe(7);
    await out('backup older');
    await out('client remove reader');
    await out('backup newer');
    await cluster.end('SIGTERM');
    for (const { id, address } of cluster.genesis.configuration.members)
      writeFileSync(at(`${id}.json`), await out(`join ${id} --address ${address}`));
    const restore = async (id: string, source = 'newer'): Promise<string> => {
      const ran = await run(
        `restore ${source} --to ${id} --request ${DEFAULT_NODE_NAMES.map((each) => `${each}.json`).join(' ')}`,
      );
      appendFileSync(at(`${id}.json`), ran.out);
      return ran.err;
    };
    await restore('node1', 'older');
    await restore('node2');
    // node2 signs in the name of node4.
    const line = readFileSync(at('node2.json'), 'utf8').trim().split('\n').at(-1)!;
    appendFileSync(at('node2.json'), `${line.replace('"restore":"node2"', '"restore":"node4"')}\n`);
    const third = await restore('node3');
    expect(third).toMatch(
      /node1 signed a different restore proposal: its source ends with entry .*same epochs\.json/u,
    );
    expect(third).toContain('node4 signed a different restore proposal');
    expect(third).toContain('more signatures are needed: 1');
    // A run that signs a new fingerprint completes nothing, even beside the signatures of a quorum.
    for (const id of ['node1', 'node4'])
      expect(await restore(id)).not.toContain('that is a quorum');
    for (const id of DEFAULT_NODE_NAMES) expect(await restore(id)).toContain('that is a quorum');
    expect(await restore('node1')).toContain('complete already');
    await Promise.all(DEFAULT_NODE_NAMES.map((id) => cluster.spawn(id, at(id)).ready));
    const { from } = JSON.parse(await out('change show --json --cluster node1')) as {
      from: string;
    };
    await out(`join c --from ${from}`);
    await using gateway = await RealGateway.start(cluster, 'tidy');
    expect(await gateway.get('tidy/a')).toBe('1');
    await gateway.put('tidy/a', '2');
    expect(await out('change show --json --key admin')).toContain('"electionTimeoutMs":2000');
  },
);
