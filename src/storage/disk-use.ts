/**
 * The size of a node's files, for operators. It is measured periodically instead of on request, because there may be
 * thousands of files.
 */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { minOf } from '../base/collections.ts';
import { freeBytes } from '../platform/make-directory.ts';
import type { Clock } from '../replica/ports.ts';
import type { DiskUsage } from '../wire/report.ts';

const INTERVAL_MS = 10_000;
const MIB = 1_048_576;

/** The free space for writing a database of this size again, with room for its journals and compactions. */
export function spaceToRewrite(bytes: number): number {
  return 1.25 * bytes + 32 * MIB;
}

/** The free space on the fullest of the disks of these folders. */
export async function leastFreeBytes(folders: readonly string[]): Promise<number> {
  return minOf(await Promise.all(folders.map(freeBytes)));
}

export function formatMebibytes(bytes: number): string {
  return `${Math.ceil(bytes / MIB)} MiB`;
}

/** The total size of the files directly in a folder. Files that are deleted during the scan are skipped. */
export async function directorySize(folder: string): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(folder).catch(() => []))
    bytes += (await stat(join(folder, name)).catch(() => null))?.size ?? 0;
  return bytes;
}

export async function measureDiskUsage(path: string): Promise<DiskUsage> {
  return {
    log: await directorySize(join(path, 'log')),
    state: await directorySize(join(path, 'state')),
    snapshots: await directorySize(join(path, 'snapshots')),
  };
}

export class DiskUsageMonitor {
  /** Null before the first measurement, and for a node in memory. */
  use: DiskUsage | null = null;
  readonly stop: () => void;
  #isMeasuring = false;

  constructor(data: { measureDisk(): Promise<DiskUsage | null> }, clock: Pick<Clock, 'every'>) {
    const measure = async (): Promise<void> => {
      if (this.#isMeasuring) return;
      this.#isMeasuring = true;
      this.use = await data.measureDisk();
      this.#isMeasuring = false;
    };
    this.stop = clock.every(INTERVAL_MS, () => void measure());
    void measure();
  }
}
