/** `tangaroa backup`. */
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { formatBytes } from '../../base/text.ts';
import { requireRegularFiles } from '../../backup/special-files.ts';
import { takeBackup, type TakeBackupOptions } from '../../backup/take-backup.ts';
import { CliError, isSystemError, wrapSystemError } from '../cli-error.ts';
import { displayPath } from '../cluster/files.ts';
import { lockDirectory } from '../cluster/directory-lock.ts';
import { cliHandlerWithClient, type CliSession } from '../cluster/session.ts';
import { clientFlags } from '../flags.ts';
import type { CliCommand } from '../command.ts';
import { ProgressLine } from '../output/progress.ts';
import { formatEntryTime } from '../output/restore-source.ts';
import { runsOwnMachine } from '../cluster/sealed-prefix.ts';
import { readSealingStatus, sealingStatusNotes } from '../output/sealing.ts';
import { printResult } from '../output/text.ts';

const EXAMPLES = `
A backup shows the state at one moment, and contains signatures of the nodes that prove it. The
next backup to the same directory copies only new data, and replaces the earlier one when it is
complete. An interrupted backup continues where it stopped. A backup contains no secret keys, and
so no sealing keys either, but all data of the cluster.

Examples:
  $ tangaroa backup kv-backup --key admin
  $ tangaroa restore kv-backup --to new --key admin                            # a new cluster
  $ tangaroa export --backup kv-backup --prefix fruit/ | tangaroa import -     # a few keys
`;

async function backup(session: CliSession, directory: string): Promise<void> {
  // Lowers this command's priority, so that it does not slow down nodes that run on the same computer.
  session.lowerPriority();
  const { client, cluster, call, cwd, flags } = session;
  const target = path.resolve(cwd, directory);
  const shown = displayPath(target, cwd);
  // Does not create parent directories, because the disk for backups may not be mounted.
  await mkdir(target, { mode: 0o700 }).catch((error: unknown) => {
    if (isSystemError(error, 'EEXIST')) return;
    const failed = wrapSystemError(`make ${shown}`, error);
    if (!(failed instanceof CliError) || !isSystemError(error, 'ENOENT')) throw failed;
    const parent = displayPath(path.dirname(target), cwd);
    throw failed.withDetails({ hint: `mount the disk of ${parent}, or create that directory` });
  });
  await requireRegularFiles(target);
  const { check, release } = await lockDirectory(session, target, flags.timeout);
  session.onExit(release);
  await using line = new ProgressLine(session.err);
  const onProgress: TakeBackupOptions['onProgress'] = ({ bytes, total }) =>
    void line.draw(() =>
      total === null
        ? `the nodes are taking a snapshot: ${formatBytes(bytes)} so far`
        : `${formatBytes(bytes)} of ${formatBytes(total)}`,
    );
  try {
    const options = { ...call, check, onProgress };
    const taken = await takeBackup(client, cluster.genesis, target, options).catch(
      (error: unknown) => {
        // If another command has taken over the directory, that is the likely cause, so `check` reports it instead.
        check();
        throw error;
      },
    );
    await line.clear();
    const { index, timestamp, bytes, newBytes } = taken;
    const time = formatEntryTime({ timestamp });
    const fields = { directory: shown, index: `${index}`, time, bytes, newBytes };
    const text = `the state after entry ${index}, of ${time}: ${formatBytes(bytes)}, of which ${formatBytes(newBytes)} are new\n`;
    const sealing = readSealingStatus(cluster, client.known);
    const isUnsealable = sealing.prefixes.length > 0 && (await runsOwnMachine(session, 'local'));
    await printResult(session, fields, text, sealingStatusNotes(sealing, session, isUnsealable));
  } finally {
    release();
  }
}

export function registerCliCommands(program: CliCommand): void {
  program
    .command('backup')
    .summary('back up a running cluster')
    .description("Copies a snapshot of the state to a directory, with the nodes' signatures.")
    .argument('<dir>', 'a new directory, or that of an earlier backup')
    .flags(...clientFlags())
    .addHelpText('after', EXAMPLES)
    .run(cliHandlerWithClient('backup', backup, { usesSealingKeys: false }));
}
