/** L2: tests the memory that the proofs of a handshake take while the other end does not read. */
import { expect, test, vi } from 'vitest';
import { epochsAfter } from '../../scripts/lib/fixtures/handshakes.ts';
import type { Epoch } from '../../src/consensus/model/ids.ts';
import { toEpochProofFrames } from '../../src/crypto/handshake.ts';
import { Connection } from '../../src/network/connection.ts';
import { sendHandshakeFrames } from '../../src/network/handshakes.ts';
import { encodeHandshake } from '../../src/wire/handshake.ts';
import { openWebSocketPair } from './socket-pair.ts';

const proofs = epochsAfter({}, {}).proofsAfter(0 as Epoch);
const ignore = (): number => 0;

async function connect() {
  const { ws, accepted, dialed } = await openWebSocketPair(true);
  dialed.pause();
  await expect.poll(() => accepted.writableLength).toBe(0);
  const handlers = { frame: ignore, malformed: ignore, read: ignore, closed: ignore };
  const connection = new Connection(ws, accepted, handlers, () => 0);
  return { connection, accepted, sent: vi.spyOn(connection, 'send').mock.calls };
}

test('L2: connections share the frame of each proof', async () => {
  const ends = [await connect(), await connect()];
  for (const { connection } of ends) sendHandshakeFrames(connection, toEpochProofFrames(proofs));
  const frames = ends.flatMap(({ sent }) => sent.map(([frame]) => frame));
  expect(frames).toEqual(toEpochProofFrames([...proofs, ...proofs]).map(encodeHandshake));
  expect(new Set(frames.map(({ buffer }) => buffer)).size).toBe(proofs.length);
});

test('L2: TLS copies only a portion of the queued proofs at once', async () => {
  const { connection, accepted } = await connect();
  const many = Array.from({ length: 1_000 }, () => proofs).flat();
  sendHandshakeFrames(connection, toEpochProofFrames(many));
  accepted.uncork();
  const { _handle: tls } = accepted as unknown as { _handle: { bytesWritten: number } };
  expect(connection.queuedBytes).toBeGreaterThan(1_000_000);
  expect(tls.bytesWritten).toBeGreaterThan(200_000);
  expect(tls.bytesWritten).toBeLessThan(300_000);
});
