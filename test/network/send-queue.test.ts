/** L2, C4: tests how answers reach the socket of a client. */
import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { FRAGMENT_BYTES, SendQueue } from '../../src/network/send-queue.ts';
import { CLIENT } from '../../scripts/lib/fixtures/handshakes.ts';
import { until } from '../support/wait.ts';
import { useNetworkFixture, type NetworkFixture } from './harness.ts';

const LARGE = new Uint8Array(2 * FRAGMENT_BYTES + 1);

/** A queue whose socket takes as many fragments as `take` allows. */
function open() {
  const [written, pings]: [string[], Uint8Array[]] = [[], []];
  let capacity = 0;
  const queue = new SendQueue(
    {
      isFull: () => written.length >= capacity,
      write: ({ length }, isLast) => written.push(`${length}${isLast ? '.' : ''}`),
      ping: (payload) => pings.push(payload),
    },
    () => 0,
  );
  const take = (fragments: number): void => {
    capacity = written.length + fragments;
    queue.flush();
  };
  return { queue, written, pings, take };
}

describe('a send queue', () => {
  it('L2: writes frames in order, and only as many fragments as the socket takes', () => {
    const { queue, written, take } = open();
    let emptied = 0;
    for (const frame of [LARGE, Uint8Array.of(1)]) queue.push(frame);
    queue.whenEmpty(() => emptied++);
    take(2);
    expect([written, emptied]).toEqual([['65536', '65536'], 0]);
    take(9);
    take(9);
    expect([written.slice(2), emptied, queue.bytes]).toEqual([['1.', '1.'], 1, 0]);
  });

  it('C4: counts a large answer as in transit until the pong that follows it', () => {
    const { queue, pings, take } = open();
    for (const id of ['a', 'b']) queue.push(LARGE, id);
    queue.push(Uint8Array.of(1), 'small');
    const inTransit = () => ['a', 'b', 'small'].filter((id) => queue.isInTransit(id));
    expect(inTransit()).toEqual(['a', 'b']);
    take(7);
    queue.onPong(new Uint8Array());
    expect(inTransit()).toEqual(['a', 'b']);
    queue.onPong(pings[0]!);
    expect(inTransit()).toEqual(['b']);
  });

  it('C4: pings again when the client repeats its query, so a lost pong suppresses no answer permanently', () => {
    const { queue, pings, take } = open();
    take(9);
    queue.push(LARGE, 'a');
    pings.length = 0;
    expect(queue.isInTransit('a')).toBe(true);
    queue.onPong(pings[0]!);
    expect(queue.isInTransit('a')).toBe(false);
  });

  it('C4: forgets answers that it drops, and the oldest of a client that sends no pongs', () => {
    const { queue, take } = open();
    for (const id of ['begun', 'waiting']) queue.push(LARGE, id);
    queue.dropWaiting();
    expect(['begun', 'waiting'].filter((id) => queue.isInTransit(id))).toEqual(['begun']);
    take(Infinity);
    for (let id = 0; id < limits.readsPerClientMax; id++) queue.push(LARGE, `${id}`);
    expect(queue.isInTransit('begun')).toBe(false);
  });
});

describe("a client's link", () => {
  let stage: NetworkFixture;
  useNetworkFixture((fresh) => (stage = fresh));

  it('C4: carries a large answer once while it is on its way, and again after it has arrived', async () => {
    const { node, end } = await stage.client();
    const answer = new Uint8Array(randomBytes(200_000));
    const send = (): number => node.links.sendToClient(CLIENT, answer, undefined, 'id');
    expect([send(), send()]).toEqual([1, 0]);
    expect(Buffer.compare((await end.next())!, answer)).toBe(0);
    await until(() => send() === 1);
  });

  it('L2: sends its queued answers before it closes', async () => {
    const { node, end } = await stage.client();
    for (const frame of [LARGE, Uint8Array.of(7)]) node.links.sendToClient(CLIENT, frame);
    node.links.closeClient(CLIENT, 'enough');
    expect([(await end.next())?.length, await end.next()]).toEqual([
      LARGE.length,
      Uint8Array.of(7),
    ]);
    expect((await end.closed).reason).toBe('enough');
  });

  it('L2: closes although the client does not read', async () => {
    const { node, end } = await stage.client();
    end.ws.pause();
    await until(() => node.links.sendToClient(CLIENT, LARGE) === 0);
    node.links.closeClient(CLIENT, 'enough');
    await until(() => node.disconnectedClients === 1);
  });

  it('L2: passes on a small frame without the large buffer in which it arrived', async () => {
    const { node, end } = await stage.client();
    for (const length of [10, 30_000]) end.send(new Uint8Array(length));
    await until(() => node.clientFrames.length === 2);
    expect(node.clientFrames[0]!.buffer.byteLength).toBe(10);
  });
});
