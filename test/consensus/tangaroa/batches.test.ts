/** N1: when a leader makes its next entry. */
import { expect, test } from 'vitest';
import { DEFAULT_PARAMETERS } from '../../../src/consensus/model/configuration.ts';
import { BatchScheduler } from '../../../src/consensus/pool/batches.ts';
import { makeRequest } from '../../../scripts/lib/cores/cluster.ts';

const QUARTER_MS = DEFAULT_PARAMETERS.heartbeatIntervalMs / 4;

/** The requests of clients with these numbers. */
const requestsOf = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, i) =>
    makeRequest((from + i).toString(16).padStart(2, '0')),
  );

/** A leader that has made two entries with the requests of this many clients, at 0 ms. */
function after(clients: number, tookMs: number) {
  const batches = new BatchScheduler();
  const entries = [requestsOf(0, clients / 2), requestsOf(clients / 2, clients)];
  for (const entry of entries) batches.made(entry, 0);
  for (const [first] of entries) batches.executed(first!.digest, tookMs);
  return (waiting: number, atMs: number, isEager = true) =>
    batches.isDue(waiting, isEager, atMs, DEFAULT_PARAMETERS);
}

test('N1: a few clients do not wait for each other', () => {
  const isDue = after(6, 1);
  expect(isDue(1, 5)).toBe(true);
  expect(isDue(1, 5, false)).toBe(false);
  expect(isDue(1, QUARTER_MS, false)).toBe(true);
});

test('N1: among many clients, the next entry waits for half of them', () => {
  const isDue = after(64, 1);
  expect(isDue(31, 100)).toBe(false);
  expect(isDue(32, 100, false)).toBe(false);
  expect(isDue(32, 100)).toBe(true);
});

test('N1: a client that writes after the others have stopped does not wait for them', () => {
  const isDue = after(64, 5_000);
  const { requestTimeoutMs } = DEFAULT_PARAMETERS;
  expect(isDue(1, requestTimeoutMs - 1)).toBe(false);
  expect(isDue(1, requestTimeoutMs)).toBe(true);
});

test.each([
  // Otherwise clients that write only occasionally would wait, too, although entries commit quickly.
  ['as long as the last entry took, if that is little', 5, 5],
  ['as long as the last entry took, if that is much', 80, 80],
  ['a quarter of the request timeout', 5_000, DEFAULT_PARAMETERS.requestTimeoutMs / 4],
])('N1: it waits at most %s', (_, tookMs, longestMs) => {
  const isDue = after(64, tookMs);
  expect(isDue(1, 100)).toBe(false);
  expect(isDue(1, 100 + longestMs - 1)).toBe(false);
  expect(isDue(1, 100 + longestMs)).toBe(true);
});
