/** B4: a restore from logs must not drop an acknowledged write, unless the operator accepts that. */
import { BackupError } from '../../backup/backup-error.ts';
import { describeOmittedEntries } from '../../backup/lost-writes.ts';
import type { RestoreSource } from './restore-source.ts';

export function possibleLossError({ paths }: RestoreSource, reason: string): BackupError {
  const advice =
    'Nothing was changed. To accept the loss, pass --allow-loss, or allowLoss in a program';
  return new BackupError('possible-loss', paths[0] ?? '', `${reason}. ${advice}`);
}

/** A backup is never refused, because it is meant to show an earlier moment. @throws BackupError */
export function refusePossibleLoss(source: RestoreSource): void {
  if (source.recovery === null) return;
  const lacking = describeLackingLogs(source);
  if (lacking !== null)
    throw possibleLossError(
      source,
      `${lacking}. Use the current logs of all remaining nodes, or a newer backup`,
    );
  // Stale and invalid entries were never committed. Those ahead of this clock may have been, if it is the wrong one.
  const { choice } = source.recovery;
  const [ahead] = [choice, ...choice.others]
    .filter((each) => each.ahead !== undefined && each.stale === undefined)
    .flatMap(describeOmittedEntries);
  if (ahead !== undefined)
    throw possibleLossError(source, `${ahead}. If this clock is behind, correct it`);
}

/** Says why the given logs may not hold all acknowledged writes; null if they do. */
export function describeLackingLogs(source: RestoreSource): string | null {
  return source.recovery?.possibleLoss ?? describeOutdatedLogs(source);
}

/** An old copy of a log is complete by its own write counter. Only the proof of a later epoch shows its age. */
function describeOutdatedLogs(source: RestoreSource): string | null {
  const later = source.laterProofs;
  const index = later.at(-1)?.entry.header.index ?? 0;
  // G2: `term` entries may follow the end of the logs' epoch, so their index alone does not show a second later epoch.
  if (index <= source.index && later.length < 2) return null;
  return `the new cluster may lack acknowledged writes: these logs are out of date, because epochs.json proves a later change, in entry ${index}`;
}
