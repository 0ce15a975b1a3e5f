/** B2: tests what a voter's key proves after it was replaced. The cluster has one voter, so its key is a quorum. */
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { entryOn, itemAt } from '../../scripts/lib/fixtures/crypto.ts';
import { proveNextEpoch } from '../../scripts/lib/fixtures/epochs.ts';
import { openBackupDestination, writeBackup } from '../../src/backup/backup-directory.ts';
import type { EpochProof } from '../../src/consensus/model/certificate.ts';
import { hashHeader, type EntryHeader } from '../../src/consensus/model/header.ts';
import {
  ZERO_HASH,
  type Epoch,
  type LogIndex,
  type NodeId,
} from '../../src/consensus/model/ids.ts';
import type { EpochHistory } from '../../src/crypto/epochs.ts';
import { restore } from '../../src/library/index.ts';
import { bestNativeEd25519, nativeDigest as digest } from '../../src/platform/native-crypto.ts';
import { SnapshotPartWriter } from '../../src/replica/snapshots/parts.ts';
import { openRestoreSource } from '../../src/server/restore/restore-source.ts';
import { readGenesis, readStateMachineName } from '../../src/storage/data-directory.ts';
import { readEpochsFile } from '../../src/storage/epochs-file.ts';
import { readKeyFile } from '../../src/storage/key-files.ts';
import { encodeLogRecord } from '../../src/storage/log-records.ts';
import { FileSnapshotPartStore } from '../../src/storage/part-files.ts';
import { formatEvidenceLine } from '../../src/wire/evidence-file.ts';
import type { Genesis } from '../../src/wire/genesis.ts';
import { classicLevel } from '../storage/fixtures.ts';
import { makeEvidence, signerOf } from '../support/valid-evidence.ts';
import { BackupFixture } from './backup-fixture.ts';

const ed25519 = bestNativeEd25519();
let stage: BackupFixture;
let genesis: Genesis;
let secretKey: Uint8Array;
let proofs: readonly EpochProof[];
/** The genuine headers of a put in epoch 0, and of the entry that ended this epoch. */
let within: EntryHeader;
let end: EntryHeader;

async function runAndCopy(copy: string, ...command: readonly string[]): Promise<void> {
  await stage.start('old', ['node1']);
  await stage.do(...command);
  await stage.stop('old', ['node1']);
  cpSync(stage.path('old/node1'), stage.path(copy), { recursive: true });
}

beforeAll(async () => {
  stage = await BackupFixture.make(1);
  genesis = await readGenesis(stage.path('old/genesis.json'));
  ({ secretKey } = await readKeyFile(stage.path('old/node1/node.key'), 'node'));
  await runAndCopy('epoch-0', 'put', 'owner', 'genuine');
  await runAndCopy('epoch-1', 'client', 'add', '--role=writer', 'shop');
  await runAndCopy('rotated', 'member', 'rotate-key', 'node1');
  proofs = await readEpochsFile(stage.path('old'), genesis);
  end = itemAt(proofs, 0).entry.header;
  await using source = await openRestoreSource([stage.path('epoch-0')], stage.path('scratch'));
  within = source.recovery!.choice.last.header;
});
afterAll(() => stage[Symbol.asyncDispose]());

/** The headers in the record and in the manifest, and the signed index. By default, the three agree. */
interface Forgery {
  readonly header: EntryHeader;
  readonly inManifest?: EntryHeader;
  readonly index?: LogIndex;
}

/** Signs an empty state with the key of epoch 0. */
async function forgeSnapshot(
  parts: FileSnapshotPartStore,
  { header, inManifest = header, index = header.index }: Forgery,
) {
  const writer = new SnapshotPartWriter(parts, digest);
  const { snapshot, manifest } = await writer.end({ header: inManifest, stateDigest: ZERO_HASH });
  const signer = signerOf({ self: 'node1' as NodeId, secretKey, ...genesis }, ed25519);
  const fields = { index, hash: hashHeader(header, digest), snapshot, keepsFrom: 1 as LogIndex };
  const checkpoints = [signer.sign({ kind: 'checkpoint', epoch: 0 as Epoch, ...fields })];
  return { manifest, record: { header, checkpoints } };
}

async function forgeBackup(forgery: Forgery, shown: readonly EpochProof[] = []): Promise<string> {
  const directory = mkdtempSync(stage.path('backup-'));
  const parts = await openBackupDestination(directory, genesis);
  const machine = await readStateMachineName(directory, undefined);
  const content = await forgeSnapshot(parts, forgery);
  await writeBackup(directory, parts, { ...content, machine, proofs: shown });
  return directory;
}

async function forgeNode(forgery: Forgery): Promise<string> {
  const directory = mkdtempSync(stage.path('node-'));
  cpSync(stage.path('epoch-0'), directory, { recursive: true });
  rmSync(path.join(directory, 'state'), { recursive: true });
  const parts = await FileSnapshotPartStore.open(path.join(directory, 'snapshots'));
  const { record } = await forgeSnapshot(parts, forgery);
  const [key, value] = encodeLogRecord({ type: 'base', record }, digest);
  await using log = classicLevel(path.join(directory, 'log'));
  await log.put(key, value!);
  return directory;
}

function readersOf(source: string): readonly (readonly string[])[] {
  return [
    ['audit', source],
    ['restore', source, '--to', stage.path('new'), '--dry-run'],
    ...(existsSync(path.join(source, 'log')) ? [] : [['export', '--backup', source]]),
  ];
}

const restoreByLibrary = (source: string): Promise<Genesis> =>
  restore([source], { to: `${source}.new`, cluster: stage.path('old'), allowLoss: true });

async function expectRefusal(source: string, reason: string, exitCode = 13): Promise<void> {
  for (const command of readersOf(source))
    expect(await stage.fail(exitCode, ...command)).toContain(reason);
  await expect(restoreByLibrary(source)).rejects.toThrow(reason);
}

const ENDED = 'this epoch had already ended';
const later = (): EntryHeader => ({ ...within, index: 1_000_000 as LogIndex });

test('a backup from after the end of its epoch proves nothing, by index, time or epoch', async () => {
  for (const [header, reason] of [
    [later(), ENDED],
    [{ ...within, index: end.index }, ENDED],
    [{ ...within, timestamp: end.timestamp + 1 }, ENDED],
    [{ ...within, epoch: 1 as Epoch }, 'that entry is of epoch 1'],
  ] as const)
    await expectRefusal(await forgeBackup({ header }), reason);
});

test("the backup's own epochs refute it if the cluster's directory is lost", async () => {
  const backup = await forgeBackup({ header: later() }, proofs);
  const lost = ['--cluster', stage.path('lost')];
  expect(await stage.fail(13, 'export', '--backup', backup, ...lost)).toContain(ENDED);
});

test('a forged end of the epoch does not extend it', async () => {
  const fields = { index: 2_000_000, timestamp: Date.now() };
  const parent = entryOn(genesis.entry, { kind: 'batch', requests: [] }, fields);
  const signers = { ...genesis, ed25519, secretOf: () => secretKey };
  const { configuration } = genesis;
  const fork = proveNextEpoch({ current: parent, configuration } as EpochHistory, {}, signers);
  const backup = await forgeBackup({ header: later() }, [fork]);
  await expectRefusal(backup, 'begins epoch 1 with a different entry');
});

test('the manifest, the record and the signatures must name one entry', async () => {
  vi.spyOn(process, 'emitWarning').mockReturnValue();
  const inManifest = { ...within, timestamp: Date.now() };
  await expectRefusal(await forgeBackup({ header: within, inManifest }), 'is not of the entry', 3);
  const misnamed = { header: later(), index: within.index };
  await expectRefusal(await forgeBackup(misnamed), 'nothing proves the state');
  await expectRefusal(await forgeNode(misnamed), 'no signed snapshot');
  const node = await forgeNode({ header: within, inManifest: later() });
  expect(await stage.fail(3, 'audit', node)).toContain('is not of the entry');
  await expect(restoreByLibrary(node)).rejects.toThrow('no given directory has the complete state');
});

test("a node's snapshot from after the end of its epoch proves nothing", async () => {
  await expectRefusal(await forgeNode({ header: later() }), ENDED);
});

test('a log that the former key has continued is a fork', async () => {
  cpSync(stage.path('epoch-0'), stage.path('twin/node1'), { recursive: true });
  cpSync(stage.path('old/clients'), stage.path('twin/clients'), { recursive: true });
  cpSync(stage.path('old/genesis.json'), stage.path('twin/genesis.json'));
  await stage.start('twin', ['node1']);
  await stage.do('client', 'add', '--role=writer', 'thief', '--cluster', stage.path('twin'));
  await stage.stop('twin', ['node1']);
  await expectRefusal(stage.path('twin/node1'), 'begins epoch 1 with a different entry', 9);
});

test('every reader warns of a source from within the epoch, up to its last entry', async () => {
  const warning = 'the keys of node1 have been replaced since';
  const emitWarning = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const backup = await forgeBackup({ header: within });
  for (const source of [backup, await forgeBackup({ header: end }), stage.path('epoch-0')])
    for (const command of readersOf(source)) {
      const { code, err } = await stage.run(...command);
      expect([code, err]).toEqual([0, expect.stringContaining(warning)]);
    }
  const json: unknown = JSON.parse(await stage.do('audit', backup, '--json'));
  expect(json).toMatchObject({ replaced: ['node1'], clusterCompared: true });
  await restoreByLibrary(backup);
  expect(emitWarning.mock.calls).toEqual([
    [expect.stringContaining(warning), { code: 'TANGAROA_FORMER_KEYS' }],
  ]);
});

test.for([
  ['epoch-1', []],
  ['old', ['node1']],
] as const)(
  'V1: with the epochs of %s, evidence names the replaced keys %j',
  async ([cluster, replaced]) => {
    const self = 'node1' as NodeId;
    const body = makeEvidence(self, signerOf({ self, secretKey, ...genesis }, ed25519));
    const file = stage.path('evidence.jsonl');
    writeFileSync(file, formatEvidenceLine(genesis.clusterId, body, digest));
    const args = [file, '--cluster', stage.path(cluster)];
    for (const command of [['verify'], ['show', '--file']]) {
      const { code, err } = await stage.run('evidence', ...command, ...args);
      expect([code, err.includes('node1 signed has been replaced')]).toEqual([
        0,
        replaced.length > 0,
      ]);
    }
    expect(JSON.parse(await stage.do('evidence', 'verify', ...args, '--json'))).toMatchObject({
      replaced,
    });
  },
);

test('the end of an epoch that kept the keys is no reason to warn, but unreadable epochs are', async () => {
  const cluster = stage.path('copy');
  cpSync(stage.path('epoch-1'), cluster, { recursive: true });
  const audit = ['audit', await forgeBackup({ header: within }), '--cluster', cluster];
  expect(await stage.run(...audit)).toMatchObject({ code: 0, err: '' });
  writeFileSync(path.join(cluster, 'epochs.json'), '');
  expect((await stage.run(...audit)).err).toContain('cannot tell which keys were replaced');
});

test("B4: an earlier epoch's snapshot in another directory does not replace a log's entries", async () => {
  const digestOf = async (...paths: readonly string[]): Promise<string> => {
    await using source = await openRestoreSource(paths, stage.path('scratch'));
    return (await source.origin()).stateDigest;
  };
  const [honest, forged] = [stage.path('epoch-1'), await forgeNode({ header: within })];
  expect(await digestOf(forged, honest)).toBe(await digestOf(honest));
});
