/** Tests that the checker of the log's timestamps can fail. */
import { expect, test } from 'vitest';
import type { RecoveredState } from '../../../src/consensus/model/record.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import { TimestampChecker } from '../../../scripts/sim/simulator/checkers/timestamps.ts';
import { idOf } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from '../../consensus/tangaroa/scripted-peers.ts';

test('no entry may be committed ahead of the clocks of all nodes', () => {
  const honest = idOf(1);
  const [first] = new ScriptedPeers(2).chain(1, 1) as [Entry];
  const clocks = new TimestampChecker({ clockDriftMs: 100 });
  const { timestamp } = first.header;
  clocks.stepped(honest, { monotonicMs: 0, wallMs: timestamp - 100 });
  clocks.committed(honest, [first]);
  const slow = new TimestampChecker({ clockDriftMs: 99 });
  slow.stepped(honest, { monotonicMs: 0, wallMs: timestamp - 100 });
  expect(() => slow.committed(honest, [first])).toThrow('clocks: n1 commits entry 2');
  // A timestamp that equals that of a known entry, here the genesis, passes although it is ahead of all clocks.
  slow.started(honest, { genesis: first } as RecoveredState);
  slow.committed(honest, [first]);
});
