/** L1, W1, P1: what `init` and `restore` choose, and what `doctor` says about other choices. No remote node is started. */
import { cpSync, readFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { formatHint } from '../../src/base/hint.ts';
import {
  checkUnsafeSettings,
  type ExaminedSettings,
} from '../../src/cli/doctor/unsafe-settings.ts';
import { readCluster, restore } from '../../src/library/index.ts';
import { createSealingKeyFile } from '../../src/storage/sealing-files.ts';
import type { GenesisDocument } from '../../src/wire/genesis.ts';
import { BackupFixture, freeAddressFlags } from '../backup/backup-fixture.ts';

const FAR = '192.0.2.1:7101';
const REMOTE = `--address=node1=${FAR}`;

let stage: BackupFixture;
beforeEach(() => void (stage = new BackupFixture()));
afterEach(() => stage[Symbol.asyncDispose]());

function summary(directory: string): string {
  const { encrypted, clients } = JSON.parse(
    readFileSync(stage.path(directory, 'genesis.json'), 'utf8'),
  ) as GenesisDocument;
  expect(clients.map(({ name }) => name)).toContain('admin');
  return `${encrypted === true ? 'encrypted' : 'plain'} ${clients.find(({ name }) => name === 'node1')?.role}`;
}

test.for([
  [['--nodes=1'], 'plain writer'],
  [['--address=localhost:7101', '--address=[::1]:7102'], 'plain writer'],
  [[REMOTE], 'encrypted reader'],
  [['--address=127.0.0.1:7101', '--address=127.example:7102'], 'encrypted reader'],
  [[REMOTE, '--unencrypted'], 'plain reader'],
  [[REMOTE, '--tls'], 'plain reader'],
  [[REMOTE, '--protocol=raft'], 'encrypted writer'],
  [[REMOTE, '--client=node1:writer:a/'], 'encrypted writer:a/'],
] as const)('L1, W1: init %s makes a cluster that is %s', async ([flags, expected]) => {
  await stage.do('init', stage.path('old'), '--service=etcd', ...flags);
  expect(summary('old')).toBe(expected);
});

test('init says how programs can write, and what needs plain links', async () => {
  const { err } = await stage.run('init', stage.path('old'), '--service=etcd', REMOTE);
  expect(err).toMatch(
    /--unencrypted.*gateway .* --key writer.*client role .*node1 reader,writer:PREFIX/su,
  );
});

test('P1: init refuses a client without a role', async () => {
  expect(await stage.fail(2, 'init', stage.path('old'), '--client=shop')).toContain(
    "'shop' has no role",
  );
});

test(
  'L1, W1: a restore or a move to another machine gets the defaults of init',
  { tags: 'long' },
  async () => {
    await stage.do('init', stage.path('old'), '--service=etcd', ...(await freeAddressFlags(1)));
    await stage.start('old', ['node1']);
    const backup = stage.path('backup');
    await stage.do('backup', backup);
    const restored = async (to: string, ...flags: string[]): Promise<string> => {
      await stage.do('restore', backup, '--to', stage.path(to), ...flags);
      return summary(to);
    };
    expect(await restored('same')).toBe('plain writer');
    expect(await restored('far', REMOTE)).toBe('encrypted reader');
    expect(await restored('plain', REMOTE, '--unencrypted')).toBe('plain reader');
    for (const unencrypted of [false, true]) {
      const to = `library-${unencrypted}`;
      await restore([backup], {
        cluster: stage.path('old'),
        to: stage.path(to),
        addresses: { node1: FAR },
        unencrypted,
      });
      expect(summary(to)).toBe(`${unencrypted ? 'plain' : 'encrypted'} reader`);
    }
    const { err } = await stage.run('member', 'move', 'node1', FAR, '--dry-run');
    expect(err).toMatch(/links are encrypted.*can only read through node1/su);
    const admin = await stage.client('old', 'admin');
    const { configuration } = await admin.prepareChange({
      type: 'move-member',
      id: 'node1',
      address: FAR,
    });
    expect(configuration.encrypted).toBe(true);
    expect(configuration.clients.find(({ name }) => name === 'node1')?.role).toBe('reader');
  },
);

test(
  'L1: a restore keeps plain links only if the whole directory shows that there was no authority',
  { tags: 'long' },
  async () => {
    await stage.do('init', stage.path('old'), ...(await freeAddressFlags(1)));
    await stage.start('old', ['node1']);
    await stage.do('backup', stage.path('backup'));
    await stage.do(
      'restore',
      stage.path('backup'),
      '--to',
      stage.path('far'),
      REMOTE,
      '--unencrypted',
    );
    for (const file of ['genesis.json', 'clients/admin.key'])
      cpSync(stage.path('far', file), stage.path('rest', file));
    const log = stage.path('far/node1');
    const links = async (to: string, cluster: string, ...flags: string[]): Promise<string> => {
      const words = [log, '--to', stage.path(to), '--cluster', stage.path(cluster), ...flags];
      const said = await stage.fail(0, 'restore', ...words);
      const isEncrypted = summary(to).startsWith('encrypted');
      expect(said.includes('whether the old cluster had TLS')).toBe(isEncrypted);
      return isEncrypted ? 'encrypted' : 'plain';
    };
    expect(await links('whole', 'far')).toBe('plain');
    expect(await links('partial', 'rest')).toBe('encrypted');
    expect(await links('lost', 'nowhere', '--client=admin:admin')).toBe('encrypted');
    expect(await links('asked', 'rest', '--unencrypted')).toBe('plain');
    using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    await restore([log], { cluster: stage.path('rest'), to: stage.path('library') });
    expect(summary('library')).toMatch(/^encrypted/u);
    expect(warn.mock.calls.map(([text]) => text).join()).toContain(
      'whether the old cluster had TLS',
    );
  },
);

async function findings(
  flags: readonly string[],
  changed: Partial<ExaminedSettings> = {},
): Promise<readonly string[]> {
  const directory = stage.path('old');
  await stage.do('init', directory, '--service=etcd', ...flags);
  const { document, configuration } = (await readCluster(directory, 'admin')).genesis;
  if (flags.includes('--name=sealed')) await createSealingKeyFile(directory, 'a/');
  return checkUnsafeSettings({
    directory,
    document,
    configuration,
    demandsTls: false,
    ...changed,
  }).map(
    ({ verdict, text, advice }) => `${verdict}: ${formatHint(text)}; ${formatHint(advice ?? '')}`,
  );
}

test.for<[string[], Partial<ExaminedSettings>, RegExp[]]>([
  [[], {}, []],
  [[REMOTE], {}, []],
  [[REMOTE, '--client=node1:writer:a/'], {}, []],
  [[REMOTE, '--unencrypted'], { demandsTls: true }, []],
  [[REMOTE, '--unencrypted'], {}, [/^warning.*tangaroa change set --encrypted yes/u]],
  [[REMOTE, '--client=node1:writer'], {}, [/^warning.*tangaroa client role node1 reader/u]],
  [
    [REMOTE],
    { document: { protocol: 'tangaroa', service: 'etcd', edition: 4 } },
    [/^warning.*compactor.*tangaroa restore/u],
  ],
  [['--client=admin:admin,shop:writer'], {}, [/^ok.*tangaroa client role shop /u]],
  [['--name=sealed'], {}, [/^warning.*tangaroa change set --sealed a\//u]],
])('doctor names the unsafe settings of init %s %j', async ([flags, changed, expected]) => {
  expect(await findings(flags, changed)).toEqual(
    expected.map((each) => expect.stringMatching(each) as string),
  );
});
