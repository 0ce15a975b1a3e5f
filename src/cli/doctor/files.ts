/** Checks a node's data directory: its identity, log, state and certificates. */
import { existsSync } from 'node:fs';
import { cp, mkdir, realpath, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { formatList, pluralize, shellQuote } from '../../base/text.ts';
import { systemClock } from '../../platform/clock.ts';
import { removeStaleTemporaries } from '../../platform/make-directory.ts';
import { readOwnClientOptions, whyClientLacksTlsCert } from '../../network/cluster-directory.ts';
import type { StartupDryRunResult } from '../../server/startup/dry-run.ts';
import {
  readKeysAndGenesis,
  SNAPSHOTS_DIRECTORY,
  type NodeKeysAndGenesis,
} from '../../storage/data-directory.ts';
import { GENESIS_FILE_NAME } from '../../storage/epochs-file.ts';
import { checkDirectoryUnlocked } from '../../storage/leveldb/lock.ts';
import { DiskError } from '../../storage/disk-error.ts';
import { clientKeyFile, CLIENTS_DIRECTORY } from '../../storage/key-files.ts';
import { isStateFromEarlierRelease } from '../../storage/outdated-state.ts';
import type { NodeClientOptions } from '../../network/client-transport.ts';
import { certificateEndMs, TlsError, type TlsCredentials } from '../../network/tls/credentials.ts';
import type { NodeTlsSettings } from '../../network/tls/demultiplexer.ts';
import { formatIsoDate, validityWarning, isCertificateValidAt } from '../../network/tls/expiry.ts';
import { CLIENTS_UNCHECKED, openNodeTls, type NodeTlsOptions } from '../../network/tls/node-tls.ts';
import { LOG_CLOCK_SKEW_ADVICE, describeLogClockSkew } from '../../health/log-time.ts';
import { faultFinding, okFinding, warningFinding, type DoctorFinding } from './finding.ts';

export interface NodeUnderDiagnosis extends NodeKeysAndGenesis {
  readonly directory: string;
}

/** @throws DiskError, KeyFileError */
export async function readNodeForDiagnosis(directory: string): Promise<NodeUnderDiagnosis> {
  return { directory, ...(await readKeysAndGenesis(directory)) };
}

export async function isNodeRunning(directory: string): Promise<boolean> {
  const error: unknown = await checkDirectoryUnlocked(directory).catch((reason: unknown) => reason);
  return error instanceof DiskError && error.code === 'data-locked';
}

const REFUSED = 'the node would refuse to start with this error';
const OUTDATED = 'an earlier release wrote the state, which may hold deleted keys and old values';
const REBUILD =
  'restart the node with this release: it rebuilds the state, or logs why it cannot (rebuild-postponed)';

export async function checkNodeFiles(
  node: NodeUnderDiagnosis,
  prediction: StartupDryRunResult,
): Promise<readonly [DoctorFinding, ...DoctorFinding[]]> {
  const timeMs = 'timeMs' in prediction ? prediction.timeMs : 0;
  return [await judgeFiles(node, prediction), ...checkLogClockSkew(node, node.self, timeMs)];
}

async function judgeFiles(
  { directory, self, known, epochsDamage }: NodeUnderDiagnosis,
  prediction: StartupDryRunResult,
): Promise<DoctorFinding> {
  const wouldStart = prediction.type !== 'refuses' && prediction.type !== 'repairs';
  if (wouldStart && (await isStateFromEarlierRelease(directory)))
    return warningFinding('files', OUTDATED, REBUILD);
  switch (prediction.type) {
    case 'refuses':
      return faultFinding('files', prediction.reason, REFUSED);
    case 'repairs':
      return warningFinding(
        'files',
        prediction.reason,
        'start the node: it repairs this with the help of its peers',
      );
    case 'needs-machine': {
      const text = `they belong to the custom state machine ${prediction.name}`;
      return warningFinding('files', text, 'start it from the program with this state machine');
    }
    case 'opens':
    case 'runs':
      return epochsDamage
        ? warningFinding('files', epochsDamage, 'the node starts without this file')
        : okFinding(
            'files',
            `${self}, of a cluster of ${pluralize(known.configuration.members.length, 'node')}`,
          );
  }
}

/** Warns if all local users can read the stored values. A node never changes the mode of an existing directory. */
export async function checkPermissions({
  directory,
}: NodeUnderDiagnosis): Promise<readonly DoctorFinding[]> {
  // Windows has access lists instead of modes.
  if (process.platform === 'win32') return [];
  const mayOthersEnter = async (folder: string): Promise<boolean> =>
    ((await stat(folder)).mode & 0o001) !== 0;
  const open: string[] = [];
  for (const name of ['log', 'state', SNAPSHOTS_DIRECTORY]) {
    const folder = await realpath(join(directory, name)).catch(() => null);
    if (
      folder !== null &&
      (await mayOthersEnter(folder)) &&
      (await mayOthersEnter(dirname(folder)))
    )
      open.push(name);
  }
  if (open.length === 0) return [];
  const text = `other users of this machine can read the values in ${formatList(open)}`;
  const folders = open.map((name) => shellQuote(join(directory, name)));
  return [warningFinding('permissions', text, `run chmod 700 ${folders.join(' ')}`)];
}

/** G10: warns if the node was suspended because of evidence against it. */
export function checkNodeSuspended({ self, known }: NodeUnderDiagnosis): readonly DoctorFinding[] {
  if (!known.configuration.suspended.includes(self)) return [];
  const by = known.replacementOf(self) ?? 'a standby';
  const text = `${self} signed contradictory statements, and ${by} votes in its place`;
  const advice = 'find out why, then start it, and make it a standby with a new key';
  return [
    warningFinding('vote', text, (run) => `${advice}: ${run.program} member rotate-key ${self}`),
  ];
}

export interface CertificateFindings {
  readonly finding: DoctorFinding;
  /** Null if links do not use TLS, or the certificate is unusable. */
  readonly tls: NodeTlsSettings | null;
  /** Why other nodes refuse the client of this node (W1); null if they accept it. */
  readonly refusal: string | null;
  /** The finding about the certificate of the node's own client; null if that client has none. */
  readonly client: DoctorFinding | null;
}

/**
 * Reads and renews the node's certificate as a starting node would. It works on a copy of the files, because the user
 * who runs `doctor` may not own them.
 */
export async function checkCertificate(
  { directory: path, self, known }: NodeUnderDiagnosis,
  options: NodeTlsOptions,
): Promise<CertificateFindings> {
  const copy = join(path, `doctor.${process.pid}.certificates`);
  await removeStaleTemporaries(copy);
  await mkdir(copy, { mode: 0o700 });
  try {
    for (const each of ['tls', CLIENTS_DIRECTORY, GENESIS_FILE_NAME, `${self}.answer`])
      if (existsSync(join(path, each)))
        await cp(join(path, each), join(copy, each), { recursive: true });
    const deps = { log: () => undefined, clock: systemClock };
    const tls = await openNodeTls({ path: copy, self, known }, options, deps);
    const text = known.configuration.encrypted
      ? 'none is needed: links are encrypted, and authenticated by the listed keys'
      : 'none: links are signed, and not encrypted';
    const none =
      options.wantsCertificates === true
        ? warningFinding('certificate', CLIENTS_UNCHECKED.text, CLIENTS_UNCHECKED.advice)
        : okFinding('certificate', text);
    const finding = tls === null ? none : checkValidity('certificate', tls.credentials.current);
    const hasClient = existsSync(clientKeyFile(copy, self));
    const client: Pick<NodeClientOptions, 'tls'> = hasClient
      ? await readOwnClientOptions(copy, self, options)
      : {};
    const endMs = certificateEndMs(client.tls);
    return {
      finding,
      tls,
      refusal: whyClientLacksTlsCert(path, self, client, options),
      client:
        endMs === null
          ? null
          : checkValidity('etcd client', { startMs: 0, endMs }, 'its certificate'),
    };
  } catch (error) {
    if (!(error instanceof TlsError)) throw error;
    const text = error.message.replaceAll(copy, path);
    const finding = faultFinding('certificate', text, 'docs/tls.md says which files belong here');
    return { finding, tls: null, refusal: null, client: null };
  } finally {
    await rm(copy, { recursive: true, force: true });
  }
}

function checkValidity(
  check: string,
  times: Pick<TlsCredentials, 'startMs' | 'endMs'>,
  subject = 'it',
): DoctorFinding {
  const now = Date.now();
  const problem = validityWarning(times, now);
  if (problem === null) return okFinding(check, `valid until ${formatIsoDate(times.endMs)}`);
  const make = isCertificateValidAt(now, times) ? warningFinding : faultFinding;
  const advice =
    'renew it, unless the clock is wrong: others refuse it outside its validity period';
  return make(check, `${subject} ${problem}`, advice);
}

/**
 * N1: warns if log timestamps are ahead of the local clock. `untilMs` is the latest timestamp in the log of the node
 * `source`.
 */
export function checkLogClockSkew(
  { known }: NodeUnderDiagnosis,
  source: string,
  untilMs: number,
): readonly DoctorFinding[] {
  const aheadMs = untilMs - Date.now();
  if (aheadMs <= known.configuration.parameters.clockDriftMs) return [];
  const text = `on ${source}, ${describeLogClockSkew({ aheadMs, untilMs })}`;
  return [warningFinding('log time', text, LOG_CLOCK_SKEW_ADVICE)];
}
