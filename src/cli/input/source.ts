/** The input of a command: a file, or `-` for standard input. */
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import path from 'node:path';
import { decodeText } from '../../platform/text-file.ts';
import { CliError, interruptedError, wrapSystemError } from '../cli-error.ts';
import type { CliRuntime } from '../runtime.ts';

export interface InputSource {
  /** The name of the input in messages. */
  readonly name: string;
  readonly chunks: AsyncIterable<Uint8Array>;
  /** The number of bytes; null for a pipe. */
  readonly size: number | null;
}

const CHUNK_BYTES = 256 * 1024;

/** @throws CliError `environment` if the file cannot be read */
export async function openInput(name: string, runtime: CliRuntime): Promise<InputSource> {
  if (name === '-')
    return {
      name: 'standard input',
      chunks: read('standard input', runtime.stdin, runtime),
      size: null,
    };
  const file = path.resolve(runtime.cwd, name);
  try {
    const found = await stat(file);
    const message = `cannot read ${name}: it is a directory`;
    if (found.isDirectory()) throw new CliError('environment', message, { code: 'eisdir' });
    const stream: AsyncIterable<Uint8Array> = createReadStream(file, {
      highWaterMark: CHUNK_BYTES,
    });
    return { name, chunks: read(name, stream, runtime), size: found.isFile() ? found.size : null };
  } catch (error) {
    throw wrapSystemError(`read ${name}`, error);
  }
}

/**
 * Converts read errors to CliErrors. After a signal it throws instead of ending, so that an incomplete line is dropped.
 */
async function* read(
  name: string,
  chunks: AsyncIterable<Uint8Array>,
  { stop }: CliRuntime,
): AsyncGenerator<Uint8Array> {
  try {
    yield* chunks;
  } catch (error) {
    throw stop.aborted ? interruptedError(stop) : wrapSystemError(`read ${name}`, error);
  }
}

/** @throws CliError `input` if the input has more than `bytesMax` */
export async function readInputBytes(source: InputSource, bytesMax: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of source.chunks) {
    length += chunk.length;
    const message = `${source.name} has more than ${bytesMax} bytes`;
    if (length > bytesMax) throw new CliError('input', message, { code: 'value-too-large' });
    chunks.push(Uint8Array.from(chunk));
  }
  return Buffer.concat(chunks);
}

/** @throws CliError `input` if it is too large, or in another encoding */
export async function readInputText(source: InputSource, bytesMax: number): Promise<string> {
  const decoded = decodeText(await readInputBytes(source, bytesMax));
  if (decoded.ok) return decoded.text;
  throw new CliError('input', `${source.name} is ${decoded.reason}`, { code: 'bad-encoding' });
}
