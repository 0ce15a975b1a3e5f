/** Measures the machine alone, once a round, to show whether its speed changed between the rows. */
import { createHash } from 'node:crypto';
import { closeSync, fdatasyncSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';

/** Long enough for a typical figure of the disk, and short enough for every round. */
const YARDSTICK_MS = 500;

/**
 * Appends of 4 KiB, each followed by fdatasync, one after the other.
 *
 * @param directory on the disk in question
 */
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

function hashMibPerSecond(): number {
  const block = Buffer.alloc(2 ** 20, 7);
  return ratePerSecond(() => {
    createHash('sha256').update(block).digest();
  });
}

function ratePerSecond(work: () => void): number {
  const started = performance.now();
  let count = 0;
  let now = started;
  while (now - started < YARDSTICK_MS) {
    work();
    count++;
    now = performance.now();
  }
  return count / ((now - started) / 1000);
}

export interface Yardsticks {
  syncsPerSecond: number;
  hashMibPerSecond: number;
}

export function measureYardsticks(directory: string): Yardsticks {
  return { syncsPerSecond: syncsPerSecond(directory), hashMibPerSecond: hashMibPerSecond() };
}
