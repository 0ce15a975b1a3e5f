/**
 * Follows the advice of messages, on a cluster with TLS, a sealed prefix, a removed client and a standby. Afterwards the
 * nodes start again, and the cluster has its data and these four protections, or a message has named their loss.
 *
 * @module-tag long
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { connect } from 'node:tls';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { memberOf, type Configuration } from '../../src/consensus/model/configuration.ts';
import { restore } from '../../src/library/index.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import type { NodeOptions } from '../../src/server/node-options.ts';
import { readGenesis } from '../../src/storage/data-directory.ts';
import { WAIT_MS_MAX } from '../support/wait.ts';
import { ProtectedCluster, STANDBY } from './protected-cluster.ts';

type Protection = 'tls' | 'sealing' | 'removal' | 'standby';
type Starts = Readonly<Record<string, Partial<NodeOptions>>>;

/** The words with which a message must name each loss. */
const LOSS_NAMED: Readonly<Record<Protection, RegExp>> = {
  tls: /get no certificates: the new cluster has no TLS/u,
  sealing: /gets no sealing key for acme\//u,
  removal: /clients that were removed .* work again/u,
  standby: /the new cluster has no standbys/u,
};

interface Row {
  readonly name: string;
  /** Causes the situation, checks the advice, and follows it. Returns the options with which nodes start again. */
  readonly follow: (stage: ProtectedCluster) => Promise<Starts | void>;
  readonly loses?: readonly Protection[];
}

function expectAdvice(stage: ProtectedCluster, advice: string | RegExp): void {
  expect(stage.said).toMatch(advice);
}

function copy(
  stage: ProtectedCluster,
  from: string,
  to: string,
  ...names: readonly string[]
): void {
  for (const name of names)
    cpSync(stage.path(from, name), stage.path(to, name), { recursive: true });
}

function useRestored(stage: ProtectedCluster): void {
  stage.cluster = stage.hosts = 'new';
}

async function restoreFrom(
  stage: ProtectedCluster,
  source: string,
  ...flags: readonly string[]
): Promise<void> {
  await stage.do('restore', stage.path(source), '--to', stage.path('new'), ...flags);
  useRestored(stage);
}

async function certify(stage: ProtectedCluster): Promise<void> {
  expectAdvice(stage, /ca\.pem and ca\.key.* run: tangaroa cert create --cluster/u);
  await stage.do('cert', 'create');
}

async function repeatChanges(stage: ProtectedCluster): Promise<void> {
  await stage.startAll();
  if ((await stage.do('client', 'list')).includes('thief'))
    await stage.do('client', 'remove', 'thief');
  expectAdvice(stage, `Let ${STANDBY} join again: tangaroa member add --standby`);
  await stage.addStandby();
}

/** Starts a node that must refuse, and keeps its message. */
async function failToStart(
  stage: ProtectedCluster,
  id: string,
  options: Partial<NodeOptions> = {},
): Promise<void> {
  const error = await stage.startNode(id, options).then(() => null, String);
  expect(error).not.toBeNull();
  stage.said += error;
}

async function addressOf(stage: ProtectedCluster, id: string): Promise<string> {
  const { configuration } = await readGenesis(stage.path(stage.cluster, 'genesis.json'));
  return memberOf(configuration, id)?.address ?? stage.standbyAddress;
}

async function loseDisk(
  stage: ProtectedCluster,
  id: string,
  ...flags: readonly string[]
): Promise<void> {
  rmSync(stage.home(id), { recursive: true });
  await stage.startAll();
  const request = await stage.join(id, await addressOf(stage, id));
  await stage.fail(3, 'member', 'add', request, ...flags);
  expectAdvice(stage, new RegExp(`member replace .*${id} REQUEST`, 'u'));
  await stage.do('member', 'replace', id, request, '--wait=0');
  stage.handOver(id, stage.home(id));
  await stage.startAll();
  await stage.do('change', 'show', '--wait=2m');
}

function damageFileIn(folder: string): string {
  const file = path.join(folder, readdirSync(folder)[0]!);
  writeFileSync(file, 'damaged');
  return file;
}

const KEY_VALUE_ROWS: readonly Row[] = [
  { name: 'nothing has happened', follow: () => Promise.resolve() },
  {
    name: 'restore asks for --key, and the nodes start with --client-certificates',
    loses: ['tls', 'sealing', 'removal', 'standby'],
    follow: async (stage) => {
      stage.cluster = 'lost';
      await stage.fail(8, 'restore', stage.path('backup'), '--to', stage.path('new'));
      expectAdvice(stage, "pass the key's file with --key");
      await restoreFrom(stage, 'backup', '--key', stage.path('old/clients/admin.key'), '--json');
      copy(stage, 'old', 'new', 'clients/admin.key', 'clients/writer.key');
      await stage.startNode('node1', { tls: { wantsCertificates: true } });
      expectAdvice(stage, 'certificates-unchecked');
      await stage.stopAll();
      const { out } = await stage.run('doctor', stage.home('node1'), '--client-certificates');
      expect(out).toMatch(/^warning +certificate .*has no effect/mu);
    },
  },
  {
    name: "restore has the log's copy in --cluster, and all its warnings are followed",
    follow: async (stage) => {
      stage.cluster = 'log';
      await restoreFrom(stage, 'log', '--allow-loss', '--key', stage.path('old/clients/admin.key'));
      for (const advice of Object.values(LOSS_NAMED)) expectAdvice(stage, advice);
      copy(stage, 'old', 'new', 'clients', 'sealing', 'ca.pem', 'ca.key');
      await certify(stage);
      await repeatChanges(stage);
    },
  },
  {
    name: 'a backup is restored a second time, by way of an empty folder',
    loses: ['removal', 'standby'],
    follow: async (stage) => {
      await stage.do('restore', stage.path('backup'), '--to', stage.path('first'));
      [stage.cluster, stage.said] = ['first', ''];
      await stage.fail(9, 'restore', stage.path('backup'), '--to', stage.path('new'));
      expectAdvice(
        stage,
        /empty FOLDER\. Add sealing, ca\.pem and ca\.key .* copy the keys in clients/u,
      );
      copy(stage, 'backup', 'folder', 'genesis.json');
      copy(stage, 'first', 'folder', 'sealing', 'ca.pem', 'ca.key');
      stage.cluster = 'folder';
      await restoreFrom(stage, 'backup', '--key', stage.path('first/clients/admin.key'));
      copy(stage, 'first', 'new', 'clients');
    },
  },
  {
    name: 'the only survivor was cut off while its epoch ended',
    loses: ['standby'],
    follow: async (stage) => {
      await stage.addStaleEntry();
      await stage.fail(13, 'audit', stage.path('log'));
      expectAdvice(stage, 'restore without --request leaves these entries out');
      await stage.fail(3, 'restore', stage.path('log'), '--to', stage.path('new'));
      expectAdvice(stage, 'pass --allow-loss');
      await restoreFrom(stage, 'log', '--allow-loss');
    },
  },
  {
    name: "the library's restore() is used, and its warnings are followed",
    follow: async (stage) => {
      using _ = vi
        .spyOn(process, 'emitWarning')
        .mockImplementation((text) => void (stage.said += `${String(text)}\n`));
      await restore([stage.path('backup')], { cluster: stage.path('old'), to: stage.path('new') });
      useRestored(stage);
      expectAdvice(stage, 'were revoked after the source: thief');
      await certify(stage);
      await repeatChanges(stage);
    },
  },
  {
    name: 'ca.key is offline during the check for a fork, and during a restore',
    loses: ['standby'],
    follow: async (stage) => {
      renameSync(stage.path('old/ca.key'), stage.path('ca.key'));
      const logs = stage.voters.map((id) => stage.home(id));
      await stage.do('restore', ...logs, '--to', stage.path('new'), '--key=admin', '--dry-run');
      await stage.fail(8, 'restore', ...logs, '--to', stage.path('new'));
      expectAdvice(stage, 'put it there for this command');
      copy(stage, '.', 'old', 'ca.key');
      await restoreFrom(stage, 'hosts/node1', ...logs.slice(1));
    },
  },
  {
    name: 'ca.key is out of reach, so the nodes get their certificates after the restore',
    loses: ['standby'],
    follow: async (stage) => {
      renameSync(stage.path('old/ca.key'), stage.path('ca.key'));
      await stage.fail(8, 'restore', stage.path('backup'), '--to', stage.path('new'));
      expectAdvice(stage, /pass --encrypted.* change set --encrypted no/u);
      await restoreFrom(stage, 'backup', '--encrypted');
      await stage.startAll();
      expect(await stage.do('get', 'plain')).toBe('public\n');
      await stage.stopAll();
      copy(stage, '.', 'new', 'ca.key');
      await certify(stage);
      await stage.startAll();
      await stage.do('change', 'set', '--encrypted=no');
    },
  },
  {
    name: "a client's key is rotated",
    follow: async (stage) => {
      await stage.startAll();
      const [home, request] = [stage.path('program'), stage.path('writer.json')];
      writeFileSync(request, await stage.do('join', home, '--client=writer'));
      const advice = "If the client writer had any, copy its folder 'sealing'";
      expect(await stage.do('client', 'replace', 'writer', request, '--json')).toContain(advice);
      const { from } = JSON.parse(await stage.do('change', 'show', '--key=admin', '--json')) as {
        from: string;
      };
      expect((await stage.run('join', home, '--from', from)).err).toContain(advice);
      copy(stage, 'old', 'program', 'sealing', 'writer.answer');
      expect((await stage.run('join', home, '--from', from)).err).toBe('');
      stage.cluster = 'program';
    },
  },
  { name: 'a standby has lost its disk', follow: (stage) => loseDisk(stage, STANDBY, '--standby') },
  { name: 'a voter has lost its disk', follow: (stage) => loseDisk(stage, 'node4') },
  {
    name: "a standby's key is rotated",
    follow: async (stage) => {
      await stage.startAll();
      await expect.poll(() => isStandbyUp(stage)).toBe(true);
      await stage.do('member', 'rotate-key', STANDBY);
      await expect.poll(() => isStandbyUp(stage)).toBe(true);
    },
  },
  {
    name: "epochs.json is damaged, in the operator's directory and in the standby's",
    follow: async (stage) => {
      for (const home of ['old', `hosts/${STANDBY}`])
        writeFileSync(stage.path(home, 'epochs.json'), '{');
      await stage.run('status');
      expectAdvice(stage, 'Copy it again from a node of this cluster');
      for (const home of ['old', `hosts/${STANDBY}`])
        copy(stage, 'hosts/node2', home, 'epochs.json');
    },
  },
  {
    name: "a node's genesis.json is damaged",
    follow: async (stage) => {
      writeFileSync(stage.path('hosts/node1/genesis.json'), '{');
      await failToStart(stage, 'node1');
      expectAdvice(stage, 'copy it from another one');
      copy(stage, 'hosts/node2', 'hosts/node1', 'genesis.json');
    },
  },
  {
    name: "a part of a node's snapshot is damaged",
    follow: async (stage) => {
      await stage.startAll();
      await stage.checkpoint(stage.path('backup'), () => stage.do('put', 'after', 'the snapshot'));
      await stage.stopAll();
      const folder = stage.path('hosts/node1/snapshots');
      for (const name of readdirSync(folder)) writeFileSync(path.join(folder, name), 'damaged');
      await stage.run('audit', stage.home('node1'));
      expectAdvice(stage, 'Delete only the directory snapshots');
      rmSync(folder, { recursive: true });
    },
  },
  {
    name: "a node's state is damaged",
    follow: async (stage) => {
      const folder = stage.path('hosts/node1/state');
      writeFileSync(path.join(folder, 'CURRENT'), 'damaged');
      await stage.run('audit', stage.home('node1'));
      expectAdvice(stage, /state.*delete only this directory/u);
      rmSync(folder, { recursive: true });
    },
  },
  {
    name: 'a sealing key is damaged',
    follow: async (stage) => {
      copy(stage, 'old', 'offline', 'sealing');
      damageFileIn(stage.path('old/sealing'));
      await stage.run('get', 'acme/a');
      expectAdvice(stage, 'or from your offline copy');
      copy(stage, 'offline', 'old', 'sealing');
    },
  },
  {
    name: 'a backup is damaged, made again, and restored',
    loses: ['standby'],
    follow: async (stage) => {
      damageFileIn(stage.path('backup/snapshots'));
      await stage.run('audit', stage.path('backup'));
      expectAdvice(stage, 'make the backup again into the same directory');
      await stage.startAll();
      await stage.do('backup', stage.path('backup'));
      await stage.stopAll();
      await restoreFrom(stage, 'backup');
    },
  },
];

async function remotePort(): Promise<{ readonly port: number; readonly etcd: readonly string[] }> {
  const [port, remote] = (await findFreePorts('127.0.0.1', 2)) as [number, number];
  return { port, etcd: [`${port}`, `0.0.0.0:${remote}`] };
}

const ETCD_ROWS: readonly Row[] = [
  {
    name: 'doctor misses a sealing key at a node with a remote etcd port',
    follow: async (stage) => {
      const { etcd } = await remotePort();
      const { out } = await stage.run(
        'doctor',
        stage.home('node1'),
        ...etcd.map((at) => `--etcd=${at}`),
      );
      expect(out).toMatch(/^warning +sealing .*; write through a gateway/mu);
      expect(out).not.toContain('copy the files');
      return { node1: { etcd } };
    },
  },
  {
    name: 'doctor misses a sealing key at a node with a local etcd port',
    follow: async (stage) => {
      const { port } = await remotePort();
      await stage.run('doctor', stage.home('node1'), `--etcd=${port}`);
      expectAdvice(stage, /; copy the files in the cluster's folder 'sealing'/u);
      copy(stage, 'old', 'hosts/node1', 'sealing');
      await stage.startNode('node1', { etcd: `${port}` });
      expect(await callEtcd(port, 'range', 'acme/a')).toContain(btoa('secret'));
      return { node1: { etcd: `${port}` } };
    },
  },
  {
    name: 'seal new runs at a node with a remote etcd port',
    follow: async (stage) => {
      const { port, etcd } = await remotePort();
      await stage.startAll({ node1: { etcd } });
      const here = [
        '--cluster',
        stage.home('node1'),
        '--tls-ca',
        stage.path('old/ca.pem'),
        '--json',
      ];
      expect((await stage.run('seal', 'new', 'beta/', ...here)).out).toContain(
        'such as node1, never uses a sealing key',
      );
      await expect.poll(() => stage.said).toContain('etcd-sealing-refused');
      expect(await callEtcd(port, 'put', 'beta/a', 'secret')).toContain('write through a gateway');
      await stage.stopAll();
      stage.said = '';
      await failToStart(stage, 'node1', { etcd });
      expectAdvice(stage, /give the key to a gateway, .*change set --sealed.* move the key out/u);
      copy(stage, 'hosts/node1', 'old', 'sealing');
      rmSync(stage.path('hosts/node1/sealing'), { recursive: true });
      await stage.startAll({ node1: { etcd } });
      await stage.do('change', 'set', '--sealed=beta/');
      expect(await callEtcd(port, 'put', 'beta/a', 'secret')).toContain('only sealed values');
      return { node1: { etcd } };
    },
  },
];

async function callEtcd(
  port: number,
  method: 'put' | 'range',
  key: string,
  value?: string,
): Promise<string> {
  const body = JSON.stringify({ key: btoa(key), value: value && btoa(value) });
  return (await fetch(`http://127.0.0.1:${port}/v3/kv/${method}`, { method: 'POST', body })).text();
}

/** Reads and writes with the keys of the operator's directory. `put` says whether the value was stored. */
interface Values extends AsyncDisposable {
  get(key: string): Promise<string>;
  put(key: string, value: string): Promise<boolean>;
}

function valuesByCommands(stage: ProtectedCluster): Promise<Values> {
  return Promise.resolve({
    get: async (key) => (await stage.run('get', key)).out.trim(),
    put: async (key, value) => (await stage.run('put', key, value)).code === 0,
    [Symbol.asyncDispose]: () => Promise.resolve(),
  });
}

async function valuesByGateway(stage: ProtectedCluster): Promise<Values> {
  const { port } = await remotePort();
  const flags = ['--cluster', stage.path(stage.cluster), '--key=writer', `--etcd=${port}`];
  const gateway = spawn(process.execPath, [CLI_MAIN_PATH, 'gateway', ...flags], {
    stdio: 'ignore',
  });
  const exited = once(gateway, 'exit');
  const get = async (key: string): Promise<string> => {
    const answer = await vi.waitFor(() => callEtcd(port, 'range', key), WAIT_MS_MAX);
    return atob((JSON.parse(answer) as { kvs?: { value: string }[] }).kvs?.[0]?.value ?? '');
  };
  return {
    get,
    put: async (key, value) =>
      (await vi.waitFor(() => callEtcd(port, 'put', key, value), WAIT_MS_MAX)).includes(
        '"revision"',
      ),
    [Symbol.asyncDispose]: async () => void (gateway.kill('SIGKILL') && (await exited)),
  };
}

/** Whether the node has a certificate of the authority with which the cluster was made. */
async function isCertified(stage: ProtectedCluster, id: string, ca: Buffer): Promise<boolean> {
  const port = Number((await addressOf(stage, id)).split(':')[1]);
  const socket = connect({ host: '127.0.0.1', port, ca });
  const isVerified = await once(socket, 'secureConnect').then(
    () => true,
    () => false,
  );
  socket.destroy();
  return isVerified;
}

async function healthOfNodes(stage: ProtectedCluster): Promise<ReadonlyMap<string, string>> {
  const { out } = await stage.run('member', 'list', '--json');
  const { nodes } = JSON.parse(out) as { nodes: { id: string; health: string }[] };
  return new Map(nodes.map(({ id, health }) => [id, health]));
}

async function isStandbyUp(stage: ProtectedCluster): Promise<boolean> {
  return (await healthOfNodes(stage)).get(STANDBY) === 'up';
}

describe.for([
  { service: 'key-value', size: 4, rows: KEY_VALUE_ROWS, open: valuesByCommands },
  { service: 'etcd', size: 1, rows: ETCD_ROWS, open: valuesByGateway },
] as const)('$service', ({ service, size, rows, open }) => {
  let original: ProtectedCluster;

  beforeAll(async () => {
    original = await ProtectedCluster.create(service, size);
    {
      await using values = await open(original);
      if (!((await values.put('acme/a', 'secret')) && (await values.put('plain', 'public'))))
        throw new Error(`a put has failed: ${original.said}`);
    }
    await original.finish();
  });
  afterAll(() => original[Symbol.asyncDispose]());

  test.for(rows)('$name', async ({ follow, loses = [] }) => {
    await using stage = original.copy();
    const options = await follow(stage);
    const { said } = stage;
    await stage.stopAll();
    await stage.startAll(options ?? {});

    await expect
      .poll(async () => new Set((await healthOfNodes(stage)).values()))
      .toEqual(new Set(['up']));
    await using values = await open(stage);
    expect([await values.get('plain'), await values.put('later', '1')]).toEqual(['public', true]);
    const { configuration } = JSON.parse(await stage.do('change', 'show', '--json')) as {
      configuration: Pick<Configuration, 'clients' | 'sealed' | 'standbys'>;
    };
    expect(configuration.sealed).toContain('acme/');
    const ca = readFileSync(original.path('old/ca.pem'));
    const ids = [...(await healthOfNodes(stage)).keys()];
    const has: Record<Protection, boolean> = {
      tls: !(await Promise.all(ids.map((id) => isCertified(stage, id, ca)))).includes(false),
      sealing: (await values.get('acme/a')) === 'secret' && (await values.put('acme/b', 'too')),
      removal: configuration.clients.every(({ name }) => name !== 'thief'),
      standby: configuration.standbys.length === 1,
    };
    expect(Object.keys(has).filter((name) => !has[name as Protection])).toEqual(loses);
    for (const lost of loses) expect(said).toMatch(LOSS_NAMED[lost]);
  });
});
