/** Reads LevelDB's tables (LevelDB's doc/table_format.md). */
import {
  findChecksummedEnd,
  LevelDbDecoder,
  maskedCrc32c,
  nullOnRangeError,
  RECORD_TYPE,
  unsnappy,
  wellFormedPrefix,
  type LevelRecord,
} from './encoding.ts';

const FOOTER_BYTES = 48;
const MAGIC = Buffer.from('57fb808b247547db', 'hex');
const CHECKSUM_BYTES = 4;
/** The tag after each key: its type, and its sequence number. */
const TAG_BYTES = 8;
const SNAPPY = 1;

/** A block as it is stored: its content, one byte that names the compression, and a checksum of both. */
type Block = Buffer;
type BlockEntry = readonly [key: Buffer, value: Buffer];
/** A block, with a key that is at least as high as all keys in it. */
type IndexEntry = readonly [key: Buffer, block: Block];

export class LevelDbTable {
  readonly #file: Buffer;
  /** Null if the footer or the index is damaged. */
  readonly #index: readonly IndexEntry[] | null;

  constructor(file: Buffer) {
    this.#file = file;
    this.#index = this.#readIndex('data');
  }

  /** Whether all blocks match their checksums, which classic-level never checks. */
  get isIntact(): boolean {
    const indexes = [this.#index, this.#readIndex('filters')];
    return (
      this.#file.subarray(-MAGIC.length).equals(MAGIC) &&
      indexes.every((index) => index?.every(([, block]) => isIntact(block)) === true)
    );
  }

  /** The newest version of a key in an intact table. */
  find(key: Uint8Array): LevelRecord | undefined {
    const [, block] =
      this.#index?.find(([last]) => last.subarray(0, -TAG_BYTES).compare(key) >= 0) ?? [];
    return block && recordsOf(block).find((record) => record.key.equals(key));
  }

  /** All records that can be decoded, in the order of their keys, and the newest version of a key first. */
  records(): readonly LevelRecord[] {
    const blocks = this.#index?.map(([, block]) => block) ?? this.#findBlocks();
    return blocks.flatMap(recordsOf);
  }

  #readIndex(of: 'filters' | 'data'): readonly IndexEntry[] | null {
    return nullOnRangeError(() => {
      const footer = new LevelDbDecoder(this.#file.subarray(-FOOTER_BYTES));
      const blocks = { filters: this.#blockAt(footer), data: this.#blockAt(footer) };
      if (!isIntact(blocks[of])) return null;
      return Array.from(entriesOf(blocks[of]), ([key, handle]) => [
        key,
        this.#blockAt(new LevelDbDecoder(handle)),
      ]);
    });
  }

  #blockAt(handle: LevelDbDecoder): Block {
    const [offset, size] = [handle.varint(), handle.varint()];
    return this.#file.subarray(offset, offset + size + 1 + CHECKSUM_BYTES);
  }

  /** Finds the data blocks by their checksums, up to the first damaged one, or to the filter block after the last. */
  #findBlocks(): readonly Block[] {
    const file = this.#file;
    const blocks: Block[] = [];
    for (let start = 0; ;) {
      const end = findChecksummedEnd(file, start);
      if (end === null) return blocks;
      const block = file.subarray(start, (start = end + CHECKSUM_BYTES));
      if (recordsOf(block).length === 0) return blocks;
      blocks.push(block);
    }
  }
}

function isIntact(block: Block): boolean {
  const end = block.length - CHECKSUM_BYTES;
  return end > 0 && block.readUInt32LE(end) === maskedCrc32c(block.subarray(0, end));
}

/** The records of a block, as far as they can be decoded. */
function recordsOf(block: Block): readonly LevelRecord[] {
  const isBlockIntact = isIntact(block);
  return wellFormedPrefix(entriesOf(block)).flatMap(([tagged, value]): LevelRecord[] => {
    if (tagged.length < TAG_BYTES) return [];
    const key = tagged.subarray(0, -TAG_BYTES);
    const tag = new LevelDbDecoder(tagged.subarray(-TAG_BYTES));
    const [type, sequence] = [tag.uint(1), tag.uint(TAG_BYTES - 1)];
    const isDeletion = type === RECORD_TYPE.deletion && value.length === 0;
    return [{ key, value: isDeletion ? null : value, sequence, isIntact: isBlockIntact }];
  });
}

/** Each key omits the prefix that it shares with the previous key. @throws RangeError */
function* entriesOf(block: Block): Generator<BlockEntry, void, undefined> {
  const typeAt = block.length - CHECKSUM_BYTES - 1;
  const stored = block.subarray(0, typeAt);
  const content = (block.readUInt8(typeAt) & SNAPPY) === 0 ? stored : unsnappy(stored);
  // The block ends with a list of offsets, which only searches need, and with their count.
  const offsetBytes = 4 * (content.readUInt32LE(content.length - 4) + 1);
  const entries = new LevelDbDecoder(content.subarray(0, -offsetBytes));
  for (let key = Buffer.alloc(0); !entries.isAtEnd;) {
    const [shared, keyBytes, valueBytes] = [entries.varint(), entries.varint(), entries.varint()];
    key = Buffer.concat([new LevelDbDecoder(key).take(shared), entries.take(keyBytes)]);
    yield [key, entries.take(valueBytes)];
  }
}
