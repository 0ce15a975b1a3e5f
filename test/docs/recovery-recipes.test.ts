/**
 * Follows the recipes after which data, a key or a secret was missing, on real nodes.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import process from 'node:process';
import { connect } from 'node:tls';
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { BackupFixture, COUNTER_MACHINE, freeAddressFlags } from '../backup/backup-fixture.ts';
import { recipeOf } from './blocks.ts';
import { read } from './pages.ts';

const NODE = ['node1'];

/** The test starts and stops the nodes itself, and all run as its own user. */
const PROFILE = `tangaroa() { '${process.execPath}' '${CLI_MAIN_PATH}' "$@"; }
npx() { "$@"; }; runuser() { "\${@:4}"; }; systemctl() { :; }`;

/** Pastes a recipe into a shell, and returns its exit code. The fixture's cluster is in `old`. */
function paste({ cwd }: BackupFixture, recipe: string): Promise<unknown> {
  const script = `${PROFILE}\n${recipe.replaceAll('--cluster cluster', '--cluster old')}`;
  const env = { ...process.env, TANGAROA_CLUSTER: 'old', TANGAROA_TIMEOUT: '20s' };
  return new Promise((resolve) => {
    execFile('bash', ['-c', script], { cwd, env }, (error) => resolve(error?.code ?? 0));
  });
}

test('a change of the state machine restores no older backup, and keeps the key of node.client()', async () => {
  const options = { machine: COUNTER_MACHINE };
  await using stage = await BackupFixture.make(1);
  const [old] = await stage.start('old', NODE, options);
  const request = stage.path('node1.json');
  writeFileSync(request, await stage.do('join', stage.path('old/node1'), '--client=node1'));
  await stage.do('client', 'add', '--role=writer', request);
  const recipe = recipeOf('docs/embedding.md', 'backup last');
  expect(await paste(stage, recipe), 'a rehearsal').toBe(0);
  rmSync(stage.path('new'), { recursive: true });
  await (await old!.client()).propose('visits');

  await stage.stop('old', NODE);
  expect(await paste(stage, recipe)).not.toBe(0);
  expect(existsSync(stage.path('new'))).toBe(false);
  await stage.start('old', NODE, options);
  expect(await paste(stage, recipe)).toBe(0);
  await stage.stop('old', NODE);

  renameSync(stage.path('old/node1'), stage.path('tangaroa.old'));
  renameSync(stage.path('new/node1'), stage.path('tangaroa'));
  const key = stage.path('tangaroa/clients/node1.key');
  expect(existsSync(key)).toBe(false);
  const [, command = ''] = /`(cd [^`]*--no-clobber[^`]*)`/u.exec(read('docs/backups.md')) ?? [];
  const copy = command.replace('/var/lib/', './').replace('n1', 'node1');
  expect(await paste(stage, copy)).toBe(0);
  const [node] = await stage.start('', ['tangaroa'], options);
  const { result } = await (await node!.client()).propose('visits');
  expect(Buffer.from(result).toString()).toBe('2');

  writeFileSync(key, 'a newer key');
  await paste(stage, copy);
  expect(readFileSync(key, 'utf8')).toBe('a newer key');
});

test.for([
  ['the key-value service', undefined],
  ['a custom state machine', COUNTER_MACHINE],
] as const)('the state of %s is emptied only if the snapshot is intact', async ([, machine]) => {
  await using stage = await BackupFixture.make(1);
  await stage.start('old', NODE, { machine });
  const client = await stage.client('old');
  const count = async (): Promise<number> =>
    machine === undefined
      ? Number((await client.increment('visits')).value)
      : Number(Buffer.from((await client.propose('visits')).result).toString());
  await count();
  // Two backups, each followed by any write, truncate the log.
  for (const _ of [1, 2]) await stage.checkpoint(stage.path('scratch'), count);
  const { snapshots } = (await client.status('node1')).report;
  expect((snapshots as { logFrom: number }).logFrom).toBeGreaterThan(2);
  const recipe = recipeOf('docs/operations.md', 'state/').replaceAll(
    '/var/lib/tangaroa',
    'old/node1',
  );
  const filesIn = (folder: string): readonly string[] =>
    readdirSync(stage.path('old/node1', folder));

  await stage.stop('old', NODE);
  expect([await paste(stage, recipe), filesIn('state')]).toEqual([0, []]);
  await stage.start('old', NODE, { machine });
  expect(await count()).toBe(4);

  await stage.stop('old', NODE);
  for (const name of filesIn('snapshots'))
    writeFileSync(stage.path('old/node1/snapshots', name), 'damaged');
  const state = filesIn('state');
  expect([await paste(stage, recipe), filesIn('state')]).toEqual([3, state]);
  // The audit advises this.
  rmSync(stage.path('old/node1/snapshots'), { recursive: true });
  await stage.start('old', NODE, { machine });
  expect(await count()).toBe(5);
});

test('the steps of docs/sharing.md seal what a program writes between them', async () => {
  await using stage = await BackupFixture.make(1);
  await stage.start('old', NODE);
  const keyless = stage.path('keyless');
  for (const name of ['genesis.json', 'clients/writer.key'])
    cpSync(stage.path('old', name), stage.path('keyless', name));
  const steps = read('docs/sharing.md').match(/(?<=^tangaroa )seal (?:new|values)/gmu) ?? [];
  for (const [at, step] of steps.slice(0, 2).entries()) {
    await stage.do('put', `acme/${at}`, 'secret', '--cluster', keyless);
    await stage.do(...step.split(' '), 'acme/');
  }
  await stage.fail(7, 'put', 'acme/2', 'secret', '--cluster', keyless);
  expect(await stage.do('export', '--cluster', keyless)).not.toContain('"secret"');
  expect(await stage.do('get', 'acme/1')).toBe('secret\n');
});

test('after a restore, remote etcd clients need the new etcd.crt, or the node its old etcd.pem', async () => {
  await using stage = new BackupFixture();
  await using nodes = new RealCluster(stage.cwd);
  const flags = ['--service=etcd', '--encrypted', ...(await freeAddressFlags(1))];
  await stage.do('init', stage.path('old'), ...flags);
  const [port] = await findFreePorts('127.0.0.1', 1);
  const start = (cluster: string): Promise<unknown> =>
    nodes.spawn('node1', stage.path(cluster, 'node1'), [`--etcd=0.0.0.0:${port}`]).ready;
  const pem = readFileSync(stage.path('old/clients/writer.etcd.pem'));
  /** The answer to a read by a program that trusts `ca`, or the code of its error. */
  const readWith = async (ca: Buffer): Promise<unknown> => {
    const socket = connect({ host: '127.0.0.1', port, ca, cert: pem, key: pem });
    const body = '{"key":"YQ=="}';
    socket.write(
      `POST /v3/kv/range HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
    );
    return once(socket, 'data')
      .then(
        ([data]) => String(data).split('\r\n')[0],
        ({ code }: { code: string }) => code,
      )
      .finally(() => socket.destroy());
  };
  const expectServed = async (ca: Buffer): Promise<void> => {
    await expect.poll(() => readWith(ca)).toBe('HTTP/1.1 200 OK');
  };

  await start('old');
  await stage.do('backup', stage.path('kv'));
  const trusted = readFileSync(stage.path('old/node1/tls/etcd.crt'));
  await expectServed(trusted);
  await nodes.end('SIGTERM');
  for (const to of ['new', 'kept'])
    await stage.do('restore', stage.path('kv'), '--to', stage.path(to));

  await start('new');
  await stage.do('status', '--cluster', stage.path('new'));
  await expectServed(readFileSync(stage.path('new/node1/tls/etcd.crt')));
  expect(await readWith(trusted)).toMatch(/CERT|VERIFY/u);
  await nodes.end('SIGTERM');

  cpSync(stage.path('old/node1/tls/etcd.pem'), stage.path('kept/node1/tls/etcd.pem'));
  await start('kept');
  await expectServed(trusted);
  for (const file of ['tls/etcd.crt', 'tls/etcd.pem'])
    expect(read('docs/backups.md')).toContain(file);
});

test('the scratch cluster serves a backup in which a node has no client', async () => {
  await using stage = new BackupFixture();
  await using nodes = new RealCluster(stage.cwd);
  await stage.do('init', stage.path('old'), '--service=etcd', ...(await freeAddressFlags(1)));
  await nodes.spawn('node1', stage.path('old/node1')).ready;
  await stage.do('client', 'remove', 'node1');
  await stage.do('backup', stage.path('kv'));
  const [own, port] = await findFreePorts('127.0.0.1', 2);
  const recipe = recipeOf('docs/backups.md', '--to scratch').replace('7301', `${own}`);
  const [, restore = '', directory = ''] = /(.*) &&\s+tangaroa start (\S+)/u.exec(recipe) ?? [];
  expect(await paste(stage, restore.replace('/backup/', ''))).toBe(0);
  await nodes.spawn('scratch', stage.path(directory), [`--etcd=${port}`]).ready;
  const range = { method: 'POST', body: '{"key":"YQ=="}' };
  expect((await fetch(`http://127.0.0.1:${port}/v3/kv/range`, range)).status).toBe(200);
});

test('the nightly backup keeps a deleted key for a week, and removes nothing after a failure', async () => {
  await using stage = await BackupFixture.make(1);
  await stage.start('old', NODE);
  await stage.do('client', 'add', 'backup', '--role=backup');
  mkdirSync(stage.path('backup'));
  const recipe = recipeOf('docs/backups.md', 'tangaroa backup').replaceAll('/backup/', 'backup/');
  const night = (day: number) => paste(stage, `date() { echo 2030-01-0${day}T0000; }\n${recipe}`);
  const age = (day: number, days: number) => {
    const time = new Date(Date.now() - days * 86_400_000);
    utimesSync(stage.path(`backup/kv.2030-01-0${day}T0000`), time, time);
  };
  await stage.do('put', 'lost', 'value');
  expect(await night(1)).toBe(0);
  age(1, 7);
  await stage.do('delete', 'lost');
  expect(await night(2)).toBe(0);
  const exported = (name: string) => stage.do('export', '--backup', stage.path('backup', name));
  expect(await exported('kv')).toBe('');
  expect(await exported('kv.2030-01-01T0000')).toContain('lost');
  age(1, 9);
  expect(await night(3)).toBe(0);
  age(2, 9);
  rmSync(stage.path('old/clients/backup.key'));
  expect(await night(4)).not.toBe(0);
  expect(readdirSync(stage.path('backup'))).toEqual([
    'kv',
    'kv.2030-01-02T0000',
    'kv.2030-01-03T0000',
  ]);
});
