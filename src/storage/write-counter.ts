/**
 * The number of durable writes to the log, stored outside the log (D1). It lets a starting node detect that the end of
 * the log, or the whole log, is missing. LevelDB alone would mistake that for an interrupted write.
 *
 * The counter's file is updated after each write to the log, but is not synced. So after a power loss it may contain a
 * lower number, but never a higher one. It is overwritten in place, within one sector.
 */
import {
  closeSync,
  constants,
  existsSync,
  fsync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readFileSync,
  writeSync,
} from 'node:fs';
import { promisify } from 'node:util';
import { utf8 } from '../base/bytes.ts';
import { crc32c } from './leveldb/encoding.ts';

export const WRITE_COUNTER_FILE = 'promised';

export interface LogWriteCounter {
  /** The number of writes known to be durable; 0 if unknown. */
  readonly writes: number;
  /** Records that LevelDB has synced this many writes. They count as durable once this call has finished. */
  advance(writes: number): Promise<void> | void;
}

const LINE = /^(?<digits>\d{16}) (?<check>[0-9a-f]{8})\n$/u;

function checksumOf(digits: string): string {
  return crc32c(utf8(digits)).toString(16).padStart(8, '0');
}

/** A missing or damaged file counts as zero writes, so the node relies on the log alone. */
export function readWriteCounter(path: string): number {
  return existsSync(path) ? decodeCounter(readFileSync(path)) : 0;
}

function decodeCounter(file: Buffer): number {
  const { digits = '', check } = LINE.exec(file.toString('latin1', 0, 64))?.groups ?? {};
  return check === checksumOf(digits) ? Number(digits) : 0;
}

export class FileWriteCounter implements LogWriteCounter {
  readonly #file: number;
  writes: number;
  #closed = false;

  /** @throws errors of the file system */
  constructor(path: string) {
    this.#file = openSync(path, constants.O_RDWR | constants.O_CREAT, 0o644);
    // Closing a second descriptor would release the lock on the file (`lockWriteCounter`).
    this.writes = decodeCounter(readFileSync(this.#file));
    if (this.writes > 0) return;
    // Give the file its final size now, so that later writes only overwrite it.
    ftruncateSync(this.#file, 0);
    this.#write(0);
    fsyncSync(this.#file);
  }

  /** @throws errors of the file system */
  async advance(writes: number): Promise<void> {
    // On macOS, flush the drive's cache before counting the write. LevelDB 1.20 only calls `fsync` (util/env_posix.cc),
    // which there leaves the data in that cache. Node.js uses F_FULLFSYNC, which flushes the whole cache, whichever
    // file it is called for.
    if (process.platform === 'darwin') await promisify(fsync)(this.#file);
    // The counter may have been closed during the sync, because a stopping node does not wait for a slow disk. Its
    // descriptor may then belong to another file.
    if (!this.#closed) this.#write(writes);
  }

  #write(writes: number): void {
    const digits = String(writes).padStart(16, '0');
    writeSync(this.#file, `${digits} ${checksumOf(digits)}\n`, 0);
    this.writes = writes;
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    closeSync(this.#file);
  }
}
