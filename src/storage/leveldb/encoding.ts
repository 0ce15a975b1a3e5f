/** The encodings that LevelDB's journals, manifests and tables share: numbers, checksums and Snappy. */

/** One version of a key. A null value deletes the key. */
export interface LevelRecord {
  readonly key: Buffer;
  readonly value: Buffer | null;
  readonly sequence: number;
  /** Whether LevelDB's checksum confirms it. */
  readonly isIntact: boolean;
}

export const RECORD_TYPE = { deletion: 0, value: 1 } as const;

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
    if (this.#at + count > this.#bytes.length) throw new RangeError('truncated data');
    return this.#bytes.subarray(this.#at, (this.#at += count));
  }

  /** Reads bytes that follow their length. */
  string(): Buffer {
    return this.take(this.varint());
  }

  uint(byteCount: number): number {
    let value = 0;
    for (let i = 0; i < byteCount; i++) value += this.#byte() * 256 ** i;
    return value;
  }

  varint(): number {
    for (let value = 0, weight = 1; weight < 2 ** 64; weight *= 128) {
      const byte = this.#byte();
      if (byte === 0 && weight > 1) throw new RangeError('a varint is padded');
      value += (byte & 127) * weight;
      if (byte < 128) return value;
    }
    throw new RangeError('a varint is too long');
  }

  #byte(): number {
    const byte = this.#bytes[this.#at++];
    if (byte === undefined) throw new RangeError('truncated data');
    return byte;
  }
}

export function nullOnRangeError<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}

/** The items that a decoder yields before it meets malformed bytes. */
export function wellFormedPrefix<T>(items: Iterable<T>): T[] {
  const prefix: T[] = [];
  nullOnRangeError(() => {
    for (const item of items) prefix.push(item);
  });
  return prefix;
}

/** Decompresses a block (Snappy's format_description.txt), as far as it is well-formed. */
export function unsnappy(compressed: Buffer): Buffer {
  const input = new LevelDbDecoder(compressed);
  const output = Buffer.alloc(Math.min(input.varint(), SNAPPY_RATIO_MAX * compressed.length));
  nullOnRangeError(() => {
    for (let at = 0; at < output.length;) {
      const tag = input.uint(1);
      const [kind, high] = [tag & 3, tag >> 2];
      if (kind === 0) {
        at += input.take((high < 60 ? high : input.uint(high - 59)) + 1).copy(output, at);
        continue;
      }
      const end = at + (kind === 1 ? (high & 7) + 4 : high + 1);
      const distance = kind === 1 ? (high >> 3) * 256 + input.uint(1) : input.uint(2 * kind - 2);
      // A copy may overlap its own output.
      for (; at < end; at++) output[at] = output[at - distance] ?? 0;
    }
  });
  return output;
}

const SNAPPY_RATIO_MAX = 32;

/** Eight tables of 256 values. Table n holds the CRC of each byte that is followed by n zeros. */
const CRC_TABLES = Int32Array.from({ length: 8 * 256 }, (_, at) => {
  let crc = at & 0xff;
  for (let bits = 8 + 8 * (at >> 8); bits > 0; bits--)
    crc = (crc >>> 1) ^ (crc & 1 ? 0x82f6_3b78 : 0);
  return crc;
});

function crcOf(byte: number, zeros: number): number {
  return CRC_TABLES[(zeros << 8) | (byte & 0xff)] as number;
}

/** Takes eight bytes per step, because a starting node checks all its tables. */
export function crc32c(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let crc = -1;
  let at = 0;
  for (const last = bytes.length - 8; at <= last; at += 8) {
    const low = crc ^ view.getInt32(at, true);
    const high = view.getInt32(at + 4, true);
    crc = crcOf(low, 7) ^ crcOf(low >> 8, 6) ^ crcOf(low >> 16, 5) ^ crcOf(low >> 24, 4);
    crc ^= crcOf(high, 3) ^ crcOf(high >> 8, 2) ^ crcOf(high >> 16, 1) ^ crcOf(high >> 24, 0);
  }
  for (; at < bytes.length; at++) crc = crcOf(crc ^ view.getUint8(at), 0) ^ (crc >>> 8);
  return ~crc >>> 0;
}

function mask(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + 0xa282_ead8) >>> 0;
}

/** The checksum as LevelDB stores it (util/crc32c.h). */
export function maskedCrc32c(bytes: Uint8Array): number {
  return mask(crc32c(bytes));
}

/** Returns the first offset above `start` at which the checksum of the bytes in between is stored, or null. */
export function findChecksummedEnd(file: Buffer, start: number): number | null {
  for (let at = start, crc = -1; at < file.length - 4;) {
    crc = crcOf(crc ^ (file[at++] as number), 0) ^ (crc >>> 8);
    if (mask(~crc) === file.readUInt32LE(at)) return at;
  }
  return null;
}
