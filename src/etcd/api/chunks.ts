/** W17: buffers received bytes in about as much memory as their length, however the caller has split them. */

/** A shorter chunk is joined with the next one, because each chunk costs over 100 bytes. */
const CHUNK_BYTES_MIN = 1_024;

/** Appends a copy, because a view keeps its whole read buffer alive. So would a part of Node's buffer pool. */
export function appendChunk(chunks: Buffer[], chunk: Buffer): void {
  const isLastShort = (chunks.at(-1)?.length ?? Infinity) < CHUNK_BYTES_MIN;
  const start = isLastShort ? (chunks.pop() as Buffer) : [];
  const joined = Buffer.alloc(start.length + chunk.length);
  joined.set(start);
  joined.set(chunk, start.length);
  chunks.push(joined);
}
