/**
 * Creates a new cluster from a backup, or from the surviving nodes of an old cluster. The calling program must provide
 * the cluster's state machine (B4).
 */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  writeRestoredCluster,
  type RestoredClusterOptions,
} from '../../backup/restored-cluster.ts';
import { checkFormerKeys } from '../../backup/former-keys.ts';
import { describeOmittedEntries } from '../../backup/lost-writes.ts';
import type { ClusterRecovery } from '../../backup/recovery.ts';
import { requireSameCluster } from '../../backup/proven-snapshot.ts';
import { roleHasPrivilege } from '../../base/role.ts';
import { notSentError } from '../../client/errors.ts';
import type { Machine } from '../../machine/api.ts';
import type { RawMachine } from '../../machine/raw.ts';
import { createDirectoryAtomically, temporaryFileName } from '../../platform/make-directory.ts';
import { generateCluster, writeClusterFiles } from '../../storage/cluster-files.ts';
import { GENESIS_FILE_NAME, readGenesis } from '../../storage/data-directory.ts';
import {
  clientKeyFile,
  CLIENTS_DIRECTORY,
  KeyFileError,
  readKeyFile,
} from '../../storage/key-files.ts';
import type { Genesis } from '../../wire/genesis.ts';
import {
  changedClientIds,
  clientsKeptByRestore,
  copyClusterSecrets,
  describeChangedClientIds,
  nodeRolesKeptByRestore,
  votersKeptByRestore,
  type ChangedClientId,
} from './old-cluster.ts';
import { openRestoreSource } from './restore-source.ts';

export async function restoreCluster(
  sources: readonly string[],
  { machine, to, cluster: old, addresses = {} }: RestoreOptions,
): Promise<RestoredGenesis> {
  const target = resolve(to);
  const copies = `${target}.${temporaryFileName('copies')}`;
  await using source = await openRestoreSource(sources, copies, machine);
  const { genesis, configuration, recovery } = source;
  const described = join(old, GENESIS_FILE_NAME);
  if (existsSync(described))
    requireSameCluster(
      sources[0] ?? '',
      { genesis },
      {
        genesis: await readGenesis(described),
        of: old,
      },
    );
  const { warnings } = await checkFormerKeys(source, old);
  for (const warning of warnings) process.emitWarning(warning, { code: 'TANGAROA_FORMER_KEYS' });
  if (recovery !== null) for (const warning of logWarningsOf(recovery)) warnOfLog(warning);
  const known = clientsKeptByRestore(source, []);
  const nodes = votersKeptByRestore(source);
  const unknownNode = Object.keys(addresses).find((id) => !nodes.some((node) => node.id === id));
  if (unknownNode !== undefined)
    throw notSentError(
      'invalid-argument',
      `restore: the option 'addresses' names ${unknownNode}, which is not a voter of the old cluster`,
    );
  // A node may be named like an inherited property, such as `constructor`.
  const moved = new Map(Object.entries(addresses));
  const voters = nodes.map((node) => ({ ...node, address: moved.get(node.id) ?? node.address }));
  const { administrators, limits, sealed, encrypted, parameters } = configuration;
  const plan = {
    ...genesis.document,
    administrators,
    limits,
    sealed,
    encrypted,
    parameters,
    voters,
    clients: [],
    known,
    ownRole: nodeRolesKeptByRestore(source),
  };
  const planned = generateCluster(plan, Date.now());
  if (!planned.ok) throw notSentError('invalid-argument', `restore: ${planned.reason}`);
  const { cluster } = planned;
  await createDirectoryAtomically(target, GENESIS_FILE_NAME, async (staging) => {
    await writeClusterFiles(staging, cluster);
    await copyClusterSecrets(old, staging, known);
    const administrator = await administratorIn(staging, cluster.genesis, old);
    const origin = await source.origin({ onWarning: warnOfLog });
    await writeRestoredCluster(staging, cluster, origin, { administrator });
    await recovery?.retire();
  });
  const clientIds = changedClientIds(configuration, cluster.genesis.configuration);
  if (machine !== undefined && clientIds.length > 0)
    process.emitWarning(describeChangedClientIds(clientIds).join('\n'), {
      code: 'TANGAROA_CLIENT_IDS',
    });
  // The list is not enumerable, because a client accepts only a genesis without further fields.
  return Object.defineProperty({ ...cluster.genesis, clientIds }, 'clientIds', {
    enumerable: false,
  });
}

function logWarningsOf({ logs, choice, possibleLoss }: ClusterRecovery): readonly string[] {
  return [
    ...logs.flatMap(({ node, warnings }) => warnings.map((warning) => `${node}: ${warning}`)),
    ...[choice, ...choice.others].flatMap(describeOmittedEntries),
    ...(possibleLoss === null ? [] : [possibleLoss]),
  ];
}

function warnOfLog(warning: string): void {
  process.emitWarning(warning, { code: 'TANGAROA_RESTORED_LOG' });
}

/** Finds the key that signs for the new cluster: that of any administrator whose key was copied. */
async function administratorIn(
  staging: string,
  { configuration: { clients } }: Genesis,
  old: string,
): Promise<RestoredClusterOptions['administrator']> {
  const admins = clients.filter(({ role }) => roleHasPrivilege(role, 'signer'));
  const found = admins.find(({ name }) => existsSync(clientKeyFile(staging, name)));
  if (found === undefined) {
    const names = admins.map(({ name }) => name).join(', ') || 'none is listed';
    const text = `there is no administrator key (${names})`;
    throw new KeyFileError('key-missing', join(old, CLIENTS_DIRECTORY), text);
  }
  const { secretKey } = await readKeyFile(clientKeyFile(staging, found.name), 'client');
  return { id: found.id, secretKey };
}

export interface RestoredGenesis extends Genesis {
  /** The clients whose `context.client.id` has changed. */
  readonly clientIds: readonly ChangedClientId[];
}

export interface RestoreOptions {
  /** The state machine that executes the commands in the nodes' logs; default: the key-value service. */
  readonly machine?: Machine | RawMachine | undefined;
  /** The directory for the files of the new cluster. It must be empty or not exist. */
  readonly to: string;
  /**
   * The directory that `tangaroa init` made for the old cluster. The keys of its clients are copied, and the key of an
   * administrator signs for the new cluster. If its `epochs.json` shows that keys which signed the source were replaced,
   * the process gets a warning with the code `TANGAROA_FORMER_KEYS`.
   */
  readonly cluster: string;
  /** The new `host:port` of each node that has moved, by name. */
  readonly addresses?: Readonly<Record<string, string>> | undefined;
}
