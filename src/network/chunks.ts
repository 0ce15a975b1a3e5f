/** L2, W17: buffers received bytes in about as much memory as their length, however the sender has split them. */
import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';
import { unparsedChunksOf } from '../platform/internals.ts';

/** A shorter chunk is joined with the next one, because each chunk costs over 100 bytes. */
const CHUNK_BYTES_MIN = 1_024;

/** Appends a copy, because a view keeps its whole read buffer alive. So would a part of Node's buffer pool. */
export function appendChunk(chunks: Buffer[], chunk: Buffer): void {
  const start = isShort(chunks.at(-1)) ? (chunks.pop() as Buffer) : [];
  const joined = Buffer.alloc(start.length + chunk.length);
  joined.set(start);
  joined.set(chunk, start.length);
  chunks.push(joined);
}

/**
 * Joins the short chunks of an incomplete frame, because `ws` keeps an object for each read. Its own option,
 * `maxBufferedChunks`, must admit the longest frame, and so does not bound the memory of a short one.
 */
export function joinShortReads(ws: WebSocket, socket: Socket): void {
  // `ws` registered its listener first, so only unparsed chunks are left when this one runs.
  socket.on('data', () => {
    const chunks = unparsedChunksOf(ws);
    if (isShort(chunks.at(-1)) && isShort(chunks.at(-2)))
      appendChunk(chunks, chunks.pop() as Buffer);
  });
}

function isShort(chunk: Buffer | undefined): boolean {
  return chunk !== undefined && chunk.length < CHUNK_BYTES_MIN;
}
