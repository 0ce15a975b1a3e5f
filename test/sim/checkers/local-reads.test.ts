/** Tests that the checker notices a node whose answers go back, or do not match its state. */
import { expect, test } from 'vitest';
import type { SimQueryResult } from '../../../scripts/lib/protocol/queries.ts';
import { idOf } from '../../../scripts/lib/cores/cluster.ts';
import { LocalReadChecker } from '../../../scripts/sim/simulator/checkers/local-reads.ts';

const node = idOf(1);
const empty: SimQueryResult = { type: 'get', found: null };
const writtenAt = (index: number): SimQueryResult => ({
  type: 'get',
  found: { value: 1n, revision: { index, order: 0 } },
});

test('an index may not go back while a process runs', () => {
  const checker = new LocalReadChecker();
  const early = checker.asked(node);
  checker.answered(checker.asked(node), 7, empty);
  // The client asked before the other answer came, so this one may be older.
  checker.answered(early, 5, empty);
  expect(() => checker.answered(checker.asked(node), 6, empty)).toThrow(/n1 had applied index 7/);
  expect(() => checker.answered(checker.asked(idOf(2)), 6, empty)).not.toThrow();
});

test('an index may go back after a crash', () => {
  const checker = new LocalReadChecker();
  checker.answered(checker.asked(node), 7, empty);
  const before = checker.asked(node);
  checker.ended(node);
  checker.answered(checker.asked(node), 4, empty);
  // An answer of the former process says nothing about this one.
  checker.answered(before, 9, empty);
  expect(() => checker.answered(checker.asked(node), 5, empty)).not.toThrow();
});

test('an item may not be newer than the state that it was read from', () => {
  const checker = new LocalReadChecker();
  expect(() => checker.answered(checker.asked(node), 3, writtenAt(3))).not.toThrow();
  expect(() => checker.answered(checker.asked(node), 3, writtenAt(4))).toThrow(
    /written after its applied index 3/,
  );
});

test('a node may not report a state that never existed', () => {
  const checker = new LocalReadChecker();
  checker.applied(node, { index: 3, hash: 'h3', stateDigest: 'd3' });
  const says = (applied: number, digest: string) => (): void =>
    checker.answered(checker.asked(node), applied, { type: 'state', index: 3, hash: 'h3', digest });
  expect(says(3, 'd3')).not.toThrow();
  expect(says(3, 'd2')).toThrow(/index 3, hash h3 and digest d2; expected hash h3 and digest d3/);
  expect(says(4, 'd3')).toThrow(/n1 at applied index 4 reports index 3/);
});
