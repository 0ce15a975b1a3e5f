import { expect, test } from 'vitest';
import { RatePacer } from '../../../scripts/adversary/pace.ts';

function sum(pace: RatePacer, times: readonly number[]): number {
  return times.reduce((total, nowMs) => total + pace.due(nowMs), 0);
}

function every(stepMs: number, untilMs: number): readonly number[] {
  return Array.from({ length: Math.floor(untilMs / stepMs) + 1 }, (_, at) => at * stepMs);
}

test('a pacer allows the same number of actions per second, however often it is polled', () => {
  for (const stepMs of [1, 25, 40, 250])
    expect(sum(new RatePacer(50), every(stepMs, 2_000)), `every ${stepMs} ms`).toBe(101);
  expect(sum(new RatePacer(2), every(25, 2_000))).toBe(5);
});

test('the first action is due at once, at any time', () => {
  expect(new RatePacer(1).due(123_456)).toBe(1);
});

test('a pacer does not make up for a long pause', () => {
  const pace = new RatePacer(10);
  expect(pace.due(0)).toBe(1);
  expect(pace.due(60_000)).toBe(11);
  expect(pace.due(60_000)).toBe(0);
});
