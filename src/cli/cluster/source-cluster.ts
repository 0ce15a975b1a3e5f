/**
 * B5: checks that a backup or a node's directory belongs to the cluster of `--cluster`. Its own signatures are not
 * enough: they only match its own genesis document, and anybody can create a cluster.
 */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { checkFormerKeys, type FormerKeysReport } from '../../backup/former-keys.ts';
import { formatClusterName, requireSameCluster } from '../../backup/proven-snapshot.ts';
import { readEpochsFileLeniently } from '../../storage/epochs-file.ts';
import type { Genesis } from '../../wire/genesis.ts';
import type { CliContext } from '../command.ts';
import type { ClusterFlags } from '../flags.ts';
import { DEFAULT_CLUSTER_DIRECTORY } from '../invocation.ts';
import { findGenesisFile, loadGenesis, displayPath } from './files.ts';

async function clusterIn(
  directory: string,
  genesis: Genesis,
): Promise<Parameters<typeof formatClusterName>[0]> {
  return { genesis, proofs: (await readEpochsFileLeniently(directory, genesis)).proofs };
}

/** Names the cluster whose files are in `directory`, with its fingerprint. */
export async function describeClusterIn(directory: string, genesis: Genesis): Promise<string> {
  return formatClusterName(await clusterIn(directory, genesis));
}

interface ClusterComparison extends FormerKeysReport {
  /** Whether `--cluster` describes the source's cluster. */
  readonly isCompared: boolean;
}

/**
 * Compares the genesis and the epochs of the directory `path` with those of `--cluster`. Returns a warning instead of
 * throwing if the user has named no cluster, or if the named cluster does not exist and `mayBeLost` is true.
 *
 * @throws BackupError `other-cluster`, `not-proven`, `forked`; CliError
 */
export async function checkBackupMatchesCluster(
  cli: CliContext<ClusterFlags>,
  path: string,
  source: Parameters<typeof checkFormerKeys>[0],
  mayBeLost = false,
): Promise<ClusterComparison> {
  const unconfirmed = await compareGenesis(cli, path, source.genesis, mayBeLost);
  const isCompared = unconfirmed.length === 0;
  const directory = dirname(await findGenesisFile(cli.flags.cluster, cli.cwd));
  const report = await checkFormerKeys(source, isCompared ? directory : null);
  return { ...report, isCompared, warnings: [...unconfirmed, ...report.warnings] };
}

async function compareGenesis(
  { flags: { cluster }, cwd }: CliContext<ClusterFlags>,
  path: string,
  found: Genesis,
  mayBeLost: boolean,
): Promise<readonly string[]> {
  const file = await findGenesisFile(cluster, cwd);
  const of = displayPath(file, cwd);
  const isNamed = cluster !== DEFAULT_CLUSTER_DIRECTORY;
  if (isNamed && (existsSync(file) || !mayBeLost)) {
    const genesis = await loadGenesis(file, of);
    if (genesis.clusterId === found.clusterId) return [];
    const expected = { ...(await clusterIn(dirname(file), genesis)), of };
    requireSameCluster(path, await clusterIn(path, found), expected);
  }
  const usual = await loadGenesis(file, of).catch(() => null);
  if (usual?.clusterId === found.clusterId) return [];
  const which = usual === null ? 'the cluster' : `another cluster than ${of}:`;
  return [
    `the data belongs to ${which} ${await describeClusterIn(path, found)}. To verify that this is your cluster, pass your genesis.json with --cluster`,
  ];
}
