/** Tests that the invariants of scenarios can fail. The checkers have their own tests. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { InvariantViolation } from '../../scripts/sim/simulator/checkers/checker.ts';
import { makeTestCluster } from '../../scripts/lib/fixtures/crypto.ts';
import { ScenarioInvariants } from '../../scripts/sim/scenario/invariants.ts';

test('a core that stops, or accuses an honest node as rogue, is a violation', () => {
  const n2 = 'n2' as NodeId;
  const invariants = new ScenarioInvariants(makeTestCluster(4), (id) => id !== 'n4');
  const rogue = (culprit: string) =>
    ({ type: 'report', level: 'error', code: 'rogue', text: '', detail: { culprit } }) as const;
  invariants.watch(n2, rogue('n4'));
  expect(() => invariants.watch(n2, rogue('n3'))).toThrow(InvariantViolation);
  const halt = { type: 'halt', code: 'forked', text: 'forked', proof: [] } as const;
  expect(() => invariants.watch(n2, halt)).toThrow('running: n2 stops: forked');
});
