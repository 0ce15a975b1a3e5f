/** Checks the computer that a node runs on: its disk's sync latency and free space, its limit on open files, and libsodium. */
import { open, rm } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { limits } from '../../base/limits.ts';
import { freeBytes, removeStaleTemporaries } from '../../platform/make-directory.ts';
import { describeMissingSodium } from '../../platform/native-crypto.ts';
import { toDiskError } from '../../storage/disk-error.ts';
import { faultFinding, okFinding, warningFinding, type DoctorFinding } from './finding.ts';

const SYNCS = 25;
const SYNC_BYTES = 4_096;
/** Above this sync latency, the disk limits the speed of the node. */
const SYNC_MS_GOOD = 10;
const FREE_BYTES_MIN = 1_073_741_824;
/** LevelDB opens up to 1,000 files for each of two databases. The rest is for peers, handshakes and snapshots. */
const OWN_FILES = 3_000;
const FILES_MIN =
  OWN_FILES +
  limits.clientConnectionsMax +
  limits.apiConnectionsMax +
  limits.apiStrangersMax +
  limits.adminConnectionsMax;

export function unwritableDiskFinding(directory: string, error: unknown): DoctorFinding {
  return faultFinding(
    'disk',
    toDiskError(directory, error).message,
    'the node would refuse to start with this error',
  );
}

/**
 * Checks the disk's free space and sync latency. A median latency of `heartbeatMs` or more is a fault, because the node
 * would delay every entry.
 */
export async function checkDisk(directory: string, heartbeatMs: number): Promise<DoctorFinding> {
  const [medianMs, worstMs] = await timeSyncs(path.join(directory, `doctor.${process.pid}.tmp`));
  const free = await freeBytes(directory);
  const shownMs = (ms: number): string => `${ms.toFixed(ms < 10 ? 1 : 0)} ms`;
  const space =
    free === Infinity ? 'free space is unknown' : `${(free / 2 ** 30).toFixed(1)} GiB are free`;
  const text = `a synced write takes ${shownMs(medianMs)}, at worst ${shownMs(worstMs)}; ${space}`;
  if (free < FREE_BYTES_MIN)
    return faultFinding('disk', text, 'free some space: a node stops when its disk is full');
  if (medianMs >= heartbeatMs)
    return faultFinding('disk', text, `use a disk that syncs within ${heartbeatMs} ms`);
  const advice = 'every write waits for a sync: use a faster or less busy disk';
  return medianMs > SYNC_MS_GOOD ? warningFinding('disk', text, advice) : okFinding('disk', text);
}

async function timeSyncs(file: string): Promise<readonly [median: number, worst: number]> {
  await removeStaleTemporaries(file);
  try {
    await using handle = await open(file, 'wx', 0o600);
    const times: number[] = [];
    for (let i = 0; i < SYNCS; i++) {
      const startMs = performance.now();
      await handle.write(new Uint8Array(SYNC_BYTES));
      await handle.datasync();
      times.push(performance.now() - startMs);
    }
    times.sort((a, b) => a - b);
    return [times[SYNCS >> 1] ?? 0, times.at(-1) ?? 0];
  } finally {
    await rm(file, { force: true });
  }
}

export function checkSignatureLibrary(): DoctorFinding {
  const slow = describeMissingSodium();
  if (slow === null) return okFinding('signatures', 'libsodium is installed');
  const advice =
    'install the optional package sodium-native (npm install --include=optional), if it has a build for this platform';
  return warningFinding('signatures', `this node ${slow}`, advice);
}

interface Report {
  readonly userLimits?: { readonly open_files?: { readonly soft: number | 'unlimited' } };
}

/** Node.js raises the soft limit to the hard limit at startup, so this sees the limit that a node would have. */
export function checkOpenFiles(): DoctorFinding {
  const { userLimits } = process.report.getReport() as Report;
  const soft = userLimits?.open_files?.soft;
  if (soft === undefined) return okFinding('open files', 'this system has no such limit');
  const text = soft === 'unlimited' ? 'no limit' : `${soft} are allowed`;
  if (soft === 'unlimited' || soft >= FILES_MIN) return okFinding('open files', text);
  const advice = 'raise the limit: LimitNOFILE=65536 for systemd, or ulimit -n 65536';
  return warningFinding('open files', `${text}, and ${FILES_MIN} may be needed`, advice);
}
