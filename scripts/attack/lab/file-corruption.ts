/** Damages the files of a database, as a faulty disk or an operator's mistake would. */
import { readdirSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { assert } from '../../../src/base/assert.ts';
import type { Random } from '../../../src/base/random.ts';

/** LevelDB's diagnostic logs and lock file contain no data. */
const WITHOUT_DATA: ReadonlySet<string> = new Set(['LOG', 'LOG.old', 'LOCK']);

function dataFiles(directory: string): readonly string[] {
  return readdirSync(directory)
    .filter((name) => !WITHOUT_DATA.has(name))
    .map((name) => path.join(directory, name))
    .filter((file) => statSync(file).size > 0);
}

/**
 * Flips one bit of the database, and returns the kind of file. It spares the second half of a journal: a crash can cut
 * off the last write there, which D1 does not cover.
 */
export function flipBit(directory: string, random: Random): string {
  const file = random.pick(dataFiles(directory));
  const bytes = readFileSync(file);
  const end = path.basename(file).endsWith('.log') ? Math.ceil(bytes.length / 2) : bytes.length;
  const at = random.below(end);
  bytes[at] = (bytes[at] as number) ^ (1 << random.below(8));
  writeFileSync(file, bytes);
  return kindOf(path.basename(file));
}

function kindOf(name: string): string {
  if (name.endsWith('.log')) return 'journal';
  if (name.endsWith('.ldb')) return 'table';
  return name.startsWith('MANIFEST') ? 'manifest' : name;
}

/** Truncates the newest journal to a share of its bytes. */
export function truncateJournal(directory: string, share: number): void {
  const newest = dataFiles(directory)
    .filter((file) => file.endsWith('.log'))
    .sort()
    .at(-1);
  assert(newest !== undefined, 'a database that is written to has a journal');
  truncateSync(newest, Math.floor(statSync(newest).size * share));
}
