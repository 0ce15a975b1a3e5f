/** Reads the source of a restored cluster: a backup, or the directories of the remaining nodes (B4). */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { openBackup } from '../../backup/backup-directory.ts';
import { BackupError } from '../../backup/backup-error.ts';
import type { SignedPrefix } from '../../backup/former-keys.ts';
import { BACKUP_PROOF_FILE } from '../../backup/special-files.ts';
import type { RestoreInput } from '../../backup/restore-input.ts';
import { openClusterRecovery, type ClusterRecovery } from '../../backup/recovery.ts';
import { quoteValue } from '../../base/text.ts';
import type { EpochHistory } from '../../crypto/epochs.ts';
import type { Machine } from '../../machine/api.ts';
import type { RawMachine } from '../../machine/raw.ts';
import { customStateMachineName } from '../../storage/data-directory.ts';
import { createNodeStateMachine } from '../machine/hosted-machine.ts';
import type { ClusterToRestore } from './old-cluster.ts';

export interface RestoreSource extends ClusterToRestore, AsyncDisposable {
  /**
   * The name of the custom state machine; undefined for the built-in one of the cluster's service. No node has signed
   * this name.
   */
  readonly ownMachine: string | undefined;
  /** The proven epochs. `configuration` may be one epoch newer. */
  readonly epochs: EpochHistory;
  readonly prefixes: readonly SignedPrefix[];
  /** The index of the last entry that the new cluster keeps. */
  readonly index: number;
  /** The recovered logs of nodes; null for a backup. */
  readonly recovery: ClusterRecovery | null;
  /**
   * Returns the state from which the new cluster starts. While it executes log entries, it calls `onProgress` with the
   * current index and the last one.
   */
  origin(onProgress?: (index: number, last: number) => void): Promise<RestoreInput>;
}

/**
 * Opens a backup or the directories of nodes. `scratch` is a directory for temporary copies, which is removed on
 * disposal. `machine` is the state machine that executes the nodes' logs, by default that of the cluster's service.
 *
 * @throws BackupError, DiskError, DamageError
 */
export async function openRestoreSource(
  paths: readonly string[],
  scratch: string,
  machine?: Machine | RawMachine,
): Promise<RestoreSource> {
  const [first = ''] = paths;
  if (
    paths.length === 1 &&
    (existsSync(path.join(first, BACKUP_PROOF_FILE)) || !existsSync(path.join(first, 'log')))
  ) {
    const origin = await openBackup(first);
    const own = customStateMachineName(origin.genesis.document.service, origin.machine);
    if (machine !== undefined && own !== machine.name)
      throw new BackupError(
        'unsupported',
        first,
        `was written by the state machine ${quoteValue(origin.machine)}, but this program has ${quoteValue(machine.name)}`,
      );
    return {
      ...origin,
      ownMachine: own,
      index: origin.last.header.index,
      recovery: null,
      origin: () => Promise.resolve(origin),
      [Symbol.asyncDispose]: () => Promise.resolve(),
    };
  }
  const backup = paths.find((each) => existsSync(path.join(each, BACKUP_PROOF_FILE)));
  if (backup !== undefined)
    throw new BackupError(
      'unsupported',
      backup,
      'is a backup: give either one backup, or only data directories of nodes',
    );
  const recovery = await openClusterRecovery(paths, scratch);
  const { genesis, choice } = recovery;
  const own = customStateMachineName(genesis.document.service, recovery.machine);
  return {
    genesis,
    ownMachine: own,
    configuration: choice.configuration,
    epochs: choice.epochs,
    prefixes: choice.prefixes,
    index: choice.last.header.index,
    recovery,
    origin: (onProgress) => {
      if (own !== machine?.name)
        throw new BackupError(
          'unsupported',
          first,
          `has commands of the custom state machine ${recovery.machine}: call restore() from a program that has that state machine`,
        );
      const executing = createNodeStateMachine(machine, genesis.document, { log: () => undefined });
      return recovery.origin(executing, onProgress);
    },
    [Symbol.asyncDispose]: () => recovery[Symbol.asyncDispose](),
  };
}
