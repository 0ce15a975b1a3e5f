/** Reads fixed-layout binary, the format of `ByteWriter`. */
import { fromUtf8, toHex } from './bytes.ts';

const WORD = 0x1_0000_0000;
const SAFE_HIGH_MAX = 0x1f_ffff;
/** A shared buffer for 64-bit numbers: creating a DataView for each number is slower than copying its bytes. */
const LONG = new DataView(new ArrayBuffer(8));

export class DecodeError extends Error {
  override readonly name = 'DecodeError';

  /** It has no stack trace, because one entry can have 100,000 malformed commands, and traces would dominate their cost. */
  constructor(message?: string, options?: ErrorOptions) {
    const limit: unknown = Reflect.get(Error, 'stackTraceLimit');
    Reflect.set(Error, 'stackTraceLimit', 0);
    super(message, options);
    Reflect.set(Error, 'stackTraceLimit', limit);
  }
}

/** A later release wrote the input. It is not damaged, so it must not be repaired or deleted. */
export class LaterFormatError extends DecodeError {}

/** Every method throws `DecodeError` if the bytes end early or violate the layout. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #offset = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  #take(count: number): number {
    const start = this.#offset;
    if (start + count > this.#bytes.length)
      throw new DecodeError(
        `truncated data: ${count} bytes are needed at offset ${start} of ${this.#bytes.length}`,
      );
    this.#offset = start + count;
    return start;
  }

  u8(): number {
    return this.#bytes[this.#take(1)] as number;
  }

  /** Peeks at the next byte. */
  get next(): number | undefined {
    return this.#bytes[this.#offset];
  }

  u16(): number {
    const at = this.#take(2);
    return ((this.#bytes[at] as number) << 8) | (this.#bytes[at + 1] as number);
  }

  u32(): number {
    return this.#word(this.#take(4));
  }

  u53(): number {
    const at = this.#take(8);
    const high = this.#word(at);
    if (high > SAFE_HIGH_MAX) throw new DecodeError(`number above 2^53 at offset ${at}`);
    return high * WORD + this.#word(at + 4);
  }

  u64(): bigint {
    return this.#long().getBigUint64(0);
  }

  i64(): bigint {
    return this.#long().getBigInt64(0);
  }

  #word(at: number): number {
    const bytes = this.#bytes;
    const low = ((bytes[at + 1] as number) << 16) | ((bytes[at + 2] as number) << 8);
    return (bytes[at] as number) * 0x100_0000 + (low | (bytes[at + 3] as number));
  }

  #long(): DataView {
    const at = this.#take(8);
    LONG.setUint32(0, this.#word(at));
    LONG.setUint32(4, this.#word(at + 4));
    return LONG;
  }

  /** `length` bytes, as a view of the input. */
  raw(length: number): Uint8Array {
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  /** Reads a 32-bit length of at most `max`, and returns that many bytes as a view of the input. */
  bytes(max: number): Uint8Array {
    return this.raw(this.#length(max));
  }

  /** Like `bytes`, but creates no view. */
  skipBytes(max: number): void {
    this.#take(this.#length(max));
  }

  #length(max: number): number {
    const length = this.u32();
    if (length > max) throw new DecodeError(`a field has ${length} bytes, but the limit is ${max}`);
    return length;
  }

  text(max = 255): string {
    const length = this.u8();
    if (length > max)
      throw new DecodeError(`a text field has ${length} bytes, but the limit is ${max}`);
    const text = fromUtf8(this.raw(length));
    if (text === null) throw new DecodeError('text is not UTF-8');
    return text;
  }

  hex(length: number): string {
    const at = this.#take(length);
    return toHex(this.#bytes.subarray(at, at + length));
  }

  get offset(): number {
    return this.#offset;
  }

  get remaining(): number {
    return this.#bytes.length - this.#offset;
  }

  /** The bytes that are not read yet, as a view of the input. */
  get rest(): Uint8Array {
    return this.#bytes.subarray(this.#offset);
  }

  /** Checks that no bytes follow: every value has exactly one encoding. */
  end(): void {
    if (this.remaining !== 0) throw new DecodeError(`${this.remaining} unexpected trailing bytes`);
  }
}

export interface DecodeFailure {
  readonly ok: false;
  readonly reason: string;
  /** Set if a later release may have written the input. */
  readonly isLaterRelease?: true;
}

export type DecodeResult<T> = { readonly ok: true; readonly value: T } | DecodeFailure;

/** Runs `read` over all of `bytes`. Malformed input from a peer or a disk gives an error result, never an exception. */
export function decode<T>(bytes: Uint8Array, read: (reader: ByteReader) => T): DecodeResult<T> {
  const reader = new ByteReader(bytes);
  try {
    const value = read(reader);
    reader.end();
    return { ok: true, value };
  } catch (error) {
    if (error instanceof LaterFormatError)
      return { ok: false, reason: error.message, isLaterRelease: true };
    if (error instanceof DecodeError) return { ok: false, reason: error.message };
    throw error;
  }
}
