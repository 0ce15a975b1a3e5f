import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { stopOf, Violation } from '../../../src/simulator/checkers/checker.ts';

test('a violation that stops a machine is reported, also if the disk has failed', () => {
  const violation = new Violation('etcd watches', 'an event is missing');
  const later = new Error('the machine failed before', { cause: violation });
  expect(stopOf('n1' as NodeId, new Error('stopped', { cause: later }), true)).toBe(violation);
});
