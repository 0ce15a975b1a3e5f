import { expect, test } from 'vitest';
import { maxOf, minOf, pushAll } from '../../src/base/collections.ts';

test('the functions take more items than a call can have arguments', () => {
  const many = Array.from({ length: 1_000_000 }, (_, at) => at - 5);
  const list = [7];
  pushAll(list, many);
  expect([minOf(many), maxOf(many), list.length, list[1]]).toEqual([-5, 999_994, 1_000_001, -5]);
});

test('the floor counts as a value, and empty collections give what Math gives', () => {
  expect([maxOf([-1], 0), maxOf([], 3), maxOf([]), minOf([])]).toEqual([0, 3, -Infinity, Infinity]);
});
