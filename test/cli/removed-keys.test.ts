/** G3, W1: a removed key stays removed, and a change that is only written down is not applied. */
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { toHex } from '../../src/base/bytes.ts';
import { BackupFixture, freeAddressFlags } from '../backup/backup-fixture.ts';

let stage: BackupFixture;

beforeAll(async () => {
  stage = new BackupFixture();
  await stage.do('init', stage.path('old'), '--service=etcd', ...(await freeAddressFlags(1)));
  await stage.start('old', ['node1']);
});
afterAll(() => stage[Symbol.asyncDispose]());

async function request(directory: string, ...flags: readonly string[]): Promise<string> {
  const file = stage.path(`${directory}.json`);
  writeFileSync(file, await stage.do('join', stage.path(directory), ...flags));
  return file;
}

const isListed = async (name: string): Promise<boolean> =>
  (await stage.do('client', 'list', '--json')).includes(`"name":"${name}"`);

test('client add makes a new key in place of a removed one, but not in a dry run', async () => {
  const file = stage.path('old/clients/shop.key');
  const add = ['client', 'add', 'shop', '--role=reader'];
  await stage.do(...add);
  const stolen = readFileSync(file, 'utf8');
  await stage.do('client', 'remove', 'shop');
  await stage.do(...add, '--dry-run');
  expect(readFileSync(file, 'utf8')).toBe(stolen);
  await stage.do(...add);
  expect(readFileSync(file, 'utf8')).not.toBe(stolen);
  expect(readFileSync(`${file}.removed-2`, 'utf8')).toBe(stolen);
  await stage.do('client', 'list', '--key=shop');
});

test('no other change lists a removed key', async () => {
  const [first, second] = [
    await request('a', '--client=till'),
    await request('b', '--client=till'),
  ];
  await stage.do('client', 'add', first, '--role=reader');
  const client = await stage.client('old', 'admin');
  const { publicKey } = (await client.configuration()).clients.find(({ name }) => name === 'till')!;
  await stage.do('client', 'replace', 'till', second);
  expect(await stage.fail(3, 'client', 'replace', 'till', first)).toMatch(
    /key of till was removed earlier.*new directory/u,
  );
  const edit = {
    type: 'add-client',
    name: 'x',
    role: 'reader',
    publicKey: toHex(publicKey),
  } as const;
  await expect(client.prepareChange(edit)).rejects.toMatchObject({ code: 'invalid-argument' });
  await expect(client.change(edit).next()).rejects.toThrow('removed earlier');
});

test('--output applies nothing, although one signature is enough', async () => {
  await stage.do('client', 'add', 'guest', '--role=reader');
  const [file, copy] = [stage.path('remove.json'), stage.path('copy.json')];
  await stage.do('client', 'remove', 'guest', '--output', file);
  await stage.do('change', 'submit', file, '--output', copy);
  expect([await isListed('guest'), existsSync(copy)]).toEqual([true, true]);
  await stage.do('change', 'submit', copy);
  expect(await isListed('guest')).toBe(false);
});

test.for([
  ['younger', false],
  ['older', true],
] as const)(
  'member remove, and a client that is %s than its node: stays %s',
  async ([name, stays]) => {
    const node = await request(name, ...(await freeAddressFlags(1)));
    const steps = [
      ['member', 'add', node, '--standby'],
      ['client', 'add', name, '--role=reader'],
    ];
    for (const step of stays ? steps.toReversed() : steps) await stage.do(...step);
    const said = await stage.fail(0, 'member', 'remove', name);
    expect([await isListed(name), said.includes('can still read')]).toEqual([stays, stays]);
  },
);

test('member replace exchanges the clients in one change, unless the name stays', async () => {
  const join = async (directory: string, name: string): Promise<string> => {
    const file = await request(directory, `--name=${name}`, ...(await freeAddressFlags(1)));
    appendFileSync(file, await stage.do('join', stage.path(directory), `--client=${name}`));
    return file;
  };
  const rolesOfSpares = async (): Promise<readonly string[]> => {
    const { clients } = JSON.parse(await stage.do('client', 'list', '--json')) as {
      clients: readonly { name: string; role: string }[];
    };
    return clients.flatMap(({ name, role }) => (name.startsWith('spare') ? `${name} ${role}` : []));
  };
  const first = await join('first', 'spare1');
  await stage.do('member', 'add', first, '--standby');
  await stage.do('client', 'add', first, '--role=writer:a/');
  const said = await stage.fail(0, 'member', 'replace', 'spare1', await join('second', 'spare2'));
  expect(said).toMatch(/client role .*spare2 reader,writer:PREFIX/u);
  expect(await rolesOfSpares()).toEqual(['spare2 reader']);
  const bare = await request('bare', '--name=spare3', ...(await freeAddressFlags(1)));
  await stage.fail(3, 'member', 'replace', 'spare2', bare, '--role=writer:b/');
  await stage.do('member', 'replace', 'spare2', await join('third', 'spare3'), '--role=writer:b/');
  const again = await join('fourth', 'spare3');
  await stage.fail(2, 'member', 'replace', 'spare3', again, '--role=reader');
  await stage.do('member', 'replace', 'spare3', again);
  expect(await rolesOfSpares()).toEqual(['spare3 writer:b/']);
});

test('client role names the rights that it takes away', async () => {
  await stage.do('client', 'add', 'narrowed', '--role=backup,reader,writer:a/');
  const change = (role: string) => stage.fail(0, 'client', 'role', 'narrowed', role);
  expect(await change('backup,reader,writer:a/,writer:b/')).not.toContain('loses');
  expect(await change('writer:b/')).toContain(
    'narrowed loses the right to read all keys, and to write all below a/, and to make backups',
  );
});

test('client add lists several clients in one change, and one bad request refuses all', async () => {
  const [one, two] = [await request('one', '--client=one'), await request('two', '--client=two')];
  const damaged = stage.path('damaged.json');
  writeFileSync(damaged, readFileSync(two, 'utf8').replace('"two"', '"too"'));
  const add = ['client', 'add', one, '--role=writer:one/', 'three', '--role=backup'];
  expect(await stage.fail(2, ...add, two)).toContain('3 clients and 2 roles');
  for (const bad of [damaged, one, 'admin']) await stage.fail(3, ...add, bad, '--role=reader');
  expect([await isListed('one'), existsSync(stage.path('old/clients/three.key'))]).toEqual([
    false,
    false,
  ]);
  const file = stage.path('several.json');
  await stage.do(...add, two, '--role=reader', '--output', file);
  expect(await stage.fail(0, 'change', 'sign', file)).toMatch(
    /role of client one +- +writer:one\/\n.*role of client three +- +backup\n.*role of client two +- +reader\n/su,
  );
  await stage.do('change', 'submit', file);
  expect([await isListed('one'), await isListed('two')]).toEqual([true, true]);
  await stage.do('backup', stage.path('by-three'), '--key=three');
});
