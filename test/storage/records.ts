/** Single records of a node's database, which has only batches and iterators. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeDatabase } from '../../src/storage/databases.ts';
import { scanLogRange } from '../../src/storage/log-database.ts';

export const ALL_KEYS = { gte: Uint8Array.of(0), lt: Uint8Array.of(0xff) };

/** The digests of the files of a database, except LevelDB's lock and diagnostics. */
export function databaseFiles(path: string): Readonly<Record<string, string>> {
  const digestOf = (name: string): string =>
    createHash('sha256')
      .update(readFileSync(join(path, name)))
      .digest('hex');
  const names = readdirSync(path).filter((name) => !/^LO(?:CK|G)/u.test(name));
  return Object.fromEntries(names.map((name) => [name, digestOf(name)]));
}

export function put(database: NodeDatabase, key: Uint8Array, value: Uint8Array): Promise<void> {
  const batch = database.batch();
  batch.put(key, value);
  return batch.write();
}

export async function keysOf(database: NodeDatabase): Promise<readonly Buffer[]> {
  const keys: Buffer[] = [];
  for await (const [key] of scanLogRange(database, ALL_KEYS)) keys.push(Buffer.from(key));
  return keys;
}
