/** `tangaroa seal new`. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startsWith, utf8 } from '../../../base/bytes.ts';
import type { Invocation } from '../../../base/hint.ts';
import { keyPrefixWarning } from '../../../base/prefix.ts';
import { formatList } from '../../../base/text.ts';
import { invocationOf } from '../../invocation.ts';
import { TangaroaError } from '../../../client/errors.ts';
import {
  MISSING_SEALING_KEY_ADVICE,
  OWN_MACHINE_IS_UNSEALED,
} from '../../../client/sealing/seal-error.ts';
import type { PrefixSurvey } from '../../cluster/seal-values.ts';
import { parseAddress } from '../../../network/address.ts';
import { isLoopback } from '../../../wire/address.ts';
import { NODE_KEY_FILE } from '../../../storage/node-keys.ts';
import { createSealingKeyFile, type StoredSealingKeyFile } from '../../../storage/sealing-files.ts';
import { sortSealingKeys } from '../../../wire/sealing-file.ts';
import { CliError } from '../../cli-error.ts';
import { displayPath, type ClusterFiles } from '../../cluster/files.ts';
import { listAsSealed, runsOwnMachine } from '../../cluster/sealed-prefix.ts';
import { withClient, type CliSession } from '../../cluster/session.ts';
import { fetchClusterStatus } from '../../cluster/status.ts';
import type { CliContext } from '../../command.ts';
import type { ClientFlags } from '../../flags.ts';
import {
  describeEnclosedPrefix,
  describePrefix,
  sealingChangeCommand,
} from '../../output/sealing.ts';
import {
  prefixOf,
  prefixArgument,
  refuse,
  readLocalKeys,
  printMade,
  optionsOf,
  sealCommand,
  type SealFlags,
  type SealCli,
} from './local-keys.ts';

const OWN_MACHINE_CODE = 'incompatible';

/** How long `seal new --lost` still waits after every node has failed to connect. */
const UNREACHED_TIMEOUT_MS = 1_000;

interface ClusterSealing extends PrefixSurvey {
  readonly session: CliSession;
  readonly sealed: readonly string[];
  /** Where each node that has answered serves etcd clients. */
  readonly etcdAddresses: ReadonlyMap<string, readonly string[]>;
}

/** Waits until a node is connected, or all have failed to connect. */
async function reachesNode({ client, call }: CliSession): Promise<boolean> {
  while (client.missing.length === client.nodes.length) {
    if (client.missing.every(({ code }) => code !== 'connecting')) return false;
    await sleep(50, undefined, { signal: call.signal });
  }
  return true;
}

/** `files` are the sealing keys of this machine. @throws CliError, TangaroaError */
async function querySealing(
  session: CliSession<NewFlags>,
  prefix: string,
  files: readonly StoredSealingKeyFile[],
): Promise<ClusterSealing> {
  const { client, call, flags } = session;
  const isOffline = flags.lost === true && !(await reachesNode(session));
  const timeoutMs = isOffline ? UNREACHED_TIMEOUT_MS : call.timeoutMs;
  const { sealed } = await client.configuration({ ...call, timeoutMs });
  if (await runsOwnMachine(session, 'linearizable'))
    throw new CliError('refused', OWN_MACHINE_IS_UNSEALED, { code: OWN_MACHINE_CODE });
  const own = new Set(sortSealingKeys(files).map(({ id }) => id));
  // Q4: a longer sealed prefix has a key of its own, which the new one never replaces.
  const inner = sealed.filter((each) => each.length > prefix.length).map(utf8);
  const isForeign = (key: Uint8Array, keyId: string): boolean =>
    !own.has(keyId) && !inner.some((each) => startsWith(key, each));
  const { surveyPrefix } = await import('../../cluster/seal-values.ts');
  const survey = await surveyPrefix(optionsOf(session, prefix), client, isForeign).catch(
    (error: unknown) => {
      const isForbidden = error instanceof TangaroaError && error.code === 'forbidden';
      if (flags.lost !== true || !isForbidden) throw error;
      return { isEmpty: false, foreignKeyIds: [] };
    },
  );
  const isEtcd = session.cluster.genesis.document.service === 'etcd';
  const reports = isEtcd ? [...(await fetchClusterStatus(session)).reports] : [];
  const etcdAddresses = new Map(reports.map(([id, { etcd = [] }]) => [id, etcd]));
  return { ...survey, session, sealed, etcdAddresses };
}

/** W21: warns of the nodes that cannot use the new key, because they serve etcd clients on other machines, or may do so. */
function remotePortWarnings(
  { directory, genesis, configuration }: ClusterFiles,
  addresses: ClusterSealing['etcdAddresses'] | undefined,
  run: Invocation,
  prefix: string,
  isListed: boolean,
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
    `a node whose etcd port listens beyond 127.0.0.1${known} never uses a sealing key: write through a gateway. If it finds this file in its data directory, or in the directory around it, it refuses these writes and its next start.${isListed ? '' : ` Otherwise it stores plain values until you run: ${sealingChangeCommand(run, prefix)}`}`,
  ];
}

interface NewFlags extends SealFlags, ClientFlags {
  readonly lost?: boolean;
}

export async function create(cli: CliContext<NewFlags>, given: string | undefined): Promise<void> {
  const prefix = prefixOf(cli, given);
  const { cluster, files, known } = await readLocalKeys(cli, prefix);
  const [present] = known;
  if (present !== undefined)
    throw new CliError(
      'environment',
      `${displayPath(present.path, cli.cwd)} already has the sealing key for values ${describePrefix(prefix)}`,
      { code: 'key-exists', hint: `to add a newer key: ${sealCommand(cli, 'rotate', prefix)}` },
    );
  let hasAnswered = false;
  const withCluster = async (session: CliSession): Promise<void> => {
    const remote = await querySealing(session, prefix, files);
    hasAnswered = true;
    await createKey(cli, cluster, prefix, remote);
  };
  try {
    await withClient(cli, 'local', withCluster, { usesSealingKeys: false, prefix });
  } catch (error) {
    const isUnanswered = error instanceof CliError && error.code !== OWN_MACHINE_CODE;
    if (hasAnswered || !isUnanswered || cli.stop.aborted) throw error;
    // Only the cluster knows whether the prefix has a key already, and only it can refuse plain values.
    if (cli.flags.lost !== true)
      throw error.withDetails({
        message: `no sealing key was made, because the values ${describePrefix(prefix)} could not be read: ${error.message}`,
      });
    await createKey(cli, cluster, prefix, null);
  }
}

/** The machines with the first key could not read what a second one seals. @throws CliError */
function refuseSecondKey(
  cli: SealCli,
  prefix: string,
  sealed: readonly string[],
  foreign: readonly string[],
): void {
  if (!sealed.includes(prefix) && foreign.length === 0) return;
  const message = sealed.includes(prefix)
    ? `the cluster seals values ${describePrefix(prefix)} already, and their sealing key is not here`
    : `existing values ${describePrefix(prefix)} use another sealing key, ${formatList(foreign)}`;
  throw new CliError('environment', message, {
    code: 'key-missing',
    hint: `${MISSING_SEALING_KEY_ADVICE}. If the key is lost, or was never made: ${sealCommand(cli, 'new', prefix)} --lost`,
  });
}

async function createKey(
  cli: CliContext<NewFlags>,
  cluster: ClusterFiles,
  prefix: string,
  remote: ClusterSealing | null,
): Promise<void> {
  const { sealed } = remote ?? cluster.configuration;
  const foreign = remote?.foreignKeyIds ?? [];
  if (cli.flags.lost !== true) refuseSecondKey(cli, prefix, sealed, foreign);
  const warning = prefix === '' ? null : keyPrefixWarning(prefix);
  const file = await createSealingKeyFile(cluster.directory, prefix).catch(refuse);
  // Programs that already use the prefix need the key before nodes refuse their writes.
  const listing = remote?.isEmpty === true ? await listAsSealed(remote.session, prefix) : null;
  const failure = listing?.failure ?? null;
  const isRaft = cluster.genesis.document.protocol === 'raft';
  const isListed =
    sealed.includes(prefix) || (remote?.isEmpty === true && failure === null && !isRaft);
  const enclosed = describeEnclosedPrefix(prefix, sealed);
  const refusesPlain = isListed || enclosed !== null;
  // Without an answer, `--key` may name no key, and may be the secret itself.
  const run = remote === null ? invocationOf(cli.program, { cluster: cli.flags.cluster }) : cli;
  cli.warnings.add([
    ...foreign.map(
      (id) =>
        `existing values use another sealing key, ${id}. To read them, ${MISSING_SEALING_KEY_ADVICE}`,
    ),
    ...(remote === null
      ? ['the cluster did not answer; this prefix may already have a sealing key']
      : []),
    ...(warning === null ? [] : [warning]),
    ...remotePortWarnings(cluster, remote?.etcdAddresses, run, prefix, refusesPlain),
  ]);
  const next = `${run.asClient('seal values')} ${prefixArgument(prefix)}`;
  await printMade(
    cli,
    file,
    [],
    [
      isListed
        ? `nodes accept only sealed values ${describePrefix(prefix)}`
        : `this only makes the key: ${enclosed ?? `machines without it still store plain values ${describePrefix(prefix)}`}`,
      'copy this file to the same folder of your other machines, and keep a copy offline: without it, the values are lost',
      ...(remote?.isEmpty === true
        ? []
        : [
            `then seal the existing values${refusesPlain || isRaft ? '' : ', and let nodes refuse plain ones'}: ${next}`,
          ]),
    ],
  );
  if (failure !== null) throw failure;
}
