/**
 * The public functions that need most of the code base. They import it only when they are called, so that programs that
 * only use the client start in half the time.
 */
import { checkArguments } from '../client/errors.ts';
// This takes the real `setImmediate`, so it must load before a test fakes the timers.
import '../machine/scan-sequencer.ts';
import type { DirectoryOptions, NodeOptions, StartDeps } from '../server/node-options.ts';
import type { RunningNode } from '../server/node.ts';
import type { RestoredGenesis, RestoreOptions } from '../server/restore/restore-cluster.ts';
import { refuseSecretsInNodeOptions, refuseSecretsInRestore } from './secret-options.ts';

/**
 * Starts a node in this process.
 *
 * @throws DiskError, KeyFileError, DamageError, GenesisMismatchError, HaltedError, ListenError
 */
export async function startNode(
  options: NodeOptions | DirectoryOptions,
  deps: StartDeps = {},
): Promise<RunningNode> {
  checkArguments('startNode', arguments);
  refuseSecretsInNodeOptions(options);
  const node = await import('../server/node.ts');
  return node.startNode(options, deps);
}

/**
 * Makes a new cluster that continues where the logs of stopped nodes end, as `tangaroa restore` does. The old nodes
 * never start again. `sources` lists the data directories of all remaining nodes, or one backup.
 *
 * @throws BackupError, DiskError, DamageError, KeyFileError
 */
export async function restore(
  sources: readonly string[],
  options: RestoreOptions,
): Promise<RestoredGenesis> {
  checkArguments('restore', arguments);
  refuseSecretsInRestore(sources, options);
  const { restoreCluster } = await import('../server/restore/restore-cluster.ts');
  return restoreCluster(sources, options);
}
