/** `tangaroa seal new|rotate|values`. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Option } from 'commander';
import { utf8 } from '../../base/bytes.ts';
import { maxOf } from '../../base/collections.ts';
import { formatHint, type Hint, type Invocation } from '../../base/hint.ts';
import { limits } from '../../base/limits.ts';
import { keyPrefixWarning } from '../../base/prefix.ts';
import { isValidPrefix, KEY_PREFIX_SYNTAX } from '../../base/space-limit.ts';
import { formatList, groupDigits, shellQuote } from '../../base/text.ts';
import { invocationOf } from '../invocation.ts';
import { TangaroaError } from '../../client/errors.ts';
import { bytesAsJsonField } from '../../client/readable.ts';
import { MISSING_SEALING_KEY_ADVICE } from '../../client/sealing/seal-error.ts';
import type {
  SealFailureReason,
  SealValuesSummary,
  SealValuesOptions,
} from '../cluster/seal-values.ts';
import { parseAddress } from '../../network/address.ts';
import { isLoopback } from '../../network/user-address.ts';
import { NODE_KEY_FILE } from '../../storage/node-keys.ts';
import {
  createSealingKeyFile,
  openSealer,
  readSealingKeyFiles,
  type StoredSealingKeyFile,
} from '../../storage/sealing-files.ts';
import { sortSealingKeys } from '../../wire/sealing-file.ts';
import { CliError } from '../cli-error.ts';
import { loadClusterFiles, displayPath, type ClusterFiles } from '../cluster/files.ts';
import { withClient, type CliSession } from '../cluster/session.ts';
import { fetchClusterStatus } from '../cluster/status.ts';
import type { CliContext, CliCommand } from '../command.ts';
import {
  clientFlags,
  CLUSTER_FLAG,
  JSON_FLAG,
  type JsonFlags,
  type ClusterFlags,
  type ClientFlags,
} from '../flags.ts';
import { toCliErrorIfKnown } from '../known-error.ts';
import { displayBytes } from '../output/encode.ts';
import { RecordProgressBar } from '../output/progress.ts';
import { pluralize, printResult } from '../output/text.ts';

const EXAMPLES = `
Nodes store sealed values, but only programs on machines with the sealing key can read them. All
commands, programs, gateways and nodes that use the cluster's folder find the key there.

Examples:
  $ tangaroa seal new acme/         values below acme/ are sealed from now on
  $ tangaroa seal values acme/      also those that were written before; repeat it once
                                    change set --sealed acme/ is in force
  $ tangaroa seal rotate acme/      a new sealing key, which is used in an hour
`;

const OLD_COPIES_NOTE =
  'backups, key history and node logs still hold earlier copies of the values for a while';

/** The timeout for each page of values. */
const TIMEOUT_MS = 60_000;
/** The timeout of `seal new`. It is short, because the cluster may not be running. */
const QUERY_TIMEOUT_MS = 3_000;
/** A rotated key takes effect after this delay, so that its owner can first copy the file to the other machines. */
const ACTIVATION_DELAY_MS = 3_600_000;

/** The flags of all three commands. */
interface SealFlags extends ClusterFlags, JsonFlags {
  readonly all?: boolean;
}

type SealCli = CliContext<SealFlags>;

function prefixOf({ flags }: SealCli, given: string | undefined): string {
  if ((given === undefined) === (flags.all !== true))
    throw new CliError('usage', 'give either a key prefix or --all');
  const prefix = given ?? '';
  // The configuration accepts only prefixes of this form (Q4).
  if (!isValidPrefix(prefix))
    throw new CliError('usage', `${prefix} is not a valid prefix: ${KEY_PREFIX_SYNTAX}`);
  return prefix;
}

function describePrefix(prefix: string): string {
  return prefix === '' ? 'of all keys' : `below ${prefix}`;
}

function prefixArgument(prefix: string): string {
  return prefix === '' ? '--all' : shellQuote(prefix);
}

function refuse(error: unknown): never {
  throw toCliErrorIfKnown(error, 'write the file of sealing keys');
}

interface LocalSealingKeys {
  readonly cluster: ClusterFiles;
  readonly files: readonly StoredSealingKeyFile[];
  /** The files for exactly this prefix. */
  readonly known: readonly StoredSealingKeyFile[];
}

async function readLocalKeys(cli: SealCli, prefix: string): Promise<LocalSealingKeys> {
  const cluster = await loadClusterFiles(cli.flags.cluster, cli.cwd);
  try {
    const files = readSealingKeyFiles(cluster.directory);
    return { cluster, files, known: files.filter((each) => each.prefix === prefix) };
  } catch (error) {
    return refuse(error);
  }
}

/** Prints a new file of sealing keys. In the JSON output, `keys` lists all keys of the prefix, the new one last. */
async function printMade(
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

function inUtc(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}

function optionsOf({ cluster, call }: CliSession, prefix: string): SealValuesOptions {
  const { service = 'key-value' } = cluster.genesis.document;
  return { prefix, service, call };
}

/** Spells a command that needs only the cluster's directory. */
function sealCommand({ program, flags }: SealCli, verb: 'new' | 'rotate', prefix: string): string {
  const run = invocationOf(program, { cluster: flags.cluster });
  return `${run.asClient(`seal ${verb}`)} ${prefixArgument(prefix)}`;
}

/** Spells the change after which nodes refuse plain values under the prefix (Q4). */
function enforceCommand(run: Invocation, prefix: string): string {
  const flag = prefix === '' ? '--seal-all yes' : `--sealed ${shellQuote(prefix)}`;
  return `${run.asAdmin('change set')} ${flag}`;
}

function noKey(cli: SealCli, prefix: string): CliError {
  return new CliError(
    'environment',
    `there is no sealing key for values ${describePrefix(prefix)} here`,
    {
      code: 'key-missing',
      hint: `${MISSING_SEALING_KEY_ADVICE}; or make the first key: ${sealCommand(cli, 'new', prefix)}`,
    },
  );
}

interface ClusterSealing {
  readonly sealed: readonly string[];
  /** The ids of the sealing keys that were used for the first page of values under the prefix. */
  readonly keyIds: readonly string[];
  /** Where each node that has answered serves etcd clients. */
  readonly etcdAddresses: ReadonlyMap<string, readonly string[]>;
}

/** Returns null if the cluster cannot be queried: it is not running yet, or this directory has no client key. */
async function querySealing(
  cli: CliContext<ClientFlags>,
  prefix: string,
): Promise<ClusterSealing | null> {
  const query = async (session: CliSession): Promise<ClusterSealing | null> => {
    const { client, call } = session;
    while (client.missing.length === client.nodes.length) {
      if (client.missing.every(({ code }) => code !== 'connecting')) return null;
      await sleep(50, undefined, { signal: call.signal });
    }
    const { sealed } = await client.configuration(call);
    const { findSealingKeyIdsInUse } = await import('../cluster/seal-values.ts');
    const keyIds = await findSealingKeyIdsInUse(optionsOf(session, prefix), client).catch(
      (error: unknown) => {
        // Ignores the error, because this client may lack the right to read under the prefix.
        if (error instanceof TangaroaError && error.code !== 'aborted') return [];
        throw error;
      },
    );
    const isEtcd = session.cluster.genesis.document.service === 'etcd';
    const reports = isEtcd ? [...(await fetchClusterStatus(session)).reports] : [];
    return {
      sealed,
      keyIds,
      etcdAddresses: new Map(reports.map(([id, { etcd = [] }]) => [id, etcd])),
    };
  };
  return withClient(cli, 'local', query, { usesSealingKeys: false }).catch((error: unknown) => {
    if (error instanceof CliError && !cli.stop.aborted) return null;
    throw error;
  });
}

/** W21: warns of the nodes that cannot use the new key, because they serve etcd clients on other machines, or may do so. */
function remotePortWarnings(
  { directory, genesis, configuration }: ClusterFiles,
  addresses: ClusterSealing['etcdAddresses'] | undefined,
  run: Invocation,
  prefix: string,
): readonly string[] {
  if (genesis.document.service !== 'etcd') return [];
  const isRemote = (address: string): boolean => !isLoopback(parseAddress(address)?.host ?? '');
  const ids = configuration.members.map(({ id }) => id);
  const remote = ids.filter((id) => addresses?.get(id)?.some(isRemote));
  const isHere = (id: string): boolean =>
    [directory, path.join(directory, id)].some((home) =>
      existsSync(path.join(home, NODE_KEY_FILE)),
    );
  const unknown = ids.filter((id) => addresses?.has(id) !== true && isHere(id));
  if (remote.length + unknown.length === 0) return [];
  const known = remote.length === 0 ? '' : `, such as ${formatList(remote)},`;
  return [
    `a node whose etcd port listens beyond 127.0.0.1${known} never uses a sealing key: write through a gateway. If it finds this file in its data directory, or in the directory around it, it refuses these writes and its next start. Otherwise it stores plain values until you run: ${enforceCommand(run, prefix)}`,
  ];
}

interface NewFlags extends SealFlags, ClientFlags {
  readonly lost?: boolean;
}

async function create(cli: CliContext<NewFlags>, given: string | undefined): Promise<void> {
  const prefix = prefixOf(cli, given);
  const { cluster, files, known } = await readLocalKeys(cli, prefix);
  const [present] = known;
  if (present !== undefined)
    throw new CliError(
      'environment',
      `${displayPath(present.path, cli.cwd)} already has the sealing key for values ${describePrefix(prefix)}`,
      { code: 'key-exists', hint: `to add a newer key: ${sealCommand(cli, 'rotate', prefix)}` },
    );
  const remote = await querySealing(cli, prefix);
  if ((remote ?? cluster.configuration).sealed.includes(prefix) && cli.flags.lost !== true)
    throw new CliError(
      'environment',
      `the cluster seals values ${describePrefix(prefix)} already, and their sealing key is not here`,
      {
        code: 'key-missing',
        hint: `${MISSING_SEALING_KEY_ADVICE}. If the key is lost, or was never made: ${sealCommand(cli, 'new', prefix)} --lost`,
      },
    );
  const foreign = (remote?.keyIds ?? []).filter(
    (id) => !sortSealingKeys(files).some((key) => key.id === id),
  );
  const warning = prefix === '' ? null : keyPrefixWarning(prefix);
  const file = await createSealingKeyFile(cluster.directory, prefix).catch(refuse);
  cli.warnings.add([
    ...foreign.map(
      (id) =>
        `existing values use another sealing key, ${id}. To read them, ${MISSING_SEALING_KEY_ADVICE}`,
    ),
    ...(remote === null
      ? ['the cluster did not answer; this prefix may already have a sealing key']
      : []),
    ...(warning === null ? [] : [warning]),
    ...remotePortWarnings(cluster, remote?.etcdAddresses, cli, prefix),
  ]);
  await printMade(cli, file, known, [
    `values ${describePrefix(prefix)} are sealed from now on. Copy this file to the same folder of your other`,
    'machines, and keep a copy offline: without it, the values are lost',
    `to seal the existing values: ${cli.asClient('seal values')} ${prefixArgument(prefix)}`,
  ]);
}

interface RotateFlags extends SealFlags {
  readonly now?: boolean;
}

async function rotate(cli: CliContext<RotateFlags>, given: string | undefined): Promise<void> {
  const prefix = prefixOf(cli, given);
  const { cluster, known } = await readLocalKeys(cli, prefix);
  if (known.length === 0) throw noKey(cli, prefix);
  const { now = false } = cli.flags;
  const fromMs = Date.now() + (now ? 0 : ACTIVATION_DELAY_MS);
  const file = await createSealingKeyFile(cluster.directory, prefix, fromMs).catch(refuse);
  await printMade(cli, file, known, [
    now
      ? 'the new key seals values from now on. Machines without this file cannot read them'
      : `the new key seals values from ${inUtc(fromMs)} on. Copy this file to your other machines before that`,
    'running programs load it automatically. Keep a copy offline, and keep the older files, because backups need them',
  ]);
}

const OBSTACLES: Readonly<Record<SealFailureReason, Hint>> = {
  changed: 'a program without the newest sealing key keeps writing it',
  counters: 'a counter cannot be sealed: move it to another prefix, or store it as text',
  tooLarge: `once sealed, it would exceed ${groupDigits(limits.valueBytesMax)} bytes`,
  noSpace: (run) =>
    `once sealed, it would exceed the space limit of its prefix: see ${run.asClient('status')}`,
  unopened: 'this machine has no matching sealing key',
};

/** The latest time at which a rotated key for values under the prefix takes effect; null if all are in effect. */
function pendingActivationMs(
  files: readonly StoredSealingKeyFile[],
  prefix: string,
): number | null {
  const prefixes = [...new Set(files.map((file) => file.prefix))];
  const [enclosing] = prefixes
    .filter((each) => prefix.startsWith(each))
    .sort((a, b) => b.length - a.length);
  const times = prefixes
    .filter((each) => each === enclosing || each.startsWith(prefix))
    .map(
      (each) => sortSealingKeys(files.filter((file) => file.prefix === each)).at(-1)?.fromMs ?? 0,
    );
  const latestMs = maxOf(times);
  return latestMs > Date.now() ? latestMs : null;
}

/** Q4: until the cluster seals the prefix, a program without the key can write a plain value behind the scan. */
async function plainWriteWarnings(session: CliSession, prefix: string): Promise<readonly string[]> {
  const { cluster, client, call } = session;
  // The configuration of plain Raft never changes.
  if (cluster.genesis.document.protocol === 'raft') return [];
  const { sealed } = await client.configuration(call);
  if (sealed.some((each) => prefix.startsWith(each))) return [];
  return [
    `nodes still accept plain values ${describePrefix(prefix)}. Give each program that writes them the sealing key, or a gateway. Then run: ${enforceCommand(session, prefix)}. Once that change is in force, run seal values again`,
  ];
}

/**
 * Seals all values under the prefix. If it fails, the error states how many were already sealed, because programs
 * without the key can no longer read them.
 */
async function sealAll(
  cli: CliContext<ClientFlags>,
  directory: string,
  prefix: string,
): Promise<SealValuesSummary> {
  const sealer = openSealer(directory);
  if (!sealer.covers(utf8(prefix))) throw noKey(cli, prefix);
  await using progress = new RecordProgressBar(cli.err);
  let sealed = 0;
  const onProgress = (summary: SealValuesSummary): Promise<void> => {
    ({ sealed } = summary);
    return progress.update(summary.found);
  };
  const run = async (session: CliSession): Promise<SealValuesSummary> => {
    // Loaded on demand, because other commands do not need it.
    const { sealValues } = await import('../cluster/seal-values.ts');
    // Asks before the scan, because a change that takes effect during the scan comes too late for it.
    const warnings = await plainWriteWarnings(session, prefix);
    const deps = { client: session.client, sealer, onProgress };
    const summary = await sealValues(optionsOf(session, prefix), deps);
    cli.warnings.add(warnings);
    return summary;
  };
  return await withClient(cli, 'ordered', run, { usesSealingKeys: false }).catch(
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

async function values(
  cli: CliContext<SealFlags & ClientFlags>,
  given: string | undefined,
): Promise<void> {
  const prefix = prefixOf(cli, given);
  const { cluster, files } = await readLocalKeys(cli, prefix);
  const waitsMs = pendingActivationMs(files, prefix);
  const summary = await sealAll(cli, cluster.directory, prefix);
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

export function registerCliCommands(program: CliCommand): void {
  const seal = program
    .command('seal')
    .summary('hide values from the members of the cluster')
    .description('Makes and rotates the keys that seal values, so that no member can read them.')
    .addHelpText('after', EXAMPLES);
  const all = new Option('--all', 'seal the values of all keys instead of one prefix');

  seal
    .command('new')
    .description('Makes the sealing key for a prefix. Values are sealed from then on.')
    .argument('[prefix]', 'the key prefix whose values are sealed, such as acme/')
    .option('--lost', 'the cluster seals the prefix already, but its key is lost or was never made')
    .flags(all, ...clientFlags(QUERY_TIMEOUT_MS))
    .addHelpText('after', EXAMPLES)
    .run(create);

  seal
    .command('rotate')
    .description('Adds a new sealing key, which takes effect after an hour.')
    .argument('[prefix]', 'the key prefix that was given to seal new')
    .option('--now', 'use the new key at once; programs on machines without the file may fail')
    .flags(all, CLUSTER_FLAG, JSON_FLAG)
    .addHelpText('after', EXAMPLES)
    .run(rotate);

  seal
    .command('values')
    .description(
      'Seals the values that are plain, or sealed with an older key, while programs run. Exit code 7 if any is left.',
    )
    .argument('[prefix]', 'the key prefix whose values are sealed')
    .flags(all, ...clientFlags(TIMEOUT_MS))
    .addHelpText('after', EXAMPLES)
    .run(values);
}
