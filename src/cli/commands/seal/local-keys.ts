/** What the commands of `tangaroa seal` share: the prefix, and the sealing keys of this machine. */
import { isValidPrefix, KEY_PREFIX_SYNTAX } from '../../../base/space-limit.ts';
import { shellQuote } from '../../../base/text.ts';
import { invocationOf } from '../../invocation.ts';
import { MISSING_SEALING_KEY_ADVICE } from '../../../client/sealing/seal-error.ts';
import type { SealValuesOptions } from '../../cluster/seal-values.ts';
import { readSealingKeyFiles, type StoredSealingKeyFile } from '../../../storage/sealing-files.ts';
import { sortSealingKeys } from '../../../wire/sealing-file.ts';
import { CliError } from '../../cli-error.ts';
import { loadClusterFiles, displayPath, type ClusterFiles } from '../../cluster/files.ts';
import type { CliSession } from '../../cluster/session.ts';
import type { CliContext } from '../../command.ts';
import type { JsonFlags, ClusterFlags } from '../../flags.ts';
import { toCliErrorIfKnown } from '../../known-error.ts';
import { describePrefix } from '../../output/sealing.ts';
import { printResult } from '../../output/text.ts';

/** The flags of all three commands. */
export interface SealFlags extends ClusterFlags, JsonFlags {
  readonly all?: boolean;
}

export type SealCli = CliContext<SealFlags>;

export function prefixOf({ flags }: SealCli, given: string | undefined): string {
  if ((given === undefined) === (flags.all !== true))
    throw new CliError('usage', 'give either a key prefix or --all');
  const prefix = given ?? '';
  // The configuration accepts only prefixes of this form (Q4).
  if (!isValidPrefix(prefix))
    throw new CliError('usage', `${prefix} is not a valid prefix: ${KEY_PREFIX_SYNTAX}`);
  return prefix;
}

export function prefixArgument(prefix: string): string {
  return prefix === '' ? '--all' : shellQuote(prefix);
}

export function refuse(error: unknown): never {
  throw toCliErrorIfKnown(error, 'write the file of sealing keys');
}

interface LocalSealingKeys {
  readonly cluster: ClusterFiles;
  readonly files: readonly StoredSealingKeyFile[];
  /** The files for exactly this prefix. */
  readonly known: readonly StoredSealingKeyFile[];
}

export async function readLocalKeys(cli: SealCli, prefix: string): Promise<LocalSealingKeys> {
  const cluster = await loadClusterFiles(cli.flags.cluster, cli.cwd);
  try {
    const files = readSealingKeyFiles(cluster.directory);
    return { cluster, files, known: files.filter((each) => each.prefix === prefix) };
  } catch (error) {
    return refuse(error);
  }
}

/** Prints a new file of sealing keys. In the JSON output, `keys` lists all keys of the prefix, the new one last. */
export async function printMade(
  cli: SealCli,
  file: StoredSealingKeyFile,
  known: readonly StoredSealingKeyFile[],
  notes: readonly string[],
): Promise<void> {
  const shown = displayPath(file.path, cli.cwd);
  const times = new Map(sortSealingKeys([...known, file]).map(({ id, fromMs }) => [id, fromMs]));
  const keys = [...times].map(([id, fromMs]) => ({ id, from: new Date(fromMs).toISOString() }));
  await printResult(cli, { file: shown, prefix: file.prefix, keys }, `${shown}\n`, notes);
}

export function inUtc(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}

export function optionsOf({ cluster, call }: CliSession, prefix: string): SealValuesOptions {
  const { service = 'key-value' } = cluster.genesis.document;
  return { prefix, service, call };
}

/** Spells a command that needs only the cluster's directory. */
export function sealCommand(
  { program, flags }: SealCli,
  verb: 'new' | 'rotate',
  prefix: string,
): string {
  const run = invocationOf(program, { cluster: flags.cluster });
  return `${run.asClient(`seal ${verb}`)} ${prefixArgument(prefix)}`;
}

export function noKey(cli: SealCli, prefix: string): CliError {
  return new CliError(
    'environment',
    `there is no sealing key for values ${describePrefix(prefix)} here`,
    {
      code: 'key-missing',
      hint: `${MISSING_SEALING_KEY_ADVICE}; or make the first key: ${sealCommand(cli, 'new', prefix)}`,
    },
  );
}
