/**
 * Reads text as people save it: in UTF-8, or in UTF-16 as on Windows, with or without a byte order mark. All files from
 * users are read here.
 */
import { isUtf8 } from 'node:buffer';
import { TextDecoder } from 'node:util';

type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be';

const DECODERS: Readonly<Record<Encoding, TextDecoder>> = {
  'utf-8': new TextDecoder('utf-8', { fatal: true }),
  'utf-16le': new TextDecoder('utf-16le', { fatal: true }),
  'utf-16be': new TextDecoder('utf-16be', { fatal: true }),
};

const GZIP = 'compressed: unpack it first, for example with zcat';
const DAMAGED_UTF16 = 'damaged UTF-16: copy or save the file again';

/**
 * Detects the encoding from the byte order mark, or else from the first character. That character is ASCII in all our
 * formats, so in UTF-16 one of its bytes is zero.
 */
function detectEncoding([first, second]: Uint8Array): Encoding {
  if (second === undefined) return 'utf-8';
  if ((first === 0xff && second === 0xfe) || second === 0) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || first === 0) return 'utf-16be';
  return 'utf-8';
}

function decode(bytes: Uint8Array, encoding: Encoding): string | null {
  try {
    return DECODERS[encoding].decode(bytes);
  } catch {
    return null;
  }
}

/** The text of a line in UTF-8, without a byte order mark; null if it is not UTF-8. */
export function decodeUtf8Line(bytes: Uint8Array): string | null {
  return decode(bytes, 'utf-8');
}

export type DecodedText =
  { readonly ok: true; readonly text: string } | { readonly ok: false; readonly reason: string };

/** The text of a whole file, without a byte order mark. */
export function decodeText(bytes: Uint8Array): DecodedText {
  const encoding = detectEncoding(bytes);
  const text = decode(bytes, encoding);
  if (text !== null) return { ok: true, text };
  if (encoding !== 'utf-8') return { ok: false, reason: DAMAGED_UTF16 };
  return { ok: false, reason: `not UTF-8 (line ${firstBadLine(bytes)}): save it in that encoding` };
}

function firstBadLine(bytes: Uint8Array): number {
  let number = 1;
  for (let start = 0; ; number++) {
    const end = bytes.indexOf(0x0a, start);
    if (end < 0 || !isUtf8(bytes.subarray(start, end))) return number;
    start = end + 1;
  }
}

export class EncodingError extends Error {
  override readonly name = 'EncodingError';
}

/**
 * Converts a text to UTF-8, chunk by chunk. Input that is not UTF-16 is passed on unchanged.
 *
 * @throws EncodingError for damaged UTF-16, and for compressed files
 */
export async function* transcodeToUtf8(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  let start: Uint8Array = new Uint8Array();
  let decoder: TextDecoder | null = null;
  let isKnown = false;
  const convert = (bytes?: Uint8Array): Uint8Array => {
    try {
      return Buffer.from(decoder?.decode(bytes, { stream: bytes !== undefined }) ?? '');
    } catch (error) {
      throw new EncodingError(DAMAGED_UTF16, { cause: error });
    }
  };
  for await (const chunk of chunks) {
    let bytes = chunk;
    if (!isKnown) {
      // The first chunk of a pipe may be a single byte.
      bytes = start.length === 0 ? chunk : Buffer.concat([start, chunk]);
      start = Uint8Array.from(bytes.subarray(0, 1));
      if (bytes.length < 2) continue;
      isKnown = true;
      if (bytes[0] === 0x1f && bytes[1] === 0x8b) throw new EncodingError(GZIP);
      const encoding = detectEncoding(bytes);
      if (encoding !== 'utf-8') decoder = new TextDecoder(encoding, { fatal: true });
    }
    yield decoder === null ? bytes : convert(bytes);
  }
  yield isKnown ? convert() : start;
}
