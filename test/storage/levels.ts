/** A real LevelDB for one test, and what its files show. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { onTestFinished } from 'vitest';
import {
  LEVELDB_WRITE_BUFFER_BYTES,
  type RawLevelDb,
} from '../../src/storage/leveldb/safe-level.ts';

export async function openLevel(writeBufferSize = LEVELDB_WRITE_BUFFER_BYTES): Promise<RawLevelDb> {
  const directory = mkdtempSync(join(tmpdir(), 'tangaroa-level-'));
  const level: RawLevelDb = new ClassicLevel(directory, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    writeBufferSize,
    // The smallest size that LevelDB accepts for the tables of a compaction.
    maxFileSize: 1_048_576,
  });
  await level.open();
  onTestFinished(async () => {
    await level.close();
    rmSync(directory, { recursive: true });
  });
  return level;
}

export function filesOf(level: RawLevelDb, ending: '.ldb' | '.log'): readonly string[] {
  return readdirSync(level.location).filter((name) => name.endsWith(ending));
}
