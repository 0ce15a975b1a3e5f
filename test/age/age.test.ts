/**
 * Does to old clusters what an operator does. They are one year old, or fifty at the full size, which prints the CPU
 * time, peak memory and duration of each process. `TEST_AGE_PERCENT` sets another share of the fifty years, which
 * shows whether costs grow faster than the data. `TEST_AGE_KEEP=DIRECTORY` keeps the clusters there, so that `-t`
 * can repeat a late phase alone.
 *
 * @module-tag long
 */
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { RealGateway } from '../../scripts/lib/cluster/real-gateway.ts';
import { limits } from '../../src/base/limits.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import type { ServiceName } from '../../src/wire/service.ts';
import { SEALED_PREFIX, writeOldCluster, type Age, type OldCluster } from './old-cluster.ts';
import { Operator } from './operator.ts';
import { IS_FULL_SIZE, sized } from '../support/size.ts';

const YOUNG: Age = {
  rounds: 5,
  convictions: 5,
  clients: 3,
  sessions: 20,
  sealingKeys: 3,
  recentRounds: 1,
  recentTerms: 5,
  recentWrites: 20,
};

/** Ten times five busy years, with two changes and a sealing key each week, and a conviction each month. */
const FULL: Age = {
  rounds: 1_040,
  convictions: 600,
  // The others are those of the genesis, and those that the test adds.
  clients: limits.clientsMax - 8,
  sessions: 100_000,
  sealingKeys: 2_600,
  recentRounds: 10,
  recentTerms: 10_000,
  recentWrites: sized(25_000, 130_000),
};

const KEEP = process.env['TEST_AGE_KEEP'];
const PERCENT = Number(process.env['TEST_AGE_PERCENT'] ?? sized(2, 100));
const shrunk = <T extends Partial<Age>>(age: T): T =>
  Object.fromEntries(
    Object.entries(age).map(([name, count]) => [name, Math.ceil((count * PERCENT) / 100)]),
  ) as unknown as T;

/** An old cluster, and what is done to it. Each phase is a test, because a run gives up if no test ends for ten minutes. */
interface Scene {
  readonly operator: Operator;
  readonly age: Age;
  readonly old: OldCluster;
}
type Phases = Readonly<Record<string, (scene: Scene) => Promise<void>>>;

// The first phases see the log at its longest, because the first backup truncates it.
const KEY_VALUE_PHASES: Phases = {
  'doctor and audit': audit,
  'restore from stopped nodes': restoreFromNodes,
  'start, repair and rebuild': recover,
  'reads, writes, receipts, and a client that has only the genesis': useData,
  'status, evidence and the dashboard': inspect,
  'commands that keep running': follow,
  'changes of clients and settings': changeClients,
  'changes of nodes': changeNodes,
  'a new node': replaceNode,
  'backups and their restore': backUpAndRestore,
  'a certificate authority': certify,
};
const ETCD_PHASES: Phases = {
  'repair, rebuild, leases and revisions': useEtcd,
  'a gateway': useGateway,
  'a backup and its restore': restoreEtcd,
};
const ETCD: Age = { ...YOUNG, convictions: 0 };

// A snapshot is due after 16 MiB of entries. Only the full size has as much without padding.
describePhases(
  'key-value',
  { ...shrunk(FULL), recentPaddingBytes: sized(16 * 2 ** 20, 0) },
  KEY_VALUE_PHASES,
);
describePhases(
  'etcd',
  { ...ETCD, ...shrunk({ sessions: 100_000, recentWrites: 20_000 }) },
  ETCD_PHASES,
);

function describePhases(service: ServiceName, age: Age, phases: Phases): void {
  describe(`an old ${service} cluster`, { timeout: sized(540_000, 3_600_000) }, () => {
    let operator: Operator;
    beforeAll(() => {
      const kept = KEEP === undefined ? null : join(KEEP, service);
      operator = new Operator(IS_FULL_SIZE, kept);
      return () => operator.close();
    });
    test('is generated', async () => {
      const old = await writeOldCluster(operator.path('old'), service, age);
      writeFileSync(operator.path('old.json'), JSON.stringify(old));
      expect(old.index).toBeGreaterThan(2 ** 32);
    });
    test.for(Object.entries(phases))('%s', ([, phase]) => {
      const old = JSON.parse(readFileSync(operator.path('old.json'), 'utf8')) as OldCluster;
      return phase({ operator, age, old });
    });
  });
}

const freePort = async (): Promise<string> => `${(await findFreePorts('127.0.0.1', 1))[0]}`;
const lines = (text: string): readonly string[] => text.trimEnd().split('\n');

async function audit({ operator, old }: Scene): Promise<void> {
  const store = operator.path('old', 'node1');
  await operator.do('doctor', store);
  expect(await operator.do('audit', store)).toContain(`certified up to entry ${old.index}`);
}

async function restoreFromNodes({ operator, old }: Scene): Promise<void> {
  const stores = ['node1', 'node2'].map((id) => operator.path('old', id));
  const to = ['--to', operator.path('dry'), '--key', 'admin', '--dry-run'];
  const { code, out, err } = await operator.run('restore', ...stores, ...to);
  expect([code, out + err]).toEqual([0, expect.stringContaining(`${old.index}`)]);
}

async function recover({ operator }: Scene): Promise<void> {
  rmSync(operator.path('old/node2/log/CURRENT'));
  rmSync(operator.path('old/node3/state'), { recursive: true });
  for (const [at, purpose] of ['start', 'repair', 'rebuild'].entries()) {
    await operator.start(purpose, operator.path('old', `node${at + 1}`));
    await operator.stop();
  }
}

/** Starts the voters that do not run yet. The first has a dashboard, whose port is returned. */
async function runVoters({ operator, old }: Scene, count = old.voters.length): Promise<string> {
  const admin = await freePort();
  const [first] = await Promise.all(
    old.voters
      .slice(0, count)
      .map((id, at) =>
        operator.start('all that follows', operator.path('old', id), at === 0 ? { admin } : {}),
      ),
  );
  return first!.admin!;
}

async function useData(scene: Scene): Promise<void> {
  const { operator, age, old } = scene;
  await runVoters(scene);
  const receipt = operator.path('receipt.json');
  const revision = await operator.do('put', 'new', 'value', '--receipt', receipt);
  expect(Number.parseInt(revision)).toBeGreaterThan(old.index);
  expect(await operator.do('receipt', 'verify', receipt, '--of', 'new')).toContain('writer');
  expect(await operator.do('increment', 'counter')).toBe('1\n');
  expect(await operator.do('delete', 'session/1')).toBe('deleted\n');
  const file = operator.path('input.json');
  writeFileSync(
    file,
    JSON.stringify({
      if: [{ key: 'new', revision: revision.trim() }],
      then: [{ type: 'put', key: 'txn', value: 'yes' }],
    }),
  );
  expect(await operator.do('txn', file)).toMatch(/^then/u);
  writeFileSync(file, JSON.stringify({ key: `${SEALED_PREFIX}a`, value: 'hidden' }));
  await operator.do('import', file);
  await operator.do('seal', 'values', SEALED_PREFIX);
  await operator.do('seal', 'rotate', SEALED_PREFIX);
  await operator.do('seal', 'new', 'private/');
  expect(await operator.do('scan', '--prefix', SEALED_PREFIX)).toContain('hidden');
  expect(lines(await operator.do('export', '--prefix', 'session/'))).toHaveLength(age.sessions - 1);

  const young = operator.path('young');
  for (const name of ['genesis.json', 'clients'])
    cpSync(operator.path('old', name), `${young}/${name}`, { recursive: true });
  expect(await operator.do('get', 'last', '--cluster', young)).toBe(`${age.recentWrites}\n`);
  expect(existsSync(`${young}/epochs.json`)).toBe(true);
}

async function inspect(scene: Scene): Promise<void> {
  const { operator, age, old } = scene;
  const admin = await runVoters(scene);
  for (const command of ['status', 'member list']) {
    const out = await operator.do(...command.split(' '));
    for (const id of old.voters) expect(out).toContain(id);
  }
  await operator.do('why');
  expect(await operator.do('client', 'list')).toContain(`app-${age.clients - 1}`);
  const file = operator.path('evidence.jsonl');
  const pieces = age.convictions * limits.evidencePerCulpritMax;
  const listed = await operator.do('evidence', 'list', '--json');
  expect(listed).toContain('"unproven":[]');
  const piece = /"id":"([0-9a-f]+)"/u.exec(listed)![1]!;
  expect(await operator.do('evidence', 'show', piece)).toContain('node4');
  await operator.do('evidence', 'export', '--output', file);
  expect(lines(readFileSync(file, 'utf8'))).toHaveLength(
    Math.min(pieces, limits.evidencePerReportMax),
  );
  await operator.do('evidence', 'verify', file);
  await operator.do(
    'keys',
    'check',
    operator.path('old/clients/admin.key'),
    '--cluster',
    operator.path('old'),
  );
  for (const page of ['', 'status', 'history', 'metrics', 'readyz']) {
    const answer = await fetch(`http://127.0.0.1:${admin}/${page}`);
    expect([page, answer.status]).toEqual([page, 200]);
    const text = await answer.text();
    if (page === 'status') for (const id of old.voters) expect(text).toContain(id);
  }
}

async function follow(scene: Scene): Promise<void> {
  const { operator, age } = scene;
  await runVoters(scene);
  expect(await operator.firstOutput('watch', 'last')).toBe(`${age.recentWrites}\n`);
  expect(await operator.firstOutput('evidence', 'watch')).toContain('node4');
}

async function changeClients(scene: Scene): Promise<void> {
  const { operator } = scene;
  await runVoters(scene);
  await operator.do('client', 'add', '--role=writer', 'shop');
  await operator.do('client', 'role', 'shop', 'admin');
  await operator.do('change', 'set', '--request-timeout', '2s', '--administrators', '2');
  const file = operator.path('change.json');
  await operator.run('change', 'set', '--administrators', '1', '--output', file);
  await operator.do('change', 'sign', file, '--key', 'shop');
  await operator.do('change', 'submit', file);
  const request = operator.path('shop.json');
  writeFileSync(request, await operator.do('join', operator.path('shop'), '--client', 'shop'));
  await operator.do('client', 'replace', 'shop', request, '--key', 'admin');
  await operator.do('client', 'remove', 'shop', '--key', 'admin');
  expect(await operator.do('client', 'list')).not.toContain('shop');
}

/** Makes the directory of a new node, and returns the file with its request. */
async function requestToJoin(operator: Operator, name: string): Promise<string> {
  const [request, address] = [operator.path(`${name}.json`), `127.0.0.1:${await freePort()}`];
  writeFileSync(request, await operator.do('join', operator.path(name), '--address', address));
  return request;
}

async function changeNodes(scene: Scene): Promise<void> {
  const { operator } = scene;
  await runVoters(scene);
  await operator.do('leader', 'transfer', 'node2');
  await operator.do('member', 'rotate-key', 'node3');
  await operator.do('member', 'add', await requestToJoin(operator, 'absent'), '--wait', '0');
  await operator.do('change', 'cancel');
  await operator.do(
    'member',
    'add',
    await requestToJoin(operator, 'spare'),
    '--standby',
    '--wait',
    '0',
  );
  const address = `127.0.0.1:${await freePort()}`;
  await operator.do('member', 'move', 'spare', address);
  expect(await operator.do('member', 'list')).toContain(address);
  await operator.do('member', 'remove', 'spare');
}

async function replaceNode(scene: Scene): Promise<void> {
  const { operator, old } = scene;
  await runVoters(scene);
  const [store, request] = [operator.path('node5'), await requestToJoin(operator, 'node5')];
  await operator.do('member', 'replace', old.voters[3]!, request, '--wait', '0');
  const { out, err } = await operator.run('change', 'show');
  await operator.do('join', store, '--from', /127\.0\.0\.1:\d+\/[0-9a-f]+/u.exec(out + err)![0]);
  await operator.start('join', store);
  await operator.do('change', 'show', '--wait', '1h');
  expect(await operator.do('member', 'list')).not.toContain(old.voters[3]);
  await operator.stop([store]);
}

async function backUpAndRestore(scene: Scene): Promise<void> {
  const { operator, age } = scene;
  // The fourth voter has been replaced.
  await runVoters(scene, 3);
  const backup = operator.path('backup');
  await operator.do('backup', backup, '--key', 'admin');
  await operator.do('put', 'after', 'backup');
  await operator.do('backup', backup, '--key', 'admin');
  await operator.stop();
  await operator.do('audit', backup);
  expect(await operator.do('export', '--backup', backup, '--prefix', 'after')).toContain('backup');
  const restored = await restoreToOneNode(operator, backup);
  await operator.start('restored', `${restored}/node1`);
  expect(await operator.do('get', 'last', '--cluster', restored)).toBe(`${age.recentWrites}\n`);
}

async function certify({ operator }: Scene): Promise<void> {
  await operator.do('cert', 'create');
  const [store, file] = [operator.path('old', 'node1'), operator.path('certificate.json')];
  writeFileSync(file, await operator.do('cert', 'request', store));
  writeFileSync(file, await operator.do('cert', 'issue', file));
  await operator.do('cert', 'accept', store, file);
  expect(existsSync(operator.path('old', 'ca.pem'))).toBe(true);
}

async function restoreToOneNode(operator: Operator, source: string): Promise<string> {
  const to = operator.path('new');
  const address = `node1=127.0.0.1:${await freePort()}`;
  await operator.do(
    'restore',
    source,
    '--to',
    to,
    '--key',
    'admin',
    '--address',
    address,
    '--allow-faults',
    '0',
  );
  return to;
}

interface EtcdAnswer {
  readonly header: { readonly revision: string };
  readonly kvs: readonly { readonly value: string }[];
  readonly count: string;
  readonly leases: readonly unknown[];
}

const SESSIONS = { key: btoa('session/'), range_end: btoa('session0'), count_only: true };

/** Starts a node, unless it runs, and returns a function that calls its etcd port. */
async function startEtcd(operator: Operator, purpose: string, store: string) {
  const { etcd } = await operator.start(purpose, store, { etcd: await freePort() });
  return async (name: string, body: object): Promise<EtcdAnswer> => {
    const answer = await fetch(`http://127.0.0.1:${etcd}/v3/${name}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    const text = await answer.text();
    expect(answer.status, text).toBe(200);
    return JSON.parse(text) as EtcdAnswer;
  };
}

async function useEtcd({ operator, age }: Scene): Promise<void> {
  const store = operator.path('old', 'node1');
  rmSync(`${store}/log/CURRENT`);
  rmSync(`${store}/state`, { recursive: true });
  const call = await startEtcd(operator, 'repair, rebuild, and serve', store);
  const put = await call('kv/put', { key: btoa('new'), value: btoa('value') });
  const revision = Number(put.header.revision);
  expect(revision).toBeGreaterThan(2 ** 32);
  const past = await call('kv/range', { key: btoa('last'), revision: revision - age.recentWrites });
  expect(atob(past.kvs[0]!.value)).toBe('1');
  expect((await call('lease/leases', {})).leases).toHaveLength(age.sessions);
  await call('lease/revoke', { ID: 1 });
  await call('kv/compaction', { revision, physical: true });
  expect((await call('kv/range', SESSIONS)).count).toBe(`${age.sessions - 1}`);
}

async function useGateway({ operator, age }: Scene): Promise<void> {
  await operator.start('gateway', operator.path('old', 'node1'));
  await using gateway = await RealGateway.start({ directory: operator.path('old') }, 'writer');
  const changes = await gateway.watch('last');
  expect(await gateway.get('last')).toBe(`${age.recentWrites}`);
  await gateway.put('last', 'through a gateway');
  expect((await changes.next()).value).toBe('through a gateway');
  await changes.return();
}

async function restoreEtcd({ operator, age }: Scene): Promise<void> {
  await operator.start('backup', operator.path('old', 'node1'));
  await operator.do('backup', operator.path('backup'), '--key', 'admin');
  await operator.stop();
  const restored = await restoreToOneNode(operator, operator.path('backup'));
  const call = await startEtcd(operator, 'restored', `${restored}/node1`);
  expect((await call('kv/range', SESSIONS)).count).toBe(`${age.sessions - 1}`);
}
