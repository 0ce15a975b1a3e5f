import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import {
  classifyStopError,
  InvariantViolation,
} from '../../../scripts/sim/simulator/checkers/checker.ts';
import { CheckerSet } from '../../../scripts/sim/simulator/checkers/checkers.ts';

test('a violation that stops a machine is reported, also if the disk has failed', () => {
  const violation = new InvariantViolation('etcd watches', 'an event is missing');
  const later = new Error('the machine failed before', { cause: violation });
  expect(classifyStopError('n1' as NodeId, new Error('stopped', { cause: later }), true)).toBe(
    violation,
  );
});

test('a violation that its node catches is kept for the run to throw', () => {
  const violation = new InvariantViolation('etcd watches', 'an event is missing');
  const checkers = new CheckerSet([]);
  checkers.add({
    name: 'etcd watches',
    partsDeleted() {
      throw violation;
    },
  });
  expect(() => checkers.notify('partsDeleted', 'n1' as NodeId)).toThrow(violation);
  expect(() => checkers.throwFirstViolation()).toThrow(violation);
});
