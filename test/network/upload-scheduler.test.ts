/** L2: when a node reads the large frames of clients. */
import { expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import type { ClientId } from '../../src/consensus/model/ids.ts';
import {
  OLDEST_EVERY,
  OVERLOAD_CHECKS,
  UploadScheduler,
} from '../../src/network/upload-scheduler.ts';

const CHUNK_BYTES = 65_536;
const FRAME_BYTES = 16 * CHUNK_BYTES;

class Sender {
  partialBytes = 0;
  /** How much of the frame has reached the socket. */
  sentBytes = FRAME_BYTES;
  isSuspended = false;
  suspend = (): void => void (this.isSuspended = true);
  resume = (): void => void (this.isSuspended = false);
}

/** An event loop that, like Node's, empties every socket in each turn. */
class Loop {
  readonly completed: string[] = [];
  /** The replica accepts this many frames in all. */
  space = Infinity;
  readonly #senders = new Map<Sender, ClientId>();
  readonly #callbacks: (() => void)[] = [];
  readonly #uploads = new UploadScheduler({
    acceptsUpload: () => this.completed.length < this.space,
    schedule: (callback) => this.#callbacks.push(callback),
  });

  send(client: string, count = 1, fields: Partial<Sender> = {}): void {
    for (let i = 0; i < count; i++)
      this.#senders.set(Object.assign(new Sender(), fields), client as ClientId);
  }

  /** Returns the most bytes that one turn has read. */
  run(turns = 500): number {
    let most = 0;
    for (let turn = 0; turn < turns; turn++) {
      let bytes = 0;
      for (const [sender, client] of this.#senders) bytes += this.#read(sender, client);
      most = Math.max(most, bytes);
      for (const callback of this.#callbacks.splice(0)) callback();
    }
    return most;
  }

  #read(sender: Sender, client: ClientId): number {
    const before = sender.partialBytes;
    while (!sender.isSuspended && sender.partialBytes < sender.sentBytes) {
      sender.partialBytes += CHUNK_BYTES;
      if (sender.partialBytes < FRAME_BYTES) this.#uploads.onRead(client, sender, CHUNK_BYTES);
      else {
        this.#uploads.onEnd(client, sender);
        this.completed.push(client);
      }
    }
    return sender.partialBytes - before;
  }

  check(times: number): void {
    for (let i = 0; i < times; i++) this.#uploads.check();
  }
}

test('L2: a turn reads little, the replica gets no more than it accepts, and keys take turns', () => {
  const loop = new Loop();
  loop.space = 5;
  loop.send('many', 50);
  loop.send('one');
  expect(loop.run(1)).toBeLessThanOrEqual(limits.turnBytes + 51 * 2 * CHUNK_BYTES);
  expect(loop.run()).toBeLessThanOrEqual(limits.turnBytes);
  expect(loop.completed).toHaveLength(5);
  expect(loop.completed).toContain('one');
  loop.space = Infinity;
  loop.run();
  expect(loop.completed).toHaveLength(51);
});

test.for([1, 150])('L2: 150 slow uploads of %i keys delay no fast one', (keys) => {
  const loop = new Loop();
  for (let i = 0; i < 150; i++) loop.send(`app${i % keys}`, 1, { sentBytes: 3 * CHUNK_BYTES });
  loop.run();
  loop.send('app0');
  loop.send('other');
  loop.run(10);
  expect(loop.completed.toSorted()).toEqual(['app0', 'other']);
});

test.each([
  [OVERLOAD_CHECKS - 1, [0, 1, 2, 3, 4, 5, 6, 7, 8]],
  [OVERLOAD_CHECKS, [0, 19, 18, 17, 16, 15, 14, 13, 1]],
])('L2: after a wait of %i s, uploads go in the order %j', (checks, order) => {
  const loop = new Loop();
  loop.space = 0;
  for (let i = 0; i < 20; i++) loop.send(`${i}`);
  loop.run(1);
  loop.check(checks);
  loop.space = OLDEST_EVERY + 1;
  loop.run();
  expect(loop.completed.map(Number)).toEqual(order);
});
