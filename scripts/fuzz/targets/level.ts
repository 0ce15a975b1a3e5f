/** LevelDB's files: checks journals, and opens whole databases like a node, with any content. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { openNodeDatabase } from '../../../src/storage/databases.ts';
import { DiskError } from '../../../src/storage/disk-error.ts';
import { readJournal, recordsOfWrite } from '../../../src/storage/leveldb/journal.ts';
import { decodeSteps, encodeSteps, type FuzzStep } from '../steps.ts';
import { FuzzInvariantError, type FuzzTarget, type FuzzVerdict } from '../target.ts';
import { scanLogRange } from '../../../src/storage/log-database.ts';
import { ALL_KEYS } from '../../lib/fixtures/records.ts';

const OPEN = { keyEncoding: 'view', valueEncoding: 'view' } as const;
type Database = ClassicLevel<Uint8Array, Uint8Array>;

function bytesOf(length: number, seed: number): Uint8Array {
  return Uint8Array.from({ length }, (_, i) => (i % 7 === 0 ? seed : (i * seed) >> 3));
}

/**
 * The files of a small real database: tables, the writes of two write-ahead logs, and a manifest with several edits.
 */
async function makeFiles(): Promise<ReadonlyMap<string, Uint8Array>> {
  const directory = mkdtempSync(join(tmpdir(), 'tangaroa-fuzz-level-'));
  try {
    for (let life = 0; life < 3; life++) {
      const database: Database = new ClassicLevel(directory, OPEN);
      for (let i = 0; i < 60; i++)
        await database.put(Uint8Array.of(life, i), bytesOf(20 + 5 * i, i + life), {
          sync: i % 20 === 0,
        });
      await database.put(Uint8Array.of(9, life), bytesOf(40_000, 3));
      if (life === 1) await database.compactRange(Uint8Array.of(0), Uint8Array.of(255));
      await database.close();
    }
    const names = readdirSync(directory).filter((name) => !/^LO(?:G|CK)/u.test(name));
    return new Map(
      names.map((name) => [name, new Uint8Array(readFileSync(join(directory, name)))]),
    );
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

let made: Promise<ReadonlyMap<string, Uint8Array>> | null = null;

function files(): Promise<ReadonlyMap<string, Uint8Array>> {
  made ??= makeFiles();
  return made;
}

async function filesLike(pattern: RegExp): Promise<readonly Uint8Array[]> {
  return [...(await files())].filter(([name]) => pattern.test(name)).map(([, bytes]) => bytes);
}

export const journalsTarget: FuzzTarget = {
  name: 'journals',
  takes: 'write-ahead logs and manifests: `readJournal`',
  holds:
    'the writes are no longer than the journal, and the last one is intact unless a torn one follows',
  shape: 'bytes',
  seeds: () => filesLike(/^MANIFEST|\.log$/u),
  run: (input) => {
    const { writes, isTorn } = readJournal(Buffer.from(input));
    const length = writes.reduce((sum, { bytes }) => sum + bytes.length, 0);
    if (length > input.length || (writes.at(-1)?.isIntact === false && !isTorn))
      throw new FuzzInvariantError(
        'the reader returned more bytes than the journal has, or a torn last write',
      );
    const hasRecords = writes.flatMap(recordsOfWrite).length > 0;
    return `${writes.every(({ isIntact }) => isIntact)} ${isTorn} ${hasRecords}`;
  },
};

async function openAndRead(directory: string): Promise<FuzzVerdict> {
  const { database, damage } = await openNodeDatabase(directory, 'log');
  try {
    let bytes = 0;
    for await (const [key, value] of scanLogRange(database, ALL_KEYS))
      bytes += key.length + value.length;
    return `${damage === null ? 'opens' : 'is repaired'}${bytes > 0 ? '' : ' empty'}`;
  } finally {
    await database.close();
  }
}

/** Each step is a file. `who` selects it, and the bytes are its content. */
export const databasesTarget: FuzzTarget = {
  name: 'databases',
  takes: 'whole databases: `openNodeDatabase`, and so LevelDB itself (native)',
  holds:
    'the database opens, after a repair if necessary, and can be read to its end, or it fails with a clear error',
  shape: 'steps',
  seeds: async () => {
    const all = [...(await files()).values()];
    const steps = all.map((bytes, who): FuzzStep => ({ kind: 0, who, bytes }));
    return [encodeSteps(steps), ...steps.map((_, i) => encodeSteps(steps.toSpliced(i, 1)))];
  },
  run: async (input) => {
    const names = [...(await files()).keys()];
    const directory = mkdtempSync(join(tmpdir(), 'tangaroa-fuzz-files-'));
    try {
      mkdirSync(join(directory, 'log'));
      for (const { who, bytes } of decodeSteps(input).slice(0, 16))
        writeFileSync(join(directory, 'log', names[who % names.length] ?? 'CURRENT'), bytes);
      return await openAndRead(directory);
    } catch (error) {
      // If LevelDB itself refuses the database, the node stops with its message.
      if (error instanceof DiskError) return error.code;
      if (error instanceof Error && 'code' in error) return `LevelDB: ${String(error.code)}`;
      throw error;
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  },
};
