/** Reads and writes blocks of headers (RFC 7541). */
import { limits } from '../../base/limits.ts';
import { HTTP2_ERROR_CODE, Http2Failure } from './failure.ts';
import { decodeHuffman } from './huffman.ts';

type Header = readonly [name: string, value: string];

/** The static table of appendix A, with entry 1 first. */
const STATIC: readonly Header[] = [
  ...([':authority', ':method GET', ':method POST', ':path /', ':path /index.html'] as const),
  ...[':scheme http', ':scheme https', ':status 200', ':status 204', ':status 206', ':status 304'],
  ...[':status 400', ':status 404', ':status 500', 'accept-charset'],
  ...['accept-encoding gzip, deflate', 'accept-language', 'accept-ranges', 'accept'],
  ...['access-control-allow-origin', 'age', 'allow', 'authorization', 'cache-control'],
  ...['content-disposition', 'content-encoding', 'content-language', 'content-length'],
  ...['content-location', 'content-range', 'content-type', 'cookie', 'date', 'etag', 'expect'],
  ...['expires', 'from', 'host', 'if-match', 'if-modified-since', 'if-none-match', 'if-range'],
  ...['if-unmodified-since', 'last-modified', 'link', 'location', 'max-forwards'],
  ...['proxy-authenticate', 'proxy-authorization', 'range', 'referer', 'refresh', 'retry-after'],
  ...['server', 'set-cookie', 'strict-transport-security', 'transfer-encoding', 'user-agent'],
  ...['vary', 'via', 'www-authenticate'],
].map((entry) => {
  const [name = '', ...value] = entry.split(' ');
  return [name, value.join(' ')];
});

/** The overhead that RFC 7541 adds to the size of each table entry. */
const ENTRY_BYTES = 32;
/** The size of the table that a peer may use by default. This server never sets another one. */
const TABLE_BYTES_MAX = 4_096;
/**
 * The largest multiplier for a continuation byte of an HPACK integer. Each such byte carries seven bits, and no valid
 * number here needs more than four of them.
 */
const NUMBER_SCALE_MAX = 2 ** 21;

function corrupt(text: string): Http2Failure {
  return new Http2Failure(HTTP2_ERROR_CODE.compression, text);
}

export interface DecodedHeaderBlock {
  readonly headers: readonly Header[];
  /** Whether the block exceeds `limits.http2HeadersBytesMax`, so that some of its headers were dropped. */
  readonly isTooLong: boolean;
}

/** A header whose name was read, and whose value follows. The name is null if it is too long. */
interface Literal {
  readonly isKept: boolean;
  readonly name: string | null;
}

const NO_BYTES: Buffer = Buffer.alloc(0);

/**
 * Thrown when the bytes end in the middle of a header. It is an error only if no further fragment of the block follows.
 */
class TruncatedBlockError extends Http2Failure {
  constructor() {
    super(HTTP2_ERROR_CODE.compression, 'truncated HPACK header block');
  }
}

/**
 * Decodes header blocks, and maintains the dynamic table. The table stays correct only if every block is read, in
 * order. So the decoder also reads a block that is too long, but keeps only the headers that fit the limit.
 */
export class HpackDecoder {
  /** The newest entry is the first. */
  readonly #table: Header[] = [];
  #tableBytes = 0;
  #tableBytesMax = TABLE_BYTES_MAX;
  /** The current fragment of the block, preceded by any header that the previous fragment left unfinished. */
  #part: Buffer = NO_BYTES;
  #at = 0;
  #literal: Literal | null = null;
  /** The bytes of an oversized string that have yet to arrive, and will be skipped. */
  #skipped = 0;
  #headers: Header[] = [];
  /**
   * How many more bytes of headers this block may have. They are counted after decoding, because one byte can refer to
   * a table entry of 4 KiB.
   */
  #bytesLeft: number = limits.http2HeadersBytesMax;
  #hasHeader = false;
  #isTooLong = false;

  /** Reads the next part of a block, and returns the whole block after its last part. @throws Http2Failure */
  read(part: Buffer, isLast?: true): DecodedHeaderBlock;
  read(part: Buffer, isLast: boolean): DecodedHeaderBlock | null;
  read(part: Buffer, isLast = true): DecodedHeaderBlock | null {
    this.#part = this.#part.length === 0 ? part : Buffer.concat([this.#part, part]);
    const done = this.#advance(isLast);
    // The unread rest is copied, because it would otherwise keep the connection's whole read buffer in memory.
    const rest = this.#part.subarray(done);
    this.#part = rest.length === 0 ? NO_BYTES : Buffer.from(rest);
    if (!isLast) return null;
    if (this.#literal !== null || this.#skipped > 0) throw new TruncatedBlockError();
    const block = { headers: this.#headers, isTooLong: this.#isTooLong };
    this.#headers = [];
    this.#bytesLeft = limits.http2HeadersBytesMax;
    this.#hasHeader = this.#isTooLong = false;
    return block;
  }

  /** Decodes all complete items in the current fragment. @returns the number of bytes consumed */
  #advance(isLast: boolean): number {
    const { length } = this.#part;
    this.#at = 0;
    for (;;) {
      const skipped = Math.min(this.#skipped, length - this.#at);
      this.#skipped -= skipped;
      this.#at += skipped;
      const done = this.#at;
      if (done === length) return done;
      try {
        this.#next();
      } catch (error) {
        if (isLast || !(error instanceof TruncatedBlockError)) throw error;
        return done;
      }
    }
  }

  /** Reads the next item: an indexed header, a table size update, or the name or the value of a literal header. */
  #next(): void {
    const first = this.#part[this.#at] as number;
    if (this.#literal !== null) this.#finish(this.#literal, this.#text());
    else if (first >= 0x80) this.#add(this.#entry(this.#number(7)));
    else if (first >= 0x20 && first < 0x40) this.#resize(this.#number(5));
    else {
      const isKept = first >= 0x40;
      const index = this.#number(isKept ? 6 : 4);
      this.#literal = { isKept, name: index === 0 ? this.#text() : this.#entry(index)[0] };
    }
  }

  #finish({ isKept, name }: Literal, value: string | null): void {
    this.#literal = null;
    if (name === null || value === null) {
      this.#isTooLong = true;
      // A header that is larger than the table empties it.
      if (isKept) this.#evict(0);
      return;
    }
    const header: Header = [name, value];
    if (isKept) {
      this.#table.unshift(header);
      this.#tableBytes += sizeOf(header);
      this.#evict(this.#tableBytesMax);
    }
    this.#add(header);
  }

  #add(header: Header): void {
    this.#hasHeader = true;
    const bytes = sizeOf(header);
    if (bytes > this.#bytesLeft) {
      this.#isTooLong = true;
      return;
    }
    this.#bytesLeft -= bytes;
    this.#headers.push(header);
  }

  #entry(index: number): Header {
    const header =
      index <= STATIC.length ? STATIC[index - 1] : this.#table[index - STATIC.length - 1];
    if (header === undefined) throw corrupt(`invalid HPACK index ${index}`);
    return header;
  }

  #resize(bytes: number): void {
    if (this.#hasHeader) throw corrupt('HPACK table size update inside a header block');
    if (bytes > TABLE_BYTES_MAX) throw corrupt('HPACK table size exceeds the limit');
    this.#tableBytesMax = bytes;
    this.#evict(bytes);
  }

  #evict(bytesMax: number): void {
    while (this.#tableBytes > bytesMax) this.#tableBytes -= sizeOf(this.#table.pop() as Header);
  }

  /**
   * Reads an HPACK integer that begins in the low `bits` bits of a byte. If these are all ones, the integer continues
   * in the next bytes.
   */
  #number(bits: number): number {
    const most = 2 ** bits - 1;
    let value = this.#byte() & most;
    if (value < most) return value;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.#byte();
      if (scale > NUMBER_SCALE_MAX) throw corrupt('HPACK integer overflow');
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
  }

  #byte(): number {
    const byte = this.#part[this.#at++];
    if (byte === undefined) throw new TruncatedBlockError();
    return byte;
  }

  /** Returns null for a string that alone exceeds the limit for all headers. */
  #text(): string | null {
    const isHuffman = (this.#part[this.#at] ?? 0) >= 0x80;
    const length = this.#number(7);
    if (length > limits.http2HeadersBytesMax) {
      this.#skipped = length;
      return null;
    }
    const from = this.#at;
    this.#at += length;
    if (this.#at > this.#part.length) throw new TruncatedBlockError();
    return isHuffman
      ? decodeHuffman(this.#part, from, this.#at)
      : this.#part.toString('latin1', from, this.#at);
  }
}

function sizeOf([name, value]: Header): number {
  return name.length + value.length + ENTRY_BYTES;
}

/** A dynamic table size update to 0, because this side's encoder uses no table (RFC 7541, section 4.2). */
export const HPACK_ZERO_TABLE_SIZE: Buffer = Buffer.of(0x20);

/** Encodes headers without a dynamic table. So a block can be encoded once and sent on any connection. */
export function encodeHpackHeaders(headers: Readonly<Record<string, string>>): Buffer {
  return Buffer.concat(
    Object.entries(headers).flatMap(([name, value]) => {
      const same = STATIC.findIndex((entry) => entry[0] === name && entry[1] === value);
      if (same >= 0) return [Buffer.of(0x80 | (same + 1))];
      return [Buffer.of(0), ...encodeText(name), ...encodeText(value)];
    }),
  );
}

function encodeText(text: string): readonly Buffer[] {
  const bytes = Buffer.from(text, 'latin1');
  const most = 127;
  if (bytes.length < most) return [Buffer.of(bytes.length), bytes];
  const head = [most];
  let left = bytes.length - most;
  for (; left >= 128; left = Math.floor(left / 128)) head.push((left % 128) + 128);
  return [Buffer.from([...head, left]), bytes];
}
