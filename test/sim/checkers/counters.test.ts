/** Tests that the checker notices stale reads, and increments that were executed twice. */
import { expect, test } from 'vitest';
import { CounterLinearizabilityChecker } from '../../../scripts/sim/simulator/checkers/counters.ts';

test('a read shows everything that was known when it began, and nothing that no client requested', () => {
  const counters = new CounterLinearizabilityChecker();
  const early = counters.reads('k');
  counters.increments('k')(1n);
  const late = counters.reads('k');
  expect(() => early(0n)).not.toThrow();
  expect(() => late(0n)).toThrow('k is 0, but must be between 1 and 1');
  expect(() => late(1n)).not.toThrow();
  expect(() => counters.increments('k')(3n)).toThrow(/must be between \d+ and 2\b/u);
});

test('of two concurrent increments, none is lost', () => {
  const counters = new CounterLinearizabilityChecker();
  const [first, second] = [counters.increments('k'), counters.increments('k')];
  first(1n);
  expect(() => second(1n)).toThrow('two increments of k return 1');
  expect(() => second(2n)).not.toThrow();
});
