/**
 * B3, B4: what a restore says about its source, its signers, TLS, and the next step.
 *
 * @module-tag long
 */
import { appendFileSync, chmodSync, cpSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { restore } from '../../src/library/index.ts';
import { readGenesis } from '../../src/storage/data-directory.ts';
import { BackupFixture, COUNTER_MACHINE, freeAddressFlags } from './backup-fixture.ts';

const NODE = ['node1'];

/** The warnings of a dry run. */
async function warningsOf(stage: BackupFixture, source: string, ...flags: string[]) {
  const to = ['--to', stage.path('new'), '--dry-run', '--json'];
  const out = await stage.do('restore', stage.path(source), ...to, ...flags);
  return (JSON.parse(out) as { warnings: string[] }).warnings;
}

/** Makes a party's node key in `together`, and returns the flags of its `restore`. */
async function joinRestore(stage: BackupFixture): Promise<readonly string[]> {
  const [directory, file] = [stage.path('together'), stage.path('node1.json')];
  const address = await freeAddressFlags(1);
  writeFileSync(file, await stage.do('join', directory, '--name=node1', ...address));
  return ['--to', directory, '--request', file];
}

test('B4: outdated logs are refused, even if the later changes cancel out', async () => {
  const OUTDATED = /may lack acknowledged writes: these logs are out of date/u;
  await using stage = await BackupFixture.make(1);
  await stage.start('old', NODE);
  await stage.do('put', 'early', '1');
  await stage.stop('old', NODE);
  for (const name of ['genesis.json', 'log', 'promised', 'snapshots'])
    cpSync(stage.path('old/node1', name), stage.path('copy', name), { recursive: true });
  expect(await warningsOf(stage, 'copy')).toEqual([]);

  await stage.start('old', NODE);
  await stage.do('put', 'late', '1');
  await stage.do('client', 'add', '--role=writer', 'guest');
  expect((await warningsOf(stage, 'copy')).join()).toMatch(OUTDATED);
  await stage.do('client', 'remove', 'guest');
  await stage.stop('old', NODE);
  expect(await warningsOf(stage, 'old/node1')).toEqual([]);
  expect(await warningsOf(stage, 'copy')).toEqual([expect.stringMatching(OUTDATED)]);

  const together = [...(await joinRestore(stage)), '--dry-run'];
  expect((await stage.run('restore', stage.path('copy'), ...together)).err).toMatch(OUTDATED);
  // The proofs may also lie beside the log.
  cpSync(stage.path('old/epochs.json'), stage.path('copy/epochs.json'));
  const lost = ['--cluster', stage.path('lost')];
  expect((await warningsOf(stage, 'copy', ...lost)).join()).toMatch(OUTDATED);

  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const options = { cluster: stage.path('old'), to: stage.path('new') };
  await expect(restore([stage.path('copy')], options)).rejects.toThrow(OUTDATED);
  await restore([stage.path('copy')], { ...options, allowLoss: true });
  expect(warn.mock.calls).toEqual([
    [expect.stringMatching(OUTDATED), { code: 'TANGAROA_RESTORED_LOG' }],
  ]);
});

test("G3: a signer's file counts only if it has the key that the source lists", async () => {
  await using stage = await BackupFixture.make(1);
  await stage.start('old', NODE);
  await stage.do('client', 'add', 'second', '--role=admin');
  await stage.do('change', 'set', '--administrators=2', '--key=admin');
  await stage.do('backup', stage.path('kv'), '--key=admin');
  expect(await warningsOf(stage, 'kv')).toEqual([]);

  chmodSync(stage.path('old/clients/second.key'), 0o644);
  const unusable = (await warningsOf(stage, 'kv')).join();
  expect(unusable).toMatch(/second\.key: .*chmod 600/u);
  expect(unusable).not.toContain('does not have the key');
  chmodSync(stage.path('old/clients/second.key'), 0o600);

  const [request, change] = [stage.path('second.json'), stage.path('change.json')];
  writeFileSync(request, await stage.do('join', stage.path('fresh'), '--client=second'));
  await stage.do('client', 'replace', 'second', request, '--output', change, '--key=admin');
  await stage.do('change', 'sign', change, '--key=second');
  await stage.do('change', 'submit', change, '--key=admin');
  const dryRun = ['restore', stage.path('kv'), '--to', stage.path('new'), '--dry-run'];
  expect(await stage.fail(3, ...dryRun)).toMatch(
    /1 of the 2 administrators.*--client NAME:admin.*--administrators 1.*without epochs\.json/u,
  );
  for (const flag of ['--client=second:admin', '--administrators=1'])
    expect((await warningsOf(stage, 'kv', flag)).join()).not.toContain('must sign');
  renameSync(stage.path('fresh/clients/second.key'), stage.path('old/clients/second.key'));
  expect(await warningsOf(stage, 'kv')).toEqual([]);
  rmSync(stage.path('old/epochs.json'));
  expect((await warningsOf(stage, 'kv')).join()).toMatch(
    /The file of second does not have the key that the source lists\. .* nobody can ever change/u,
  );
});

test("B3: a directory whose signer's key was replaced may have missed later changes", async () => {
  await using stage = await BackupFixture.make(1);
  await stage.start('old', NODE);
  await stage.do('backup', stage.path('kv'));
  const request = stage.path('admin.json');
  writeFileSync(request, await stage.do('join', stage.path('fresh'), '--client=admin'));
  await stage.do('client', 'replace', 'admin', request);
  expect((await warningsOf(stage, 'kv', '--client=ops:admin')).join()).toContain(
    'later changes are unknown',
  );
});

test('a new cluster without TLS gets a note, which is no warning', async () => {
  const NOTE = /^note: the new cluster has no TLS/mu;
  await using stage = await BackupFixture.make(1);
  await stage.start('old', NODE);
  await stage.do('backup', stage.path('kv'));
  expect(await warningsOf(stage, 'kv')).toEqual([]);
  const said = async (to: string, ...flags: string[]): Promise<string> =>
    stage.fail(0, 'restore', stage.path('kv'), '--to', stage.path(to), ...flags);
  expect(await said('plain', '--dry-run')).toMatch(NOTE);
  expect(await said('plain')).toMatch(NOTE);
  expect(await said('json', '--json')).toBe('');
  expect(await said('encrypted', '--encrypted')).not.toMatch(NOTE);
  expect(await said('certified', '--tls')).not.toMatch(NOTE);
});

test.for([
  ['the key-value service', undefined],
  ['a custom state machine', COUNTER_MACHINE],
] as const)('a restore names the program that can start %s', async ([, machine]) => {
  await using stage = await BackupFixture.make(1);
  await stage.start('old', NODE, { machine });
  await stage.do('backup', stage.path('kv'));
  const together = await joinRestore(stage);
  // The last run finds its directory complete.
  for (const flags of [['--to', stage.path('new')], together, together]) {
    const { code, out, err } = await stage.run('restore', stage.path('kv'), ...flags);
    if (flags === together) appendFileSync(stage.path('node1.json'), out);
    expect([code, /tangaroa (?:start|put)/u.test(err), err.includes('your own program')]).toEqual([
      0,
      machine === undefined,
      machine !== undefined,
    ]);
  }
});

test('B3: --address moves a node, and only a flag lets a backup tolerate fewer faults', async () => {
  await using stage = await BackupFixture.make(4);
  await stage.start('old', ['node1', 'node2', 'node3', 'node4']);
  await stage.do('backup', stage.path('kv'), '--key=admin');
  const moved = '--address=node1=node1.example:7101';
  const command = ['restore', stage.path('kv'), '--to', stage.path('new'), '--json'];
  expect(await stage.fail(3, ...command, '--address=other=127.0.0.1:1')).toContain('fewer-faults');
  const { voters: old } = (await readGenesis(stage.path('old/genesis.json'))).document;
  const taken = `--address=node1=${old[1]!.address}`;
  expect(await stage.fail(2, ...command, taken)).toContain('have the same address');
  expect(JSON.parse(await stage.do(...command.with(3, stage.path('moved')), moved))).toMatchObject({
    voters: old.map(({ id, address }) => ({
      address: id === 'node1' ? 'node1.example:7101' : address,
    })),
  });
  expect(await warningsOf(stage, 'kv', '--nodes=3')).toEqual([
    expect.stringMatching(/f falls from 1 to 0$/u),
  ]);
  expect(await warningsOf(stage, 'kv', moved, '--allow-faults=0')).toEqual([]);
  expect(await warningsOf(stage, 'kv', ...(await freeAddressFlags(4)))).toEqual([]);
});

test('B3: a lost signer is advised its own role, and not told to repeat what the flag has done', async () => {
  await using stage = await BackupFixture.make(1);
  await stage.start('old', NODE);
  await stage.do('client', 'role', 'admin', 'signer');
  await stage.do('client', 'add', 'copier', '--role=backup');
  await stage.do('backup', stage.path('kv'));
  const request = stage.path('admin.json');
  await stage.do('client', 'add', 'later', '--role=reader');
  rmSync(stage.path('old/clients/later.key'));
  writeFileSync(request, await stage.do('join', stage.path('fresh'), '--client=admin'));
  await stage.do('client', 'replace', 'admin', request);
  const refusal = await stage.fail(3, 'restore', stage.path('kv'), '--to', stage.path('new'));
  expect(refusal).toContain('--client NAME:signer for admin');
  expect(refusal).not.toContain(':admin');
  expect(await warningsOf(stage, 'kv', '--client=admin:signer')).toContainEqual(
    expect.stringMatching(/Repeat those that you still need: client later is reader\.?$/u),
  );
});
