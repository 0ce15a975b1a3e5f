/**
 * The directory of one party, which is an operator that shares the cluster with others. `join` generates the party's
 * keys in it, and later commands add the cluster's public files.
 */
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { pluralize } from '../../base/text.ts';
import { equalBytes, shortHex } from '../../base/bytes.ts';
import { nextVotingKey } from '../../consensus/model/change.ts';
import type { EpochProof } from '../../consensus/model/certificate.ts';
import {
  genesisParameters,
  NEW_CLUSTER_PARAMETERS,
  type Configuration,
} from '../../consensus/model/configuration.ts';
import { configurationOfEntry } from '../../consensus/model/entry.ts';
import type { PublicKey } from '../../consensus/model/ids.ts';
import { describeConfigChanges } from '../../health/configuration-changes.ts';
import { clusterFingerprint } from '../../network/public-files.ts';
import { makeDirectories } from '../../platform/make-directory.ts';
import { deriveKeyPair } from '../../platform/native-crypto.ts';
import { replaceFile } from '../../platform/replace-file.ts';
import { REMOVAL_REASON_FILE } from '../../storage/data-directory.ts';
import { WRITE_COUNTER_FILE } from '../../storage/write-counter.ts';
import {
  EPOCHS_FILE,
  readEpochsFileLeniently,
  writeEpochsFile,
} from '../../storage/epochs-file.ts';
import { clientKeyFile, listClientKeyNames, readKeyFile } from '../../storage/key-files.ts';
import { NODE_KEY_FILE } from '../../storage/node-keys.ts';
import { formatGenesis, type Genesis } from '../../wire/genesis.ts';
import type { KeyKind } from '../../wire/key-file.ts';
import { CliError, withErrorContext } from '../cli-error.ts';
import { diffConfigurations } from '../output/changed-fields.ts';
import { configurationJson } from '../output/configuration.ts';
import type { JsonObject } from '../output/encode.ts';
import type { TextStyler } from '../output/style.ts';
import { leftAlignedColumn, formatItemTable, type ColumnWithFormatter } from '../output/table.ts';
import { joinLines } from '../output/text.ts';
import { GENESIS_FILE, loadGenesis } from './files.ts';
import { describeClusterIn } from './source-cluster.ts';

interface KeyOwner {
  readonly kind: KeyKind;
  readonly name: string;
  readonly publicKey: PublicKey;
}

export interface ParticipantKeyDirectory {
  readonly directory: string;
  /** The name of the directory in messages. */
  readonly shown: string;
  /** The nodes and clients whose secret keys are in the directory. */
  readonly keys: readonly KeyOwner[];
}

/** @throws KeyFileError, CliError */
export async function openParticipantDirectory(
  directory: string,
  shown: string,
): Promise<ParticipantKeyDirectory> {
  const clients = await withErrorContext(`read ${shown}`, listClientKeyNames(directory));
  const files = [
    ['node', path.join(directory, NODE_KEY_FILE)] as const,
    ...clients.map((name) => ['client', clientKeyFile(directory, name)] as const),
  ];
  const keys: KeyOwner[] = [];
  for (const [kind, file] of files.filter(([, each]) => existsSync(each))) {
    const { name, secretKey } = await readKeyFile(file, kind);
    keys.push({ kind, name, publicKey: deriveKeyPair(secretKey).publicKey });
  }
  return { directory, shown, keys };
}

/**
 * Whether a node has ever run in this directory. Such a directory has a log, which is bound to the node's key and
 * cluster.
 */
export function isUsedDataDirectory(directory: string): boolean {
  return [WRITE_COUNTER_FILE, 'log', REMOVAL_REASON_FILE].some((trace) =>
    existsSync(path.join(directory, trace)),
  );
}

/** Returns whether the directory is unused afterwards. @throws DiskError if its node runs */
export async function discardLogIfEmpty(directory: string): Promise<boolean> {
  if (!isUsedDataDirectory(directory)) return true;
  // Loaded on demand, because it loads most of a node.
  const { hasEmptyLog, discardEmptyLog } = await import('../../server/startup/empty-log.ts');
  if (!(await hasEmptyLog(directory))) return false;
  await withErrorContext(`write to ${directory}`, discardEmptyLog(directory));
  return true;
}

function listedIn({
  members,
  clients,
}: Configuration): readonly (KeyOwner & { readonly what: string })[] {
  return [
    ...members.map((member) => ({
      kind: 'node' as const,
      name: member.id,
      publicKey: nextVotingKey(member),
      what: member.address,
    })),
    ...clients.map(({ name, publicKey, role }) => ({
      kind: 'client' as const,
      name,
      publicKey,
      what: role,
    })),
  ];
}

function isSame(one: KeyOwner, other: KeyOwner): boolean {
  return (
    one.kind === other.kind && one.name === other.name && equalBytes(one.publicKey, other.publicKey)
  );
}

/** The keys in the directory that a configuration does not list under their names. */
export function keysNotInConfiguration(
  { keys }: ParticipantKeyDirectory,
  configuration: Configuration,
): readonly KeyOwner[] {
  const listed = listedIn(configuration);
  return keys.filter((key) => !listed.some((each) => isSame(each, key)));
}

/** Refuses a genesis that omits one of this party's requests, or lists another key for it. @throws CliError */
export function checkGenesisListsOwnKeys(
  home: ParticipantKeyDirectory,
  { configuration }: Genesis,
): void {
  for (const { kind, name } of keysNotInConfiguration(home, configuration)) {
    const isTaken = listedIn(configuration).some(
      (each) => each.kind === kind && each.name === name,
    );
    // An unlisted client is allowed, because the party may add it later.
    if (kind === 'client' && !isTaken) continue;
    const what = isTaken ? 'has a different key than the one' : 'is missing, although its key is';
    throw new CliError('input', `the request of the ${kind} ${name} ${what} in ${home.shown}`, {
      code: 'bad-request',
      hint: 'pass your own request file, too. If you did, somebody has modified it: recreate it with tangaroa join',
    });
  }
}

/**
 * Writes the genesis document and the epoch proofs. Files of another cluster are replaced, unless the directory has a
 * log that is not empty. Returns the name of the cluster that was replaced, or null.
 *
 * @throws CliError, DiskError
 */
export async function saveGenesisAndEpochs(
  { directory, shown }: ParticipantKeyDirectory,
  genesis: Genesis,
  epochs: readonly EpochProof[],
): Promise<string | null> {
  const file = path.join(directory, GENESIS_FILE);
  const former = existsSync(file) ? await loadGenesis(file, path.join(shown, GENESIS_FILE)) : null;
  if (former?.clusterId === genesis.clusterId) {
    const { proofs } = await readEpochsFileLeniently(directory, genesis);
    const fork = proofs.findIndex(
      ({ entry }, at) => entry.hash !== (epochs[at]?.entry ?? entry).hash,
    );
    if (fork >= 0)
      throw new CliError(
        'damaged',
        `${shown} has a conflicting epoch ${fork + 1} of this cluster, so one of the two is forged`,
        {
          code: 'other-cluster',
          hint: 'compare the fingerprint with that of other parties. Nothing was changed',
        },
      );
    // L4: the stored proofs are only replaced by more proofs, because a client must never return to an older epoch.
    if (epochs.length > proofs.length) await writeEpochsFile(directory, epochs);
    return null;
  }
  const replaced = former && (await describeClusterIn(directory, former));
  if (replaced !== null && !(await discardLogIfEmpty(directory)))
    throw new CliError(
      'environment',
      `a node of another cluster has run in ${shown}: ${replaced}`,
      {
        code: 'directory-exists',
        hint: 'only an intact, empty log is discarded. Start again in a new directory, with tangaroa join',
      },
    );
  await withErrorContext(`make ${shown}`, makeDirectories(directory, 0o700));
  await withErrorContext(
    `write to ${shown}`,
    rm(path.join(directory, EPOCHS_FILE), { force: true }),
  );
  await withErrorContext(`write to ${shown}`, replaceFile(file, formatGenesis(genesis.document)));
  if (epochs.length > 0) await writeEpochsFile(directory, epochs);
  return replaced;
}

export function describeCluster(
  { keys }: ParticipantKeyDirectory,
  genesis: Genesis,
  epochs: readonly EpochProof[],
  style: TextStyler,
): { readonly fields: JsonObject; readonly text: string } {
  const { clusterId, document } = genesis;
  const configuration = configurationOfEntry((epochs.at(-1) ?? genesis).entry);
  const columns: readonly ColumnWithFormatter<ReturnType<typeof listedIn>[number]>[] = [
    [leftAlignedColumn('kind'), ({ kind }) => kind],
    [leftAlignedColumn('name'), ({ name }) => name],
    [leftAlignedColumn('address or role'), ({ what }) => what],
    [leftAlignedColumn('key'), ({ publicKey }) => shortHex(publicKey)],
    [leftAlignedColumn('secret'), (row) => (keys.some((key) => isSame(key, row)) ? 'here' : '-')],
  ];
  const { name, protocol, service = 'key-value' } = document;
  const { administrators, epoch } = configuration;
  const { machineVersion: _, ...unversioned } = configuration;
  const usual = {
    ...unversioned,
    limits: [],
    sealed: [],
    encrypted: false,
    parameters: genesisParameters(NEW_CLUSTER_PARAMETERS, document.voters.length),
  };
  const settings =
    diffConfigurations(usual, configuration).length === 0
      ? []
      : describeConfigChanges(usual, configuration);
  const whole = clusterFingerprint(genesis, epochs);
  const summary = [
    `cluster ${name}, protocol ${protocol}, service ${service}, epoch ${epoch}`,
    [`a change needs ${pluralize(administrators, 'administrator')}`, ...settings].join('; '),
  ];
  return {
    fields: { clusterId, fingerprint: whole, configuration: configurationJson(configuration) },
    text: `${joinLines(summary)}${formatItemTable(columns, listedIn(configuration), style)}fingerprint ${whole}\n`,
  };
}
