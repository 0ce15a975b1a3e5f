/** L2: each read is either answered or refused, also when the queues of all clients are full. */
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import type { ClientId } from '../../../src/consensus/model/ids.ts';
import { ReadQueue } from '../../../src/replica/clients/read-queue.ts';

test('L2: a read that is evicted for that of another client is refused, and the other one is answered', async () => {
  const scheduler = { isTurnOver: true };
  const wake = (): void => undefined;
  const queue = new ReadQueue({
    scheduler,
    connectionsOf: () => 1,
    mayServe: () => true,
    wake,
    onFailure: wake,
  });
  const [answered, refused]: [string[], string[]] = [[], []];
  const add = (client: string): void =>
    queue.add(client as ClientId, limits.clientQueueBytesMax / 8, {
      run: () => Promise.resolve(void answered.push(client)),
      refuse: () => refused.push(client),
    });
  let added = 0;
  while (refused.length === 0) add(`flood${Math.floor(added++ / 7)}`);
  add('modest');
  expect(refused).not.toContain('modest');
  scheduler.isTurnOver = false;
  queue.begin();
  await expect.poll(() => queue.length).toBe(0);
  expect(answered).toContain('modest');
  expect(answered.length + refused.length).toBe(added + 1);
});

test('L2: each connection of a client may have as many waiting reads as a client with one', () => {
  const scheduler = { isTurnOver: true };
  const wake = (): void => undefined;
  const queue = new ReadQueue({
    scheduler,
    connectionsOf: () => 3,
    mayServe: () => true,
    wake,
    onFailure: wake,
  });
  for (let i = 0; i < 4 * limits.readsPerClientMax; i++)
    queue.add('page' as ClientId, 0, { run: () => Promise.resolve(), refuse: wake });
  expect(queue.length).toBe(3 * limits.readsPerClientMax);
});
