import { expect, test } from 'vitest';
import { RoundTripTimer } from '../../src/network/connection.ts';

test('S5: only the echo of the ping ends its round trip, and the age of an unanswered ping counts meanwhile', () => {
  const timer = new RoundTripTimer();
  const first = timer.ping(0)!;
  timer.pong(first, 5);
  const second = timer.ping(100)!;
  expect(timer.roundTripMs(101)).toBe(5);
  timer.pong(first, 102);
  expect(timer.ping(300)).toBeNull();
  expect(timer.roundTripMs(300)).toBe(200);
  timer.pong(second, 350);
  expect(timer.roundTripMs(900)).toBe(250);
});

test('S5: after a lost pong, the next ping measures again', () => {
  const timer = new RoundTripTimer();
  timer.ping(0);
  const next = timer.ping(1_000)!;
  expect(timer.roundTripMs(1_001)).toBe(1_000);
  timer.pong(next, 1_003);
  expect(timer.roundTripMs(1_003)).toBe(3);
});
