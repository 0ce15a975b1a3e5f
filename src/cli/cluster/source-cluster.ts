/**
 * B5: a backup or a node's directory proves only that it comes from the cluster in its own genesis document, and
 * anybody can create a cluster. So commands compare that document with the one of `--cluster`.
 */
import { existsSync } from 'node:fs';
import { clusterName, refuseOtherCluster } from '../../backup/proven-snapshot.ts';
import type { Genesis } from '../../wire/genesis.ts';
import type { Cli } from '../command.ts';
import { DEFAULT_DIRECTORY } from '../flags.ts';
import { findGenesisFile, readGenesis, shownPath } from './files.ts';

/**
 * Checks that `found`, the genesis of the directory `path`, is that of `--cluster`. Returns a warning if the user has
 * named no cluster and the default one does not match. `mayBeLost`: also only warns if the named cluster does not
 * exist.
 *
 * @throws BackupError `other-cluster`; CliError
 */
export async function compareCluster(
  { flags: { cluster }, cwd }: Cli,
  path: string,
  found: Genesis,
  mayBeLost = false,
): Promise<readonly string[]> {
  const file = await findGenesisFile(cluster, cwd);
  const of = shownPath(file, cwd);
  const isNamed = cluster !== DEFAULT_DIRECTORY;
  if (isNamed && (existsSync(file) || !mayBeLost)) {
    refuseOtherCluster(path, found, { genesis: await readGenesis(file, of), of });
    return [];
  }
  const usual = await readGenesis(file, of).catch(() => null);
  if (usual?.clusterId === found.clusterId) return [];
  const which = usual === null ? 'the cluster' : `another cluster than ${of}:`;
  return [
    `warning: it is of ${which} ${clusterName(found)}. Nothing shows that this is yours: name your genesis.json with --cluster`,
  ];
}
