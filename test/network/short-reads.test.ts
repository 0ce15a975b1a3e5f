/** L2: a link counts the input that waits in it, and survives the ways in which honest senders and networks split it. */
import { randomBytes } from 'node:crypto';
import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Connection } from '../../src/network/connection.ts';
import { FaultyProxy } from '../faulty-network/proxy.ts';
import { until } from '../support/wait.ts';
import { times } from './http-ports/requests.ts';
import { frameOf, openWebSocketPair } from './socket-pair.ts';

async function openLink(...args: Parameters<typeof openWebSocketPair>) {
  const { ws, dialed, accepted } = await openWebSocketPair(...args);
  const frames: Uint8Array[] = [];
  const ignore = (): number => 0;
  const frame = (bytes: Uint8Array): void => void frames.push(bytes);
  const handlers = { frame, malformed: ignore, read: ignore, closed: ignore };
  const connection = new Connection(ws, accepted, handlers, ignore);
  /** Each part is one segment, and one TLS record. */
  const send = async (payloads: readonly Buffer[], ...sizes: readonly number[]): Promise<void> => {
    let rest = Buffer.concat(payloads.map((payload) => frameOf(payload)));
    for (let at = 0; rest.length > 0; at++) {
      const size = sizes[at % sizes.length];
      await new Promise((sent) => dialed.write(rest.subarray(0, size), sent));
      rest = rest.subarray(size);
      await turn();
    }
  };
  const expectFrames = async (payloads: readonly Buffer[]): Promise<void> => {
    await until(() => frames.length === payloads.length);
    expect(Buffer.concat(frames).equals(Buffer.concat(payloads))).toBe(true);
  };
  return { connection, dialed, accepted, frames, send, expectFrames };
}

async function slowProxy(port: number): Promise<number> {
  const proxy = await FaultyProxy.open(port);
  onTestFinished(() => proxy[Symbol.asyncDispose]());
  proxy.bytesPerSecond = 16_000;
  return proxy.port;
}

describe.each([false, true])('with TLS: %s', (isSecure) => {
  test('L2: a paused link counts its reads, and ends if they are too many', async () => {
    const { connection, accepted, send } = await openLink(isSecure);
    connection.suspend();
    await send([randomBytes(500)], 1);
    expect(connection.inputBytes).toBeGreaterThan(100_000);
    expect(accepted.destroyed).toBe(false);
    await send([randomBytes(1_000)], 1);
    expect(accepted.destroyed).toBe(true);
  });

  test('L2: a link that is read may deliver a frame byte by byte', async () => {
    const { send, expectFrames } = await openLink(isSecure);
    const payloads = [randomBytes(1_500)];
    await send(payloads, 1);
    await expectFrames(payloads);
  });

  test('L2: a paused link may fill its socket with requests of 16 bytes', async () => {
    const { connection, accepted, send, expectFrames } = await openLink(isSecure);
    const payloads = times(accepted.readableHighWaterMark / 16 + 100, () => randomBytes(8));
    connection.suspend();
    await send(payloads, 16);
    connection.resume();
    await expectFrames(payloads);
  });

  test('L2: input counts that arrived before the last frame was handled', async () => {
    const { connection, dialed, accepted, frames } = await openLink(isSecure);
    connection.suspend();
    const input = Buffer.concat([frameOf(randomBytes(92)), frameOf(randomBytes(9_992))]);
    for (const end of [5_050, 10_100]) {
      dialed.write(input.subarray(end - 5_050, end));
      await until(() => accepted.readableLength === end);
    }
    accepted.once('data', () => connection.suspend());
    connection.resume();
    await until(() => frames.length === 1);
    expect(connection.inputBytes).toBeGreaterThanOrEqual(10_000);
  });

  test.each([
    { name: 'small segments', count: 2, bytes: 30_000, sizes: [36] },
    { name: 'mixed segments', count: 100, bytes: 700, sizes: [1, 1_023, 7, 1_024, 300, 3_000] },
    { name: 'many small requests', count: 2_000, bytes: 30, sizes: [38] },
    { name: 'a slow proxy', count: 2, bytes: 1_500, sizes: [100], via: slowProxy },
  ])(
    'L2: a throttled link survives $name',
    { tags: 'long' },
    async ({ count, bytes, sizes, via }) => {
      const { connection, accepted, send, expectFrames } = await openLink(isSecure, via);
      connection.handlers = { ...connection.handlers, read: (read) => Math.sign(read) };
      const payloads = times(count, () => randomBytes(bytes));
      await send(payloads, ...sizes);
      await expectFrames(payloads);
      expect([accepted.destroyed, connection.inputBytes]).toEqual([false, 0]);
    },
  );
});
