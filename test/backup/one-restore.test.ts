/**
 * B3: the command and the library give the same warnings for the same sources.
 *
 * @module-tag long
 */
import { cpSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { restore } from '../../src/library/index.ts';
import { readGenesis } from '../../src/storage/data-directory.ts';
import { ProtectedCluster } from './protected-cluster.ts';

let original: ProtectedCluster;

beforeAll(async () => {
  original = await ProtectedCluster.create('key-value', 4);
  await original.do('put', 'acme/a', 'secret');
  await original.finish();
});
afterAll(() => original[Symbol.asyncDispose]());

const NO_CERTIFICATES = 'the new nodes get no certificates';
const ALWAYS = ['has no standbys', 'does not replace voters automatically'];
const ONE_LOG = ['may lack acknowledged writes', 'node2, node3 and node4 are a quorum'];
const LEFT_OUT = 'were revoked after the source: thief';

interface Scene {
  readonly name: string;
  readonly sources: readonly string[];
  readonly prepare?: (stage: ProtectedCluster) => unknown;
  /** One text of each warning of the command. */
  readonly warnings: readonly string[];
}

const SCENES: readonly Scene[] = [
  { name: 'a backup', sources: ['backup'], warnings: [...ALWAYS, LEFT_OUT] },
  { name: 'two current logs', sources: ['hosts/node1', 'hosts/node2'], warnings: ALWAYS },
  { name: 'one old log', sources: ['log'], warnings: [...ONE_LOG, ...ALWAYS, LEFT_OUT] },
  {
    name: 'a log that passes the end of its epoch',
    sources: ['log'],
    prepare: (stage) => stage.addStaleEntry(),
    warnings: ['their epoch had already ended', ...ONE_LOG, ...ALWAYS, LEFT_OUT],
  },
  {
    name: 'a backup, without sealing keys',
    sources: ['backup'],
    prepare: (stage) => rmSync(stage.path('old/sealing'), { recursive: true }),
    warnings: [...ALWAYS, LEFT_OUT, 'no sealing key for acme/'],
  },
  {
    name: "a backup, with only an administrator's key and the genesis",
    sources: ['backup'],
    prepare: (stage) => {
      for (const name of ['ca.key', 'ca.pem', 'sealing', 'epochs.json', 'clients/writer.key'])
        rmSync(stage.path('old', name), { recursive: true });
    },
    warnings: [...ALWAYS, 'later changes are unknown', 'has no TLS', 'no sealing key for acme/'],
  },
  {
    name: 'logs that need a second signer, whose key is lost',
    sources: ['hosts/node1', 'hosts/node2', 'hosts/node3'],
    prepare: async (stage) => {
      await stage.startAll();
      await stage.do('client', 'add', 'second', '--role=admin');
      await stage.do('change', 'set', '--administrators=2', '--key=admin');
      await stage.stopAll();
      rmSync(stage.path('old/clients/second.key'));
    },
    warnings: [...ALWAYS, 'no key of second is here'],
  },
];

test.for(SCENES)('B3: the warnings for $name', async ({ sources, prepare, warnings }) => {
  await using prepared = original.copy();
  await prepare?.(prepared);
  const allowLoss = sources.includes('log');
  /** Each restore gets its own copy, because it retires the sources. */
  const warningsOf = async (
    work: (stage: ProtectedCluster, paths: readonly string[]) => Promise<readonly string[]>,
  ): Promise<readonly string[]> => {
    await using stage = prepared.copy();
    const texts = await work(
      stage,
      sources.map((source) => stage.path(source)),
    );
    return texts.map((text) => text.replace('warning: ', '').replaceAll(stage.cwd, ''));
  };
  const ofCommand = (...flags: readonly string[]): Promise<readonly string[]> =>
    warningsOf(async (stage, paths) => {
      const { code, out, err } = await stage.run(
        'restore',
        ...paths,
        '--to',
        stage.path('new'),
        ...flags,
        ...(allowLoss ? ['--allow-loss'] : []),
      );
      expect(code, err).toBe(0);
      if (!flags.includes('--json')) return err.match(/^warning: .*/gmu) ?? [];
      expect(err).toBe('');
      return (JSON.parse(out) as { warnings: string[] }).warnings;
    });
  const expected = await ofCommand();
  expect(expected).toEqual(warnings.map((text) => expect.stringContaining(text) as string));
  for (const flags of [['--json'], ['--dry-run'], ['--dry-run', '--json']])
    expect(await ofCommand(...flags)).toEqual(expected);

  const ofLibrary = await warningsOf(async (stage, paths) => {
    using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    await restore(paths, { cluster: stage.path('old'), to: stage.path('new'), allowLoss });
    return warn.mock.calls.map(([text]) => String(text));
  });
  // The library issues no certificates, even if it has ca.key.
  const isUncertified = (text: string): boolean => text.includes(NO_CERTIFICATES);
  expect(ofLibrary.filter(isUncertified)).toHaveLength(1);
  expect(
    expected.some(isUncertified) ? ofLibrary : ofLibrary.filter((text) => !isUncertified(text)),
  ).toEqual(expected);
});

test('only the library copies secrets from a directory without the genesis document', async () => {
  await using stage = original.copy();
  rmSync(stage.path('old/genesis.json'));
  const key = ['--key', stage.path('old/clients/admin.key')];
  await stage.do('restore', stage.path('backup'), '--to', stage.path('command'), ...key);
  using _ = vi.spyOn(process, 'emitWarning').mockReturnValue();
  await restore([stage.path('backup')], { cluster: stage.path('old'), to: stage.path('library') });
  expect(['command', 'library'].map((to) => existsSync(stage.path(to, 'sealing')))).toEqual([
    false,
    true,
  ]);
});

test('without ca.key, the command refuses to lose TLS, but not in a dry run, and the library warns', async () => {
  await using stage = original.copy();
  rmSync(stage.path('old/ca.key'));
  const command = ['restore', stage.path('backup'), '--to', stage.path('new')];
  expect(await stage.do(...command, '--dry-run', '--json')).toContain(
    'put it there for this command',
  );
  expect(await stage.fail(8, ...command)).toContain('put it there for this command');
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  await restore([stage.path('backup')], { cluster: stage.path('old'), to: stage.path('new') });
  expect(warn.mock.calls.map(([text]) => text).join()).toContain('the new cluster has no TLS');
});

test("W14: a restore warns that an etcd client's older certificates may work again", async () => {
  await using stage = await ProtectedCluster.create('etcd', 1);
  await stage.do('backup', stage.path('before'));
  writeFileSync(
    stage.path('writer.json'),
    await stage.do('join', stage.path('program'), '--client=writer'),
  );
  await stage.do('client', 'replace', 'writer', stage.path('writer.json'));
  await stage.do('backup', stage.path('after'));
  const dryRun = (source: string) =>
    stage.do('restore', stage.path(source), '--to', stage.path('new'), '--dry-run', '--json');
  expect(await dryRun('before')).not.toContain('forgets');
  expect(await dryRun('after')).toContain('forgets when writer got a new key');
});

test('G3: a new key for one of two signers gets a warning, and two signers stay', async () => {
  await using stage = original.copy();
  await SCENES.at(-1)?.prepare?.(stage);
  rmSync(stage.path('old/clients/admin.key'));
  const command = [
    'restore',
    stage.home('node1'),
    stage.home('node2'),
    '--client=admin:admin',
    '--to',
    stage.path('new'),
  ];
  expect((await stage.run(...command, '--client=second:admin', '--dry-run')).err).not.toContain(
    'must sign',
  );
  expect((await stage.run(...command)).err).toContain('nobody can ever change the new cluster');
  const { configuration } = await readGenesis(stage.path('new/genesis.json'));
  expect(configuration.administrators).toBe(2);
});

test('B2: audit and restore --request refuse a log that passes the end of its epoch', async () => {
  await using stage = original.copy();
  await stage.addStaleEntry();
  const together = ['--to', stage.path('new'), '--request', stage.path('spare.json')];
  for (const command of [
    ['audit', stage.path('log')],
    ['restore', stage.path('log'), ...together],
  ])
    expect(await stage.fail(13, ...command)).toContain('restore without --request');
  // The node may have saved the proof of that end itself.
  cpSync(stage.path('old/epochs.json'), stage.path('log/epochs.json'));
  const alone = ['--cluster', stage.path('lost'), '--to', stage.path('new'), '--dry-run'];
  const { code, err } = await stage.run('restore', stage.path('log'), ...alone);
  expect([code, err]).toEqual([
    0,
    expect.stringMatching(/already ended.*after the source: thief/su),
  ]);
});

test("B3: a directory without a signer's key may have missed a removal, and the restore says so", async () => {
  await using stage = original.copy();
  cpSync(stage.path('backup/epochs.json'), stage.path('old/epochs.json'));
  rmSync(stage.path('old/clients/admin.key'));
  const flags = ['--to', stage.path('new'), '--client=admin:admin', '--dry-run'];
  const { err } = await stage.run('restore', stage.path('backup'), ...flags);
  expect(err).toContain('later changes are unknown');
});

test('B3: damaged proofs of epochs may hide a removal, and the restore says so', async () => {
  await using stage = original.copy();
  const epochs = Array.from({ length: 20 }, () => 'AAAA');
  writeFileSync(stage.path('old/epochs.json'), JSON.stringify({ epochs }));
  const flags = ['--to', stage.path('new'), '--dry-run'];
  const { err } = await stage.run('restore', stage.path('backup'), ...flags);
  expect(err).toContain('later changes are unknown');
});
