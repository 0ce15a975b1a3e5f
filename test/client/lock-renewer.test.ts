/** C15: when a holder renews its lock. */
import { expect, test, vi } from 'vitest';
import type { ReadableTransaction } from '../../src/client/api.ts';
import { clientError } from '../../src/client/error-messages.ts';
import { LockRenewer } from '../../src/client/locks/renewer.ts';
import { LockTransactions } from '../../src/client/locks/transactions.ts';
import type { ClientClock } from '../../src/client/ports.ts';

/** A holder of a lock with a TTL of a minute. */
function holder(answer: () => Promise<Pick<ReadableTransaction, 'succeeded'>>) {
  const time = { monotonicMs: 0, wallMs: 0 };
  const clock = { monotonicMs: () => time.monotonicMs, wallMs: () => time.wallMs } as ClientClock;
  const transaction = vi.fn<() => Promise<ReadableTransaction>>(answer as never);
  const acquired = { token: 1n, sentMs: 0, sentWallMs: 0 };
  const deps = { client: { transaction }, clock };
  const renewer = new LockRenewer(new LockTransactions('key', {}), acquired, deps);
  const run = async (ms: number): Promise<void> => {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      time.monotonicMs += 100;
      time.wallMs += 100;
      renewer.tick();
      await Promise.resolve();
    }
  };
  return { time, renewer, transaction, run };
}

test('C15: after a suspend, the first answer ends an expired lock', async () => {
  const { time, renewer, run } = holder(() => Promise.resolve({ succeeded: false }));
  time.wallMs += 120_000;
  await run(200);
  expect(renewer.signal.reason).toMatchObject({ code: 'lock-lost' });
});

test.each([120_000, -120_000])(
  'C15: a step of %i ms of the wall clock ends no lock',
  async (ms) => {
    const { time, renewer, transaction, run } = holder(() => Promise.resolve({ succeeded: true }));
    time.wallMs += ms;
    await run(60_000);
    expect(renewer.signal.aborted).toBe(false);
    expect(transaction).toHaveBeenCalledTimes(6);
  },
);

test('C15: without an answer, only the monotonic clock ends the lock', async () => {
  const { time, renewer, run } = holder(() => new Promise(() => undefined));
  time.wallMs += 120_000;
  await run(29_900);
  expect(renewer.signal.aborted).toBe(false);
  await run(100);
  expect(renewer.signal.aborted).toBe(true);
});

test.each([
  ['forbidden', false, 10],
  ['no-quorum', true, 200],
] as const)('C15: a renewal that fails with %s is repeated', async (code, retryable, count) => {
  const { transaction, run } = holder(() => Promise.reject(clientError(code, '', { retryable })));
  await run(30_000);
  expect(transaction).toHaveBeenCalledTimes(count);
});

test('C15: the time until the loss counts from the last renewal', async () => {
  const { renewer, run } = holder(() => Promise.resolve({ succeeded: true }));
  await run(14_000);
  expect(renewer.lostInMs).toBe(26_000);
  renewer.end('aborted', 'was released');
  expect(renewer.lostInMs).toBe(0);
});
