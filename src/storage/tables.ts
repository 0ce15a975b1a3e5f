/**
 * Verifies the checksums of LevelDB's tables (doc/table_format.md). classic-level reads a block without verifying it,
 * and LevelDB aborts the process if a damaged block has a malformed key (D6).
 */
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { storedChecksum } from './journal.ts';
import { LEVELDB_LOST_DIRECTORY } from './level-repair.ts';

const FOOTER_BYTES = 48;
const MAGIC = 0xdb47_7524_8b80_fb57n;
/** After each block: its type, and the checksum of both. */
const TRAILER_BYTES = 5;
const SNAPPY = 1;
const INVALID_TYPE = 0xff;

interface BlockHandle {
  readonly offset: number;
  readonly size: number;
}

/**
 * Makes LevelDB report the damage of a table instead of parsing it. A damaged block gets an invalid type, so the repair
 * keeps the other blocks. A table without an intact index moves to `lost/`.
 */
export async function isolateDamage(directory: string, name: string): Promise<void> {
  const path = join(directory, name);
  const table = await readFile(path);
  const blocks = findBlocks(table);
  if (blocks === null) {
    await mkdir(join(directory, LEVELDB_LOST_DIRECTORY), { recursive: true });
    return rename(path, join(directory, LEVELDB_LOST_DIRECTORY, name));
  }
  const damaged = blocks.filter((block) => !isIntact(table, block));
  for (const { offset, size } of damaged) table[offset + size] = INVALID_TYPE;
  if (damaged.length > 0) await writeFile(path, table, { flag: 'r+' });
}

/** The data blocks of a table; null if its footer or its index is damaged. */
function findBlocks(table: Buffer): readonly BlockHandle[] | null {
  if (table.length < FOOTER_BYTES || table.readBigUInt64LE(table.length - 8) !== MAGIC) return null;
  const footer = new Cursor(table.subarray(-FOOTER_BYTES));
  const [, index] = [footer.handle(), footer.handle()];
  const isLast = index.offset + index.size + TRAILER_BYTES + FOOTER_BYTES === table.length;
  if (!isLast || !isIntact(table, index)) return null;
  const stored = table.subarray(index.offset, index.offset + index.size);
  return readIndex(table[index.offset + index.size] === SNAPPY ? unsnappy(stored) : stored);
}

function isIntact(table: Buffer, { offset, size }: BlockHandle): boolean {
  const end = offset + size + 1;
  return (
    offset + size + TRAILER_BYTES <= table.length &&
    table.readUInt32LE(end) === storedChecksum(table.subarray(offset, end))
  );
}

/** The entries of an index block have the handles of the data blocks as values. A list of restart points follows them. */
function readIndex(block: Buffer): readonly BlockHandle[] {
  const restarts = block.readUInt32LE(block.length - 4);
  const entries = new Cursor(block.subarray(0, block.length - 4 * (restarts + 1)));
  const handles: BlockHandle[] = [];
  while (!entries.isAtEnd) {
    const [, keyBytes, valueBytes] = [entries.varint(), entries.varint(), entries.varint()];
    entries.take(keyBytes);
    handles.push(new Cursor(entries.take(valueBytes)).handle());
  }
  return handles;
}

/** Decompresses a block whose checksum holds (Snappy's format_description.txt). */
function unsnappy(compressed: Buffer): Buffer {
  const input = new Cursor(compressed);
  const output = Buffer.alloc(input.varint());
  for (let at = 0; !input.isAtEnd;) {
    const tag = input.uint(1);
    const [kind, high] = [tag & 3, tag >> 2];
    if (kind === 0) {
      at += input.take((high < 60 ? high : input.uint(high - 59)) + 1).copy(output, at);
      continue;
    }
    const end = at + (kind === 1 ? (high & 7) + 4 : high + 1);
    const distance = kind === 1 ? (high >> 3) * 256 + input.uint(1) : input.uint(2 * kind - 2);
    // A copy may overlap its own output.
    for (; at < end; at++) output[at] = output[at - distance] as number;
  }
  return output;
}

/** Reads LevelDB's little-endian numbers. */
class Cursor {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  take(count: number): Buffer {
    return this.#bytes.subarray(this.#at, (this.#at += count));
  }

  uint(byteCount: number): number {
    return this.take(byteCount).readUIntLE(0, byteCount);
  }

  varint(): number {
    const byte = this.#bytes[this.#at++] ?? 0;
    return byte < 128 ? byte : byte - 128 + 128 * this.varint();
  }

  handle(): BlockHandle {
    return { offset: this.varint(), size: this.varint() };
  }
}
