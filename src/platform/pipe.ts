/** Reads a secret from a pipe, without blocking a thread of Node's pool while the pipe has no writer. */
import { read } from 'node:fs';
import { constants, open, stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { limits } from '../base/limits.ts';
import { errorCode } from './error-code.ts';

const POLL_MS = 10;
/** The path of a descriptor that this process has inherited, with its number unless it is standard input. */
const INHERITED = /^\/(?:dev\/stdin|(?:dev|proc\/self)\/fd\/(\d+))$/u;

export const EMPTY_PIPE_REASON = 'is an empty pipe: its writer has failed, or it was read already';

/** A socket counts if it is inherited, because Node.js gives its children sockets in place of pipes. */
export async function isPipe(path: string): Promise<boolean> {
  try {
    const stats = await stat(path);
    return stats.isFIFO() || (stats.isSocket() && INHERITED.test(path));
  } catch {
    // Reading the path as a file reports the error.
    return false;
  }
}

/** Reads until the writer closes the pipe, or has written `bytesMax`. The result is empty if no writer comes. */
export async function readPipe(path: string, bytesMax: number): Promise<Uint8Array> {
  const inherited = INHERITED.exec(path);
  // A socket cannot be opened again.
  if (inherited !== null && (await stat(path)).isSocket())
    return await readDescriptor(Number(inherited[1] ?? 0), bytesMax, 0);
  // Without O_NONBLOCK, opening a named pipe would wait for a writer.
  await using pipe = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  // Only a named pipe can get its writer later.
  return await readDescriptor(pipe.fd, bytesMax, inherited === null ? limits.pipeWriterWaitMs : 0);
}

async function readDescriptor(fd: number, bytesMax: number, waitMs: number): Promise<Uint8Array> {
  const bytes = Buffer.alloc(bytesMax);
  const endMs = performance.now() + waitMs;
  let length = 0;
  while (length < bytesMax) {
    const count = await readAvailable(fd, bytes.subarray(length));
    // A pipe reads as ended both before its first writer and after its last.
    if (count === 0 && (length > 0 || performance.now() >= endMs)) break;
    if (count === null || count === 0) await sleep(POLL_MS);
    else length += count;
  }
  return Uint8Array.from(bytes.subarray(0, length));
}

/** Returns the number of bytes read; null if the writer has not written more yet. */
async function readAvailable(fd: number, into: Uint8Array): Promise<number | null> {
  try {
    return (await promisify(read)(fd, into, 0, into.length, null)).bytesRead;
  } catch (error) {
    if (errorCode(error) === 'EAGAIN') return null;
    throw error;
  }
}
