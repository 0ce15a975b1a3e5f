/** `tangaroa seal values`. */
import { utf8 } from '../../../base/bytes.ts';
import { maxOf } from '../../../base/collections.ts';
import { formatHint, type Hint, type Invocation } from '../../../base/hint.ts';
import { limits } from '../../../base/limits.ts';
import { groupDigits, pluralize } from '../../../base/text.ts';
import { bytesAsJsonField } from '../../../client/readable.ts';
import type { SealFailureReason, SealValuesSummary } from '../../cluster/seal-values.ts';
import { openSealer, type StoredSealingKeyFile } from '../../../storage/sealing-files.ts';
import { sortSealingKeys } from '../../../wire/sealing-file.ts';
import { CliError } from '../../cli-error.ts';
import { listAsSealed } from '../../cluster/sealed-prefix.ts';
import { withClient, type CliSession } from '../../cluster/session.ts';
import type { CliContext } from '../../command.ts';
import type { ClientFlags } from '../../flags.ts';
import { displayBytes } from '../../output/encode.ts';
import { RecordProgressBar } from '../../output/progress.ts';
import { describePrefix } from '../../output/sealing.ts';
import { joinLines, printResult } from '../../output/text.ts';
import {
  prefixOf,
  prefixArgument,
  readLocalKeys,
  inUtc,
  optionsOf,
  noKey,
  type SealFlags,
} from './local-keys.ts';

const OLD_COPIES_NOTE =
  'backups, key history and node logs still hold earlier copies of the values for a while';

const OBSTACLES: Readonly<Record<SealFailureReason, Hint>> = {
  changed: 'a program without the newest sealing key keeps writing it',
  counters: 'a counter cannot be sealed: move it to another prefix, or store it as text',
  tooLarge: `once sealed, it would exceed ${groupDigits(limits.valueBytesMax)} bytes`,
  noSpace: (run) =>
    `once sealed, it would exceed the space limit of its prefix: see ${run.asClient('status')}`,
  unopened: 'this machine has no matching sealing key',
};

/** The prefix of the key that seals values under `prefix`. */
function enclosingKeyPrefix(
  files: readonly StoredSealingKeyFile[],
  prefix: string,
): string | undefined {
  const enclosing = files.map((file) => file.prefix).filter((each) => prefix.startsWith(each));
  return enclosing.sort((a, b) => b.length - a.length)[0];
}

/** The latest time at which a rotated key for values under the prefix takes effect; null if all are in effect. */
function pendingActivationMs(
  files: readonly StoredSealingKeyFile[],
  prefix: string,
): number | null {
  const prefixes = [...new Set(files.map((file) => file.prefix))];
  const enclosing = enclosingKeyPrefix(files, prefix);
  const times = prefixes
    .filter((each) => each === enclosing || each.startsWith(prefix))
    .map(
      (each) => sortSealingKeys(files.filter((file) => file.prefix === each)).at(-1)?.fromMs ?? 0,
    );
  const latestMs = maxOf(times);
  return latestMs > Date.now() ? latestMs : null;
}

interface SealOutcome {
  readonly summary: SealValuesSummary;
  /** Why nodes still accept plain values; null if they do not. */
  readonly failure: CliError | null;
}

/** The change cuts off programs without the key, also outside `prefix`, so it must not go unnoticed. */
function listingNotes(run: Invocation, prefix: string, keyPrefix: string): readonly string[] {
  const made = `nodes now accept only sealed values ${describePrefix(keyPrefix)}`;
  if (prefix === keyPrefix) return [made];
  const command = `${run.asClient('seal values')} ${prefixArgument(keyPrefix)}`;
  return [made, `existing values outside ${prefix} may still be plain; to seal them: ${command}`];
}

/**
 * Lists `keyPrefix` as sealed, and then seals all values under `prefix`. If that fails, the error states how many were
 * already sealed, because programs without the key can no longer read them.
 */
async function sealAll(
  cli: CliContext<ClientFlags>,
  directory: string,
  prefix: string,
  keyPrefix: string,
): Promise<SealOutcome> {
  const sealer = openSealer(directory);
  if (!sealer.covers(utf8(prefix))) throw noKey(cli, prefix);
  await using progress = new RecordProgressBar(cli.err);
  let sealed = 0;
  const onProgress = (summary: SealValuesSummary): Promise<void> => {
    ({ sealed } = summary);
    return progress.update(summary.found);
  };
  const run = async (session: CliSession): Promise<SealOutcome> => {
    // The change comes first, or a program could write a plain value behind the scan. The scan runs even without it,
    // because the old key may have been stolen.
    const { isChanged, failure } = await listAsSealed(session, keyPrefix);
    if (isChanged && session.flags.json !== true)
      await cli.err.write(joinLines(listingNotes(cli, prefix, keyPrefix)));
    // Loaded on demand, because other commands do not need it.
    const { sealValues } = await import('../../cluster/seal-values.ts');
    const deps = { client: session.client, sealer, onProgress };
    return { summary: await sealValues(optionsOf(session, prefix), deps), failure };
  };
  return await withClient(cli, 'ordered', run, { usesSealingKeys: false, prefix }).catch(
    (error: unknown) => {
      if (!(error instanceof CliError) || sealed === 0) throw error;
      const message = `sealed ${pluralize(sealed, 'value')}, and the rest may still be unsealed. The next step failed: ${error.message}`;
      throw error.withDetails({
        message,
        hint: error.hint ?? 'run this command again to continue',
      });
    },
  );
}

export async function values(
  cli: CliContext<SealFlags & ClientFlags>,
  given: string | undefined,
): Promise<void> {
  const prefix = prefixOf(cli, given);
  const { cluster, files } = await readLocalKeys(cli, prefix);
  const waitsMs = pendingActivationMs(files, prefix);
  const { summary, failure } = await sealAll(
    cli,
    cluster.directory,
    prefix,
    enclosingKeyPrefix(files, prefix) ?? prefix,
  );
  const { found, sealed, left, reason } = summary;
  const keys = summary.named.map(({ key, why }) => ({ ...bytesAsJsonField('key', key), why }));
  const text = `sealed ${groupDigits(sealed)} of ${pluralize(found, 'value')}\n`;
  await printResult(cli, { ...summary, named: keys }, text, [
    ...summary.named.map(
      ({ key, why }) => `left ${displayBytes(key, 'text')}: ${formatHint(OBSTACLES[why], cli)}`,
    ),
    ...(left > keys.length ? [`and ${groupDigits(left - keys.length)} more`] : []),
    ...(reason === null ? [] : [reason]),
    ...(sealed > 0 ? [OLD_COPIES_NOTE] : []),
  ]);
  if (failure !== null && left === 0 && (waitsMs === null || found === 0)) throw failure;
  if (failure !== null) cli.warnings.add([`${failure.message}; ${failure.hint}`]);
  const detail = { code: 'values-left' };
  if (left > 0) {
    const message = `${pluralize(left, 'value')} ${left === 1 ? 'is' : 'are'} not sealed with the newest key`;
    throw new CliError('refused', message, {
      ...detail,
      hint: 'fix the causes, and run this command again',
    });
  }
  if (waitsMs !== null && found > 0)
    throw new CliError(
      'refused',
      `a newer sealing key takes effect at ${inUtc(waitsMs)}, so the values were sealed with an older one`,
      { ...detail, hint: 'run this command again after that time' },
    );
}
