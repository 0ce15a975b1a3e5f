/**
 * B3: tests the checks of `restore`, with parties that make mistakes or lie.
 *
 * @module-tag long
 */
import { appendFileSync, cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { readSealingKeyFiles } from '../../src/storage/sealing-files.ts';
import { run } from '../cli/fake-world.ts';
import { BackupFixture, freeAddressFlags, NODE_NAMES } from './backup-fixture.ts';

let stage: BackupFixture;
/** Each test has its own folder for the parties' directories and files. */
let round = 0;
const at = (name: string): string => stage.path(`round${round}`, name);
const files = (names = NODE_NAMES): string[] => names.map((name) => at(`${name}.json`));

async function request(name: string, directory: string, address: string): Promise<string> {
  return stage.do('join', directory, '--name', name, '--address', address);
}

/** Runs `restore` at a party, and adds its signature to its file. */
async function restore(party: string, sources: string[], ...flags: string[]) {
  const result = await stage.run('restore', ...sources, '--to', at(party), '--request', ...flags);
  appendFileSync(at(`${party}.json`), result.out);
  return result;
}
const fromBackup = (party: string, ...flags: string[]) =>
  restore(party, [stage.path('backup')], ...flags);

// An etcd cluster, founded from requests, in which node4 has rotated its key, and the client app has a new one.
beforeAll(async () => {
  stage = new BackupFixture();
  const addresses = (await freeAddressFlags()).filter((flag) => flag !== '--address');
  const first = NODE_NAMES.map((name) => stage.path(`${name}.json`));
  for (const [index, name] of NODE_NAMES.entries())
    writeFileSync(first[index]!, await request(name, stage.path(name), addresses[index]!));
  appendFileSync(first[0]!, await stage.do('join', stage.path('node1'), '--client', 'node1'));
  for (const name of ['ops', 'app'])
    writeFileSync(
      stage.path(`${name}.json`),
      await stage.do('join', stage.path('old'), '--client', name),
    );
  const all = [...first, stage.path('ops.json'), stage.path('app.json')];
  const flags = ['--service', 'etcd', '--client', 'ops:admin,app:reader,node1:writer:a/'];
  for (const name of [...NODE_NAMES, 'old'])
    await stage.do('init', stage.path(name), ...all, ...flags, '--limit', 'a/=1MiB,b/=1MiB');
  await stage.start('');
  await stage.do('member', 'rotate-key', 'node4');
  writeFileSync(
    stage.path('new.json'),
    await stage.do('join', stage.path('far'), '--client', 'app'),
  );
  await stage.do('client', 'replace', 'app', stage.path('new.json'));
  await stage.do('seal', 'new', 'a/', '--key', 'ops');
  await stage.do('backup', stage.path('backup'));
  await stage.stop('');
});
afterAll(() => stage[Symbol.asyncDispose]());

beforeEach(async () => {
  round++;
  for (const name of NODE_NAMES)
    writeFileSync(at(`${name}.json`), await request(name, at(name), `${name}.example:7101`));
});

test('every step asks to compare the fingerprint, which shows a forwarder who has replaced a key', async () => {
  const fingerprintAt = async (party: string): Promise<string> => {
    const { err } = await fromBackup(party, ...files());
    expect(err).toContain('compare the fingerprint with every other party');
    return /^fingerprint (\w{64})$/mu.exec(err)![1]!;
  };
  const honest = new Set<string>();
  for (const party of ['node1', 'node2', 'node3', 'node3']) honest.add(await fingerprintAt(party));
  expect(honest.size).toBe(1);
  const mismatch = await stage.fail(9, 'audit', stage.path('backup'), '--cluster', at('node3'));
  expect(mismatch).toContain(`(fingerprint ${[...honest][0]!.slice(0, 16)})`);
  writeFileSync(at('node4.json'), await request('node4', at('thief'), 'node4.example:7101'));
  expect(honest).not.toContain(await fingerprintAt('node1'));
});

test('a run that signs a new fingerprint completes nothing, even one that an earlier run signed', async () => {
  const fingerprintIn = ({ err }: { err: string }) => /^fingerprint \w+$/mu.exec(err)![0];
  const forged = ['node1', 'false2', 'false3', 'node4'];
  for (const name of ['2', '3']) {
    const line = await request(`node${name}`, at(`false${name}`), `node${name}.example:7101`);
    writeFileSync(at(`false${name}.json`), line);
  }
  for (const party of ['false2', 'false3']) await fromBackup(party, ...files(forged));
  for (const party of ['node2', 'node3']) await fromBackup(party, ...files());

  // Each run has the signatures of a quorum.
  const runs = [];
  for (const names of [NODE_NAMES, forged, NODE_NAMES, forged, NODE_NAMES]) {
    runs.push(await fromBackup('node1', ...files(names)));
    expect(existsSync(at('node1/genesis.json'))).toBe(false);
  }
  expect(new Set(runs.map(fingerprintIn)).size).toBe(2);
  const isWarned = ({ err }: { err: string }) => err.includes('the fingerprint has changed');
  expect(runs.map(isWarned)).toEqual([false, true, true, true, true]);
  const repeated = await fromBackup('node1', ...files());
  expect([isWarned(repeated), repeated.out]).toEqual([false, '']);
  expect(repeated.err).toContain('that is a quorum');
});

test('init warns if a repetition changes the fingerprint', async () => {
  const init = async () => (await stage.run('init', at('node1'), ...files())).err;
  for (const _ of ['first', 'repeated']) expect(await init()).not.toContain('comparison is void');
  writeFileSync(at('node4.json'), await request('node4', at('thief'), 'node4.example:7101'));
  expect(await init()).toMatch(/^warning: this replaces .* comparison is void: .*node4/mu);
});

test('a backup is not overwritten as the new directory', async () => {
  cpSync(stage.path('backup'), at('node1'), { recursive: true });
  const { code, err } = await restore('node1', [at('node1')], ...files());
  expect([code, err]).toEqual([8, expect.stringContaining('is a backup, which this would')]);
  await stage.do('audit', at('node1'));
});

test('no old key is erased before the party could compare the fingerprint', async () => {
  cpSync(stage.path('node1'), at('stopped'), { recursive: true });
  const refused = await restore('node1', [at('stopped')], ...files());
  expect(refused).toMatchObject({
    code: 3,
    out: '',
    err: expect.stringContaining('--allow-loss') as string,
  });
  const fromLog = (party: string) => restore(party, [at('stopped')], ...files(), '--allow-loss');
  for (const party of ['node2', 'node3']) await fromLog(party);
  expect((await fromLog('node1')).err).toContain('That erases the keys');
  expect(existsSync(at('stopped/node.key'))).toBe(true);
  expect((await fromLog('node1')).err).toContain('that is a quorum');
  expect(existsSync(at('stopped/node.key'))).toBe(false);
});

test.each([
  ['a key that was rotated away', 'node4', 'the node node4'],
  ['the key of a node of the old cluster', 'node3', 'the node node3'],
  ['the replaced key of a client', 'app', 'the client app'],
])('a leftover file with %s is refused', async (_, name, owner) => {
  const others = files(NODE_NAMES.filter((each) => each !== name));
  const leftover = stage.path(`${name}.json`);
  const { code, err } = await fromBackup('node1', ...others, leftover, '--client', 'app:reader');
  expect([code, err]).toEqual([3, expect.stringContaining(`${leftover} is out of date`)]);
  expect(err).toContain(owner);
});

test('a cluster that tolerates fewer faults needs --allow-faults, and gets the warning of init', async () => {
  const own = [stage.path('node1')];
  const refused = await restore('node1', own, ...files(['node1']), '--allow-loss');
  expect(refused.err).toContain('f falls from 1 to 0');
  expect(refused.code).toBe(3);
  const alone = ['--to', at('alone'), '--address', 'solo=node1.example:7101', '--allow-loss'];
  expect(await stage.fail(3, 'restore', ...own, ...alone)).toContain('the --address of every node');
  expect(existsSync(stage.path('node1/node.key'))).toBe(true);
  const { err } = await fromBackup('node1', ...files(['node1']), '--allow-faults', '0');
  expect(err).toContain('one lying node breaks the cluster');
  expect(err).toContain('node2, node3 and node4 are left out');
});

test('a dry run shows what differs, and names the nodes that lose their etcd clients', async () => {
  const flags = ['--dry-run', '--limit', 'a/=2MiB'];
  const { err } = await fromBackup('node1', ...files(), ...flags);
  expect(err).toMatch(
    /^warning: no file has the etcd client of node1,.* --client node1:writer:a\/$/mu,
  );
  expect(err.split('differs from the old one:\n')[1]!.trim().split(/\n */u)).toEqual([
    'every node has a new key',
    'client node1 is removed',
    'keys with a/ may take 2MiB',
    ...NODE_NAMES.map((name) => `${name} is at ${name}.example:7101`),
  ]);
  const client = await stage.do('join', at('node1'), '--client', 'node1');
  writeFileSync(at('client.json'), client);
  const role = ['--client', 'node1:writer:a/'];
  const kept = await fromBackup('node2', ...files(), at('client.json'), ...role, ...flags);
  expect(kept.err).toContain('client node1 has another key, and is writer:a/');
  expect(kept.err).not.toContain('warning');
});

test('a repetition with --cluster copies the keys that the first run could not', async () => {
  const words = ['restore', stage.path('backup'), '--to', at('node1'), '--allow-faults', '0'];
  const line = [...words, '--request', at('node1.json')];
  expect((await run(line, { cwd: stage.cwd })).err).toContain('no client keys and no sealing keys');
  expect((await stage.run(...line)).err).toContain('is complete already');
  expect(readSealingKeyFiles(at('node1'))).toHaveLength(1);
  expect(readFileSync(at('node1/clients/ops.key'))).toEqual(
    readFileSync(stage.path('old/clients/ops.key')),
  );
});

test('init keeps a log that is not empty', async () => {
  await fromBackup('node1', ...files(['node1']), '--allow-faults', '0');
  expect(await stage.fail(8, 'init', at('node1'), ...files())).toContain(
    'only an intact, empty log',
  );
  expect(await stage.fail(8, 'init', stage.path('node2'), stage.path('node2.json'))).toContain(
    'only an intact, empty log',
  );
});

test("a line that one party writes in another's name is reported with its file", async () => {
  const { out } = await fromBackup('node4', ...files(), '--name', 'other');
  appendFileSync(at('node4.json'), out.replace('"restore":"node4"', '"restore":"node2"'));
  const { err } = await fromBackup('node1', ...files());
  expect(err).toMatch(/node2 signed a different .*according to \S*node4\.json, line 3/u);
  expect(err).toContain('more signatures are needed: 2');
});
