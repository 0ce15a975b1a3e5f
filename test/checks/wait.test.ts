import { EventEmitter } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { cancelDeadlines, once, until, within } from '../support/wait.ts';

const NEVER = new Promise<boolean>(() => undefined);

test('a wait that ends in time has the result or the error of its promise', async () => {
  expect(await within(Promise.resolve(7), 'seven')).toBe(7);
  await expect(within(Promise.reject(new Error('mine')), 'seven')).rejects.toThrow('mine');
  await expect(until(() => Promise.reject(new Error('mine')))).rejects.toThrow('mine');
  let polls = 0;
  await until(() => ++polls === 3);
  expect(polls).toBe(3);
});

test('a late wait names what it waited for, and stops polling', async () => {
  let polls = 0;
  await expect(until(() => ++polls < 0, { timeoutMs: 10 })).rejects.toThrow(
    'waited 10 ms for () => ++polls < 0',
  );
  const before = polls;
  await expect(until(() => NEVER, { what: 'a leader', timeoutMs: 10 })).rejects.toThrow('a leader');
  await expect(once(new EventEmitter(), 'exit', 10)).rejects.toThrow("'exit' of EventEmitter");
  expect(polls).toBe(before);
});

test('the deadline of an abandoned wait can be cancelled', async () => {
  const abandoned = within(NEVER, 'nothing', 5);
  cancelDeadlines();
  expect(await Promise.race([abandoned, sleep(20, 'still waits')])).toBe('still waits');
});
