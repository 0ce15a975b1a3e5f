/**
 * D6: finds the kinds of damage in LevelDB's tables that would make LevelDB abort the process (LevelDB's
 * doc/table_format.md). LevelDB asserts that keys are well-formed and in order, and classic-level does not verify
 * checksums first.
 */
import { mkdir, readFile, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '../platform/replace-file.ts';
import { maskedCrc32c } from './journal.ts';
import { LEVELDB_LOST_DIRECTORY } from './level-repair.ts';

const FOOTER_BYTES = 48;
const MAGIC = Buffer.from('57fb808b247547db', 'hex');
/** The trailer after each block: the block's type, and a checksum over the block and its type. */
const TRAILER_BYTES = 5;
/** The tag after each key: its sequence number, and whether it is a write or a deletion. */
const TAG_BYTES = 8;
const SNAPPY = 1;
const SNAPPY_RATIO_MAX = 32;
const INVALID_TYPE = 0xff;

interface BlockHandle {
  readonly offset: number;
  readonly size: number;
}

interface BlockEntry {
  readonly key: Buffer;
  readonly value: Buffer;
}

/**
 * Hides a table's malformed blocks from LevelDB, and returns whether there were any. A malformed data block is given an
 * invalid type, so that the repair drops only that block. A table with a malformed index is moved to `lost/`. Other
 * damage is left alone, because it affects only the records whose own checksums fail.
 */
export async function isolateMalformedBlocks(directory: string, name: string): Promise<boolean> {
  const path = join(directory, name);
  const table = await readFile(path);
  const magicAt = table.lastIndexOf(MAGIC);
  // A table without a footer needs no action: LevelDB refuses it, or deletes it if a crash left it unfinished.
  if (magicAt + MAGIC.length < FOOTER_BYTES) return false;
  const footer = table.subarray(magicAt + MAGIC.length - FOOTER_BYTES);
  const malformed = nullOnRangeError(() => findMalformedBlocks(table, new LevelDbDecoder(footer)));
  if (malformed?.length === 0) return false;
  if (malformed === null) {
    await mkdir(join(directory, LEVELDB_LOST_DIRECTORY), { recursive: true });
    await rename(path, join(directory, LEVELDB_LOST_DIRECTORY, name));
  } else {
    // A type that is invalid already stays, because a damaged index may point into an intact block.
    for (const { offset, size } of malformed)
      if ((table[offset + size] ?? INVALID_TYPE) <= SNAPPY) table[offset + size] = INVALID_TYPE;
    // The file is replaced instead of edited in place, because `audit` and `restore` work on a copy whose tables are
    // hard links to the originals.
    await replaceFile(path, table);
  }
  return true;
}

/** @throws RangeError if the index is malformed */
function findMalformedBlocks(table: Buffer, footer: LevelDbDecoder): readonly BlockHandle[] {
  const [, indexHandle] = [footer.handle(), footer.handle()];
  // Each index entry holds the location of a data block, and a key that separates that block from the next.
  const index = readBlock(table, indexHandle);
  return index.flatMap(({ key, value }, at) => {
    const block = new LevelDbDecoder(value).handle();
    if (block.size > table.length) throw new RangeError('a block is larger than its table');
    if (isIntact(table, block)) return [];
    const entries = nullOnRangeError(() => readBlock(table, block)) ?? [];
    const [first, last, before] = [entries[0], entries.at(-1), index[at - 1]];
    const fits =
      first !== undefined &&
      last !== undefined &&
      (before === undefined || compareKeys(before.key, first.key) < 0) &&
      compareKeys(last.key, key) <= 0;
    return fits ? [] : [block];
  });
}

function isIntact(table: Buffer, { offset, size }: BlockHandle): boolean {
  const end = offset + size + 1;
  return (
    offset + size + TRAILER_BYTES <= table.length &&
    table.readUInt32LE(end) === maskedCrc32c(table.subarray(offset, end))
  );
}

/**
 * Decodes the entries of a block. Each key omits the prefix that it shares with the previous key, except at the restart
 * points that the block lists at its end. @throws RangeError
 */
function readBlock(table: Buffer, { offset, size }: BlockHandle): readonly BlockEntry[] {
  const stored = table.subarray(offset, offset + size);
  const block = table.readUInt8(offset + size) === SNAPPY ? unsnappy(stored) : stored;
  const restartsAt = block.length - 4 * (block.readUInt32LE(block.length - 4) + 1);
  const cursor = new LevelDbDecoder(block.subarray(0, restartsAt));
  const entries: BlockEntry[] = [];
  const wholeKeysAt = new Set([0]);
  while (!cursor.isAtEnd) {
    const at = cursor.offset;
    const before = entries.at(-1)?.key ?? Buffer.alloc(0);
    const [shared, keyBytes, valueBytes] = [cursor.varint(), cursor.varint(), cursor.varint()];
    const key = Buffer.concat([new LevelDbDecoder(before).take(shared), cursor.take(keyBytes)]);
    if (key.length < TAG_BYTES || (at > 0 && compareKeys(before, key) >= 0))
      throw new RangeError('a malformed key');
    if (shared === 0) wholeKeysAt.add(at);
    entries.push({ key, value: cursor.take(valueBytes) });
  }
  for (let at = restartsAt; at < block.length - 4; at += 4)
    if (!wholeKeysAt.has(block.readUInt32LE(at))) throw new RangeError('a malformed restart point');
  return entries;
}

/** Equal keys sort by their tags, the newest first. */
function compareKeys(a: Buffer, b: Buffer): number {
  const tagOf = (key: Buffer): bigint => key.readBigUInt64LE(key.length - TAG_BYTES);
  return (
    a.subarray(0, -TAG_BYTES).compare(b.subarray(0, -TAG_BYTES)) || Number(tagOf(b) - tagOf(a))
  );
}

export function nullOnRangeError<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}

/** Decompresses a block (Snappy's format_description.txt). */
function unsnappy(compressed: Buffer): Buffer {
  const input = new LevelDbDecoder(compressed);
  const output = Buffer.alloc(Math.min(input.varint(), SNAPPY_RATIO_MAX * compressed.length));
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

/** Reads LevelDB's little-endian numbers. @throws RangeError beyond the end */
export class LevelDbDecoder {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get offset(): number {
    return this.#at;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  take(count: number): Buffer {
    if (this.#at + count > this.#bytes.length) throw new RangeError('the bytes end early');
    return this.#bytes.subarray(this.#at, (this.#at += count));
  }

  uint(byteCount: number): number {
    return this.take(byteCount).readUIntLE(0, byteCount);
  }

  varint(): number {
    const byte = this.uint(1);
    return byte < 128 ? byte : byte - 128 + 128 * this.varint();
  }

  handle(): BlockHandle {
    return { offset: this.varint(), size: this.varint() };
  }
}
