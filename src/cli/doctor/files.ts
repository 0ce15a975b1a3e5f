/** Checks a node's data directory: its identity, log, state and certificates. */
import { existsSync } from 'node:fs';
import { cp, mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { systemClock } from '../../platform/clock.ts';
import { removeLeft } from '../../platform/make-directory.ts';
import { readClientOfNode, uncertified } from '../../server/cluster-folder.ts';
import { examineFiles, type Opening } from '../../server/examine-files.ts';
import { GENESIS, lookAtIdentity } from '../../storage/data-directory.ts';
import type { Identity } from '../../storage/data-directory.ts';
import { refuseLocked } from '../../storage/databases.ts';
import { DiskError } from '../../storage/disk-error.ts';
import { clientKeyFile, CLIENTS_DIRECTORY } from '../../storage/key-files.ts';
import { isOutdated } from '../../storage/outdated-state.ts';
import type { NodeClientOptions } from '../../network/client-transport.ts';
import { certificateEndMs, TlsError } from '../../network/tls/credentials.ts';
import type { Credentials } from '../../network/tls/credentials.ts';
import type { NodeTls } from '../../network/tls/door.ts';
import { dayOf, faultOf, isValidAt } from '../../network/tls/ending.ts';
import { openNodeTls } from '../../network/tls/node-tls.ts';
import type { NodeTlsOptions } from '../../network/tls/node-tls.ts';
import { LOG_AHEAD_ADVICE, logAheadText } from '../../monitoring/health/log-time.ts';
import { fault, ok, warning } from './finding.ts';
import type { Finding } from './finding.ts';

export interface CheckedNode extends Identity {
  readonly directory: string;
}

/** Reads the files that all other checks need. @throws DiskError, KeyFileError */
export async function readNode(directory: string): Promise<CheckedNode> {
  return { directory, ...(await lookAtIdentity(directory)) };
}

export async function isRunning(directory: string): Promise<boolean> {
  const error: unknown = await refuseLocked(directory).catch((reason: unknown) => reason);
  return error instanceof DiskError && error.code === 'data-locked';
}

const REFUSED = 'the node does not start, and prints this message';
const OUTDATED = 'an earlier release wrote the state, which may hold deleted keys and old values';
const REBUILD =
  'restart the node with this release: it rebuilds the state, or logs why it cannot (rebuild-postponed)';

/** Checks whether a node could start from these files. */
export async function checkFiles(node: CheckedNode): Promise<readonly [Finding, ...Finding[]]> {
  const opening = await examineFiles(node.directory, node);
  const timeMs = 'timeMs' in opening ? opening.timeMs : 0;
  return [await judgeFiles(node, opening), ...checkLogTime(node, node.self, timeMs)];
}

async function judgeFiles(
  { directory, self, known, epochsDamage }: CheckedNode,
  opening: Opening,
): Promise<Finding> {
  const wouldStart = opening.type !== 'refuses' && opening.type !== 'mends';
  if (wouldStart && (await isOutdated(directory))) return warning('files', OUTDATED, REBUILD);
  switch (opening.type) {
    case 'refuses':
      return fault('files', opening.reason, REFUSED);
    case 'mends':
      return warning(
        'files',
        opening.reason,
        'start the node: it repairs this with the help of its peers',
      );
    case 'needs-machine': {
      const text = `they are of the machine ${opening.name}`;
      return warning('files', text, 'only a program that has this machine can start the node');
    }
    case 'opens':
    case 'runs':
      return epochsDamage
        ? warning('files', epochsDamage, 'the node starts without this file')
        : ok('files', `${self}, of a cluster of ${known.configuration.members.length} nodes`);
  }
}

/** G10: warns if the node was suspended because of evidence against it. */
export function checkVote({ self, known }: CheckedNode): readonly Finding[] {
  if (!known.configuration.suspended.includes(self)) return [];
  const by = known.replacementOf(self) ?? 'a standby';
  const text = `${self} contradicted itself, and ${by} votes in its place`;
  const advice = `find out why, then start it, and let it stand by under another key: tangaroa member rotate-key ${self}`;
  return [warning('vote', text, advice)];
}

export interface CheckedCertificates {
  readonly finding: Finding;
  /** Null if links do not use TLS, or the certificate is unusable. */
  readonly tls: NodeTls | null;
  /** Why other nodes refuse the client of this node (W1); null if they accept it. */
  readonly refusal: string | null;
  /** The finding about that client's certificate; null if it has none. */
  readonly client: Finding | null;
}

/**
 * Reads and renews the certificate as a start would, but in a copy, because the user who runs `doctor` may not be the
 * owner of the node's files.
 */
export async function checkCertificate(
  { directory: path, self, known }: CheckedNode,
  options: NodeTlsOptions,
): Promise<CheckedCertificates> {
  const copy = join(path, `doctor.${process.pid}.certificates`);
  await removeLeft(copy);
  await mkdir(copy, { mode: 0o700 });
  try {
    for (const each of ['tls', CLIENTS_DIRECTORY, GENESIS, `${self}.answer`])
      if (existsSync(join(path, each)))
        await cp(join(path, each), join(copy, each), { recursive: true });
    const deps = { log: () => undefined, clock: systemClock };
    const tls = await openNodeTls({ path: copy, self, known }, options, deps);
    const text = 'none: links are signed, and not encrypted';
    const finding =
      tls === null ? ok('certificate', text) : judge('certificate', tls.credentials.current);
    const hasClient = existsSync(clientKeyFile(copy, self));
    const client: Pick<NodeClientOptions, 'tls'> = hasClient
      ? await readClientOfNode(copy, self, options)
      : {};
    const endMs = certificateEndMs(client.tls);
    return {
      finding,
      tls,
      refusal: uncertified(path, self, client, options),
      client:
        endMs === null ? null : judge('etcd client', { startMs: 0, endMs }, 'its certificate'),
    };
  } catch (error) {
    if (!(error instanceof TlsError)) throw error;
    const text = error.message.replaceAll(copy, path);
    const finding = fault('certificate', text, 'docs/tls.md says which files belong here');
    return { finding, tls: null, refusal: null, client: null };
  } finally {
    await rm(copy, { recursive: true, force: true });
  }
}

function judge(
  check: string,
  times: Pick<Credentials, 'startMs' | 'endMs'>,
  subject = 'it',
): Finding {
  const now = Date.now();
  const problem = faultOf(times, now);
  if (problem === null) return ok(check, `valid until ${dayOf(times.endMs)}`);
  const make = isValidAt(now, times) ? warning : fault;
  const advice =
    'renew it, unless the clock is wrong: others refuse it outside its validity period';
  return make(check, `${subject} ${problem}`, advice);
}

/**
 * N1: warns if log timestamps are ahead of this machine's clock. `untilMs`: the latest timestamp in the log of the node
 * `source`.
 */
export function checkLogTime(
  { known }: CheckedNode,
  source: string,
  untilMs: number,
): readonly Finding[] {
  const aheadMs = untilMs - Date.now();
  if (aheadMs <= known.configuration.parameters.clockDriftMs) return [];
  const text = `on ${source}, ${logAheadText({ aheadMs, untilMs })}`;
  return [warning('log time', text, LOG_AHEAD_ADVICE)];
}
