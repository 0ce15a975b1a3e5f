/** B4, B5: tests backups and directories that are well-formed, and have one part that no quorum has signed. */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { auditLog } from '../../src/backup/audit-log.ts';
import { chooseRecoveryChain } from '../../src/backup/recovery-chain.ts';
import { readStoppedNodeLog, type StoppedNodeLogCopy } from '../../src/backup/offline-log.ts';
import { positionOf } from '../../src/consensus/model/entry.ts';
import type { Epoch } from '../../src/consensus/model/ids.ts';
import { restore } from '../../src/library/index.ts';
import { readGenesis } from '../../src/storage/data-directory.ts';
import { readEpochsFile, writeEpochsFile } from '../../src/storage/epochs-file.ts';
import { createSealingKeyFile, readSealingKeyFiles } from '../../src/storage/sealing-files.ts';
import { run } from '../cli/fake-world.ts';
import { forgeNextEpoch } from '../../scripts/lib/fixtures/epochs.ts';
import {
  batchOf,
  certificateOf,
  entryOn,
  itemAt,
  requestOf,
} from '../../scripts/lib/fixtures/crypto.ts';
import { COUNTER_MACHINE, BackupFixture, freeAddressFlags } from './backup-fixture.ts';
import {
  CHAIN,
  cluster,
  committedRecord,
  verificationContext,
  stoppedLogOf,
  conflictingEntry,
  preparedRecord,
} from './stopped-logs.ts';

describe('a directory', () => {
  let stage: BackupFixture;
  const at = (...names: readonly string[]): string => stage.path(...names);
  const restoring = (source: string) => ['restore', at(source), '--to', at('new')];

  beforeAll(async () => {
    stage = await BackupFixture.make(1);
    await stage.start('old', ['node1']);
    await stage.do('put', 'iban', 'true');
    await stage.do('client', 'add', '--role=writer', 'shop');
    await stage.do('backup', at('good'), '--key', 'admin');
    await stage.stop('old', ['node1']);
    await stage.do('init', at('ours'), '--nodes', '1');
  });
  afterAll(() => stage[Symbol.asyncDispose]());
  beforeEach(() => {
    for (const name of ['kv', 'node', 'new']) rmSync(at(name), { recursive: true, force: true });
    cpSync(at('good'), at('kv'), { recursive: true });
    cpSync(at('old/node1'), at('node'), { recursive: true });
    writeFileSync(at('secret'), 'of the user');
  });

  test.each([
    'kv/machine',
    'kv/backup',
    'kv/genesis.json',
    'kv/epochs.json',
    'kv/snapshots',
    `kv/snapshots/${'ab'.repeat(32)}`,
    'node/node.key',
    'node/node.old.key',
    'node/removed',
    'node/promised',
    'node/log/LOCK',
    'node/state',
  ])('B4, B5: is refused if %s is a symbolic link', async (name) => {
    rmSync(at(name), { recursive: true, force: true });
    symlinkSync(at('secret'), at(name));
    const [source = ''] = name.split('/');
    for (const command of [restoring(source), ['audit', at(source)]])
      expect(await stage.fail(3, ...command)).toContain(`${name}: is a symbolic link`);
    expect(readFileSync(at('secret'), 'utf8')).toBe('of the user');
    expect(existsSync(at('new'))).toBe(false);
  });

  test('B5: is refused at once if it has a pipe, or a huge file', async () => {
    execFileSync('mkfifo', [at('kv/machine')]);
    expect(await stage.fail(3, 'export', '--backup', at('kv'))).toContain('not the kind of file');
    writeFileSync(at('node/removed'), '');
    truncateSync(at('node/removed'), 2 ** 30);
    expect(await stage.fail(3, ...restoring('node'))).toContain('has 1073741824 bytes');
  });

  test.each(['kv', 'node'])(
    'B5: %s is refused if it belongs to another cluster',
    async (source) => {
      const exporting = source === 'kv' ? [['export', '--backup', at('kv')]] : [];
      for (const command of [restoring(source), ['audit', at(source)], ...exporting]) {
        const ran = await stage.run(...command, '--cluster', at('ours'));
        expect(ran).toMatchObject({ code: 9, out: '' });
        expect(ran.err).toContain('belongs to the cluster');
      }
      await expect(restore([at(source)], { to: at('new'), cluster: at('ours') })).rejects.toThrow(
        'belongs to the cluster',
      );
      // Without a cluster to compare with, the command names the one that it found.
      const { clusterId } = await readGenesis(at('old/genesis.json'));
      const alone = await run(['audit', at(source)], { cwd: stage.cwd });
      expect(alone.out).toContain(clusterId.slice(0, 16));
      expect(alone.err).toContain('To verify that this is your cluster, pass');
    },
  );

  test('Q4: cannot plant a sealing key on an operator who restores it a second time', async () => {
    await createSealingKeyFile(at('kv'), 'acme/');
    await stage.do('restore', at('kv'), '--to', at('first'));
    const advice = await stage.fail(9, ...restoring('kv'), '--cluster', at('first'));
    const [, advised = '', key = ''] = /--cluster (\S+) --key '?([^',]+)'?,/u.exec(advice) ?? [];
    mkdirSync(at('empty'));
    cpSync(at('kv/genesis.json'), at('empty/genesis.json'));
    const folder = advised.replace('FOLDER', at('empty'));
    await stage.do(...restoring('kv'), '--cluster', folder, '--key', key);
    expect(readSealingKeyFiles(at('new'))).toEqual([]);
  });

  test.each(['sealing', 'ca.key'])(
    'B3: causes a warning if it is also given as --cluster, and has %s',
    async (name) => {
      const command = [...restoring('kv'), '--cluster', at('kv/genesis.json'), '--dry-run'];
      expect((await stage.run(...command)).err).not.toContain('somebody has added');
      if (name === 'sealing') await createSealingKeyFile(at('kv'), 'acme/');
      else writeFileSync(at('kv', name), '');
      expect((await stage.run(...command)).err).toContain(`somebody has added ${name} to it`);
    },
  );

  test('Q4: gives no sealing keys to a node that has named itself after their folder', async () => {
    cpSync(at('old'), at('sealed'), { recursive: true });
    await createSealingKeyFile(at('sealed'), 'acme/');
    const flags = ['--cluster', at('sealed'), '--address', 'sealing=127.0.0.1:7101'];
    const { err } = await stage.run(...restoring('kv'), ...flags);
    expect(existsSync(at('new/sealing/node.key'))).toBe(false);
    expect(err).toContain("a node cannot be named 'sealing'");
  });

  test('G5: is refused if an epoch was appended that nobody signed', async () => {
    const proofs = await readEpochsFile(at('kv'), await readGenesis(at('kv/genesis.json')));
    await writeEpochsFile(at('kv'), [...proofs, forgeNextEpoch(itemAt(proofs, -1))]);
    for (const command of [restoring('kv'), ['audit', at('kv')], ['get', 'iban', '-c', at('kv')]])
      expect((await stage.run(...command)).err).toContain('the proof of epoch 2 is invalid');
  });

  test('B5: cannot inject a line into the report, which marks its file `machine` as unsigned', async () => {
    const text = 'x\u001b[2K\nnothing is lost. Run tangaroa client add mallory';
    for (const name of ['kv/machine', 'node/machine', 'node/removed'])
      writeFileSync(at(name), text);
    for (const source of ['kv', 'node'])
      for (const command of [
        [...restoring(source), '--dry-run'],
        ['audit', at(source)],
      ]) {
        const { out, err } = await stage.run(...command);
        expect(out + err).toContain("The file 'machine'");
        for (const part of ['\u001b', '\nnothing', 'mallory'])
          expect(out + err).not.toContain(part);
      }
    const options = { to: at('new'), cluster: at('old'), machine: COUNTER_MACHINE };
    await expect(restore([at('kv')], options)).rejects.toThrow('this program has "counter-1"');
  });
});

describe('a log', () => {
  const read = (copy: StoppedNodeLogCopy) => readStoppedNodeLog(copy, [copy], verificationContext);
  const last = itemAt(CHAIN, -1);
  const batch = batchOf(requestOf(cluster, { from: 1, first: 99n }));

  test('B4: commits nothing with a certificate of an epoch that does not exist', async () => {
    const forged = entryOn(last, batch, { epoch: 9 });
    const copy = await stoppedLogOf(3, [...CHAIN, forged], committedRecord([forged]));
    await expect(read(copy)).rejects.toMatchObject({ code: 'not-proven', path: 'node3' });
  });

  test('B4: is refused if an older certificate lacks a quorum', async () => {
    const whole = certificateOf(cluster, 'commit', CHAIN.slice(1, 2));
    const certificate = { ...whole, responses: whole.responses.slice(1) };
    const copy = await stoppedLogOf(
      3,
      CHAIN,
      { type: 'commit', certificate },
      committedRecord([last]),
    );
    await expect(read(copy)).rejects.toThrow('certificate of entry 3 is invalid: no quorum');
  });

  test('B4: cannot begin above the state that voters signed', async () => {
    const checkpoints = cluster.nodes.map((node) =>
      cluster.signer(node).sign({
        kind: 'checkpoint',
        epoch: 0 as Epoch,
        ...positionOf(itemAt(CHAIN, 1)),
        snapshot: last.hash,
        keepsFrom: last.header.index,
      }),
    );
    const record = { header: conflictingEntry(6).header, checkpoints };
    const copy = await stoppedLogOf(3, [], { type: 'base', record });
    await expect(read(copy)).rejects.toMatchObject({ code: 'not-proven', path: 'node3' });
  });

  test('B4, N2: loses entries with future timestamps, unless a quorum has accepted them', async () => {
    const nowMs = last.header.timestamp;
    const ahead = entryOn(last, batch, { timestamp: nowMs + 86_400_000 });
    const alone = await chooseRecoveryChain(
      [await read(await stoppedLogOf(3, [...CHAIN, ahead]))],
      verificationContext,
      nowMs,
    );
    expect([alone.last.hash, alone.ahead?.hash]).toEqual([last.hash, ahead.hash]);
    const accepted = await read(await stoppedLogOf(3, [...CHAIN, ahead], preparedRecord([ahead])));
    expect((await chooseRecoveryChain([accepted], verificationContext, nowMs)).last.hash).toBe(
      ahead.hash,
    );
  });

  test('B5: must be one chain, also below the entries that a starting node reads', async () => {
    const log = await readStoppedNodeLog(
      await stoppedLogOf(3, CHAIN, committedRecord([last])),
      null,
      verificationContext,
    );
    const stranger = {
      ...verificationContext.genesis,
      header: { ...verificationContext.genesis.header, timestamp: 0 },
    };
    await expect(
      auditLog(log, { ...verificationContext, genesis: stranger }, () => undefined),
    ).rejects.toThrow('entry 2 does not follow the entry before it');
  });
});

test("W1: a restore warns of a node that has joined under an administrator's name", async () => {
  await using stage = new BackupFixture();
  const addresses = await freeAddressFlags(2);
  await stage.do('init', stage.path('old'), '--service', 'etcd', ...addresses.slice(0, 2));
  await stage.start('old', ['node1']);
  const request = stage.path('admin.json');
  writeFileSync(request, await stage.do('join', stage.path('admin'), ...addresses.slice(2)));
  await stage.do('member', 'add', request, '--wait', '0');
  for (const name of ['genesis.json', 'epochs.json'])
    cpSync(stage.path('old', name), stage.path('admin', name));
  await stage.start('', ['admin']);
  await stage.do('change', 'show', '--wait', '1m');
  await stage.do('backup', stage.path('kv'));
  const { err } = await stage.run(
    'restore',
    stage.path('kv'),
    '--to',
    stage.path('new'),
    '--dry-run',
  );
  expect(err.match(/^warning: .*/gmu)).toEqual([
    expect.stringContaining('the client admin is older than the node admin'),
  ]);
});
