/** Measures the raw speed of disk and processor once a round, to show whether it changed during the run. */
import { createHash } from 'node:crypto';
import { closeSync, fdatasyncSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';

/** Long enough for a typical figure of the disk, and short enough for every round. */
const BASELINE_MS = 500;

/** Measures sequential appends of 4 KiB to a file in `directory`, each followed by fdatasync. */
function syncsPerSecond(directory: string): number {
  const path = join(directory, 'sync-rate');
  const file = openSync(path, 'a');
  const block = Buffer.alloc(4096, 7);
  try {
    return ratePerSecond(() => {
      writeSync(file, block);
      fdatasyncSync(file);
    });
  } finally {
    closeSync(file);
    rmSync(path);
  }
}

function ratePerSecond(work: () => void): number {
  const started = performance.now();
  let count = 0;
  let now = started;
  while (now - started < BASELINE_MS) {
    work();
    count++;
    now = performance.now();
  }
  return count / ((now - started) / 1000);
}

export interface HostBaseline {
  syncsPerSecond: number;
  hashMibPerSecond: number;
}

export function measureHostBaseline(directory: string): HostBaseline {
  const mib = Buffer.alloc(2 ** 20, 7);
  const hashMibPerSecond = ratePerSecond(() => createHash('sha256').update(mib).digest());
  return { syncsPerSecond: syncsPerSecond(directory), hashMibPerSecond };
}
