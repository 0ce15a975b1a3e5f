/** Single records of a node's database, which has only batches and iterators. */
import type { NodeDatabase } from '../../src/storage/databases.ts';
import { scanLogRange } from '../../src/storage/log-database.ts';

export const ALL_KEYS = { gte: Uint8Array.of(0), lt: Uint8Array.of(0xff) };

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
