/**
 * The size of a node's files, for operators. It is measured periodically instead of on request, because there may be
 * thousands of files.
 */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../replica/ports.ts';
import type { DiskUse } from '../wire/report.ts';
import type { NodeData } from './node-data.ts';

const INTERVAL_MS = 10_000;

/** The size of a folder's files. Files that are deleted in the meantime do not count. */
export async function bytesIn(folder: string): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(folder).catch(() => []))
    bytes += (await stat(join(folder, name)).catch(() => null))?.size ?? 0;
  return bytes;
}

export async function measureDisk(path: string): Promise<DiskUse> {
  return {
    log: await bytesIn(join(path, 'log')),
    state: await bytesIn(join(path, 'state')),
    snapshots: await bytesIn(join(path, 'snapshots')),
  };
}

/** Measures the size regularly, until `stop` is called. */
export class DiskGauge {
  /** Null before the first measurement, and for a node in memory. */
  use: DiskUse | null = null;
  readonly stop: () => void;
  #isMeasuring = false;

  constructor(data: Pick<NodeData, 'measureDisk'>, clock: Pick<Clock, 'every'>) {
    const look = async (): Promise<void> => {
      if (this.#isMeasuring) return;
      this.#isMeasuring = true;
      this.use = await data.measureDisk();
      this.#isMeasuring = false;
    };
    this.stop = clock.every(INTERVAL_MS, () => void look());
    void look();
  }
}
