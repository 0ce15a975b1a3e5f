/** Reads numbered lines from a stream of bytes, with a limit on their length. */
import { EncodingError, decodeUtf8Line, transcodeToUtf8 } from '../../platform/text-file.ts';
import { CliError } from '../cli-error.ts';

export interface InputLine {
  readonly number: number;
  /** The line without surrounding white space, so that a blank line is empty; null if it is not UTF-8. */
  readonly text: string | null;
  /** Whether the line has a terminator. The last line of a truncated file has none. */
  readonly isEnded: boolean;
  /** The offset in the input after this line, from which the progress is computed. */
  readonly endOffset: number;
}

export interface ReadLinesOptions {
  /** The name of the input in messages. */
  readonly name: string;
  readonly bytesMax: number;
  readonly advice?: string;
}

const NEWLINE = 0x0a;
const RETURN = 0x0d;

/** The next newline or carriage return, or -1. */
function lineEnd(chunk: Uint8Array, start: number): number {
  for (let at = start; at < chunk.length; at++)
    if (chunk[at] === NEWLINE || chunk[at] === RETURN) return at;
  return -1;
}

/**
 * Reads lines one after the other. Memory is bounded by the longest line and one chunk. A line ends with a newline, a
 * carriage return, or both.
 *
 * @throws CliError `input`, with the input's name and the line number, if a line is longer than `bytesMax` or its
 * encoding is invalid
 */
export async function* readLines(
  chunks: AsyncIterable<Uint8Array>,
  { name, bytesMax, advice }: ReadLinesOptions,
): AsyncGenerator<InputLine> {
  /** The pieces of the current line. They are concatenated only once, at its end. */
  let pieces: Uint8Array[] = [];
  let pending = 0;
  let number = 1;
  let offset = 0;
  let isAfterReturn = false;
  const add = (piece: Uint8Array): void => {
    pending += piece.length;
    const message = `${name}:${number}: the line is longer than ${bytesMax} bytes${advice === undefined ? '' : `: ${advice}`}`;
    if (pending > bytesMax) throw new CliError('input', message, { code: 'line-too-long' });
    if (piece.length > 0) pieces.push(piece);
  };
  const take = (isEnded: boolean): InputLine => {
    const text = decodeUtf8Line(
      pieces.length === 1 ? (pieces[0] as Uint8Array) : Buffer.concat(pieces),
    );
    pieces = [];
    pending = 0;
    return { number: number++, text: text?.trim() ?? null, isEnded, endOffset: offset };
  };
  try {
    for await (const chunk of transcodeToUtf8(chunks)) {
      const chunkOffset = offset;
      let start = 0;
      for (let end = lineEnd(chunk, 0); end >= 0; end = lineEnd(chunk, start)) {
        const isSecondOfPair = chunk[end] === NEWLINE && isAfterReturn && end === start;
        isAfterReturn = chunk[end] === RETURN;
        if (!isSecondOfPair) add(chunk.subarray(start, end));
        start = end + 1;
        offset = chunkOffset + start;
        if (!isSecondOfPair) yield take(true);
      }
      if (start < chunk.length) isAfterReturn = false;
      // The bytes are copied, because the stream may reuse the chunk's memory, and a short remainder would keep the
      // whole chunk alive.
      add(new Uint8Array(chunk.subarray(start)));
      offset = chunkOffset + chunk.length;
    }
  } catch (error) {
    if (!(error instanceof EncodingError)) throw error;
    const message = `${name}:${number}: the file is ${error.message}`;
    throw new CliError('input', message, { code: 'bad-encoding', cause: error });
  }
  if (pending > 0) yield take(false);
}
