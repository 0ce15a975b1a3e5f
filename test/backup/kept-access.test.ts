/** B3: a restore returns no right that was revoked after its source. */
import { appendFileSync, cpSync, existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { toHex } from '../../src/base/bytes.ts';
import { restore } from '../../src/library/on-demand.ts';
import { readGenesis } from '../../src/storage/data-directory.ts';
import { BackupFixture, freeAddressFlags } from './backup-fixture.ts';

let stage: BackupFixture;
const at = (name: string): string => stage.path(name);

/** Adds a client whose key is not in the cluster's directory. */
async function addRemote(name: string, role: string): Promise<void> {
  writeFileSync(at(`${name}.json`), await stage.do('join', at('far'), '--client', name));
  await stage.do('client', 'add', at(`${name}.json`), `--role=${role}`);
}

beforeAll(async () => {
  stage = await BackupFixture.make(1);
  await stage.start('old', ['node1']);
  for (const name of ['thief', 'narrowed', 'renamed']) await addRemote(name, 'writer');
  for (const name of ['widened', 'moved']) await addRemote(name, 'writer:a/');
  await stage.do('backup', at('kv'));
  cpSync(at('old'), at('outdated'), { recursive: true, filter: (file) => !file.endsWith('node1') });

  await stage.do('client', 'remove', 'thief');
  await stage.do('client', 'role', 'narrowed', 'reader:a/');
  await stage.do('client', 'role', 'widened', 'writer');
  await stage.do('client', 'role', 'moved', 'writer:b/');
  await addRemote('planted', 'writer');
  const client = await stage.client('old', 'admin');
  const { publicKey } = client.known.clients.find(({ name }) => name === 'renamed')!;
  const by = { name: 'other', publicKey: toHex(publicKey) };
  for await (const _ of client.change({ type: 'replace-client', name: 'renamed', by }));
  await stage.do('change', 'set', '--sealed=secret/');
  await stage.do('client', 'add', 'ops', '--role=admin');
  await stage.do('client', 'remove', 'admin', '--key=ops');
  await stage.do('change', 'set', '--encrypted=yes');
  await stage.stop('old', ['node1']);
});
afterAll(() => stage[Symbol.asyncDispose]());

async function clientsOf(directory: string): Promise<string> {
  const { document } = await readGenesis(stage.path(directory, 'genesis.json'));
  return document.clients.map(({ name, role }) => `${name}=${role}`).join(' ');
}

const KEPT =
  'narrowed=reader:a/ ops=admin reader=reader renamed=writer widened=writer:a/ writer=writer';

test('the command and the library keep the stricter of both configurations', async () => {
  const said = await stage.fail(0, 'restore', at('kv'), '--to', at('command'));
  expect(said).toMatch(/^warning: these clients are left out.*: admin, moved and thief$/mu);
  expect(said).toMatch(/^warning: .*below secret\/ may be plain.*seal values .*secret\/$/mu);
  using _ = vi.spyOn(process, 'emitWarning').mockReturnValue();
  await restore([at('kv')], { cluster: at('old'), to: at('library') });
  for (const directory of ['command', 'library']) {
    expect(await clientsOf(directory)).toBe(KEPT);
    expect(existsSync(stage.path(directory, 'clients/admin.key'))).toBe(false);
    const { configuration } = await readGenesis(stage.path(directory, 'genesis.json'));
    expect(configuration).toMatchObject({ encrypted: true, sealed: ['secret/'] });
  }
});

test('without an administrator, the refusal names ways out that work', async () => {
  cpSync(at('old'), at('keyless'), { recursive: true });
  renameSync(at('keyless/clients/ops.key'), at('ops.key'));
  const command = (to: string) => ['restore', at('kv'), '--cluster', at('keyless'), '--to', at(to)];
  expect(await stage.fail(3, ...command('refused'))).toMatch(
    /no longer sign: admin.*--client NAME:admin for ops.*without epochs\.json.*--key/u,
  );
  await expect(restore([at('kv')], { cluster: at('keyless'), to: at('refused') })).rejects.toThrow(
    'without epochs.json',
  );
  expect(existsSync(at('refused'))).toBe(false);

  await stage.do(...command('named'), '--key', at('ops.key'));
  expect(await clientsOf('named')).toBe(KEPT);
  await stage.do(...command('rescued'), '--client=rescue:admin');
  expect(await clientsOf('rescued')).toContain('rescue=admin');
  rmSync(at('keyless/epochs.json'));
  expect(await stage.fail(0, ...command('undone'))).toContain('later changes are unknown');
  expect(await clientsOf('undone')).toMatch(/admin=admin.*thief=writer/u);
});

test('parties with different epochs.json are told so, and agree once they have the same', async () => {
  const files = ['a', 'b'].map((party) => at(`${party}.json`));
  for (const party of ['a', 'b']) {
    const flags = [`--name=${party}`, `--address=${party}.example:7101`];
    writeFileSync(at(`${party}.json`), await stage.do('join', at(party), ...flags));
  }
  const command = (party: string, cluster: string) => [
    ...['restore', at('kv'), '--to', at(party), '--cluster', at(cluster)],
    ...['--request', ...files],
  ];
  const sign = async (party: string, cluster: string): Promise<string> => {
    const { code, out, err } = await stage.run(...command(party, cluster), '--client=boss:admin');
    expect(code, err).toBe(0);
    appendFileSync(at(`${party}.json`), out);
    return err;
  };
  // The key of ops does not count, because only one party has it.
  expect(await stage.fail(3, ...command('a', 'old'))).toContain('no longer sign: admin');
  appendFileSync(at('a.json'), await stage.do('join', at('a'), '--client=boss'));
  const roles = '--client=boss:admin,thief:writer';
  expect(await stage.fail(3, ...command('a', 'old'), at('thief.json'), roles)).toContain(
    'thief.json is out of date',
  );

  await sign('a', 'old');
  expect(await sign('b', 'outdated')).toMatch(/a signed a different.*thief.*same epochs\.json/u);
  expect(existsSync(at('b/genesis.json'))).toBe(false);
  cpSync(at('old/epochs.json'), at('outdated/epochs.json'));
  await sign('b', 'outdated');
  expect(await sign('b', 'outdated')).toContain('that is a quorum');
  expect(await sign('a', 'old')).toContain('that is a quorum');
  expect(await clientsOf('a')).toBe(`boss=admin ${KEPT.replace('ops=admin ', '')}`);
  expect(await clientsOf('b')).toBe(await clientsOf('a'));
});

test('an etcd node regains no right to write, and no administrator signs alone again', async () => {
  await using etcd = new BackupFixture();
  const flags = ['--service=etcd', '--client=node1:writer:a/', ...(await freeAddressFlags(1))];
  await etcd.do('init', etcd.path('old'), ...flags);
  await etcd.start('old', ['node1']);
  await etcd.do('backup', etcd.path('kv'));
  await etcd.do('client', 'remove', 'node1');
  await etcd.do('client', 'add', 'second', '--role=signer');
  await etcd.do('change', 'set', '--administrators=2');
  const restored = async (to: string, ...more: string[]) => {
    await etcd.do('restore', etcd.path('kv'), '--to', etcd.path(to), ...more);
    return (await readGenesis(etcd.path(to, 'genesis.json'))).configuration;
  };
  const { administrators, clients } = await restored('held');
  expect(administrators).toBe(2);
  expect(clients.find(({ name }) => name === 'node1')?.role).toBe('reader:a/');
  expect((await restored('lowered', '--administrators=1')).administrators).toBe(1);

  // The number must not exceed the signers that remain, or nobody could change the new cluster.
  rmSync(etcd.path('old/clients/second.key'));
  expect((await restored('alone')).administrators).toBe(1);
  expect((await restored('rescued', '--client=rescue:admin')).administrators).toBe(1);
  expect((await restored('listed', '--client=second:signer')).administrators).toBe(2);
});
