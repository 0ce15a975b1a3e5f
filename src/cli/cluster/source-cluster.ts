/**
 * B5: a backup or a node's directory proves only that it comes from the cluster in its own genesis document, and
 * anybody can create a cluster. So commands compare that document with the one of `--cluster`.
 */
import { existsSync } from 'node:fs';
import { clusterName, requireSameCluster } from '../../backup/proven-snapshot.ts';
import type { Genesis } from '../../wire/genesis.ts';
import type { CliContext } from '../command.ts';
import { DEFAULT_CLUSTER_DIRECTORY } from '../flags.ts';
import { findGenesisFile, loadGenesis, displayPath } from './files.ts';

/**
 * Checks that `found`, the genesis of the directory `path`, is that of `--cluster`. Returns a warning if the user has
 * named no cluster and the default one does not match. `mayBeLost`: also only warns if the named cluster does not
 * exist.
 *
 * @throws BackupError `other-cluster`; CliError
 */
export async function checkSourceCluster(
  { flags: { cluster }, cwd }: CliContext,
  path: string,
  found: Genesis,
  mayBeLost = false,
): Promise<readonly string[]> {
  const file = await findGenesisFile(cluster, cwd);
  const of = displayPath(file, cwd);
  const isNamed = cluster !== DEFAULT_CLUSTER_DIRECTORY;
  if (isNamed && (existsSync(file) || !mayBeLost)) {
    requireSameCluster(path, found, { genesis: await loadGenesis(file, of), of });
    return [];
  }
  const usual = await loadGenesis(file, of).catch(() => null);
  if (usual?.clusterId === found.clusterId) return [];
  const which = usual === null ? 'the cluster' : `another cluster than ${of}:`;
  return [
    `warning: it is of ${which} ${clusterName(found)}. Nothing shows that this is yours: name your genesis.json with --cluster`,
  ];
}
