/** Nodes that answer, but cannot help a quorum. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { nodeHealth, remainingFaultTolerance } from '../../src/health/cluster-view.ts';
import { diagnoseStall } from '../../src/health/stalled.ts';
import { viewOf } from './reports.ts';

const HANGS = { rest: { diskStall: { database: 'log', forMs: 12_000 } } };
const accuses = (forMs: number) => ({ rest: { stuckVoters: [{ node: 'node4', forMs }] } });
const LOST = { missing: { node4: { forMs: 30_000 } } };

test.each([
  [{ node4: HANGS }, 'has waited 12 s for its disk to finish a write to the log'],
  [
    { node1: accuses(20_000), node2: accuses(9e9) },
    'has accepted no entry for 20 s, although others commit',
  ],
  [{ node1: LOST, node2: LOST, node3: LOST }, 'is cut off from the other nodes'],
  [{ node1: accuses(20_000) }, null],
  [{ node1: LOST }, null],
])('with the reports %j, node4 %s', (reports, fault) => {
  const view = viewOf({ node1: {}, node2: {}, node3: {}, node4: {}, ...reports });
  expect(nodeHealth(view, 'node4' as NodeId)).toEqual({
    state: fault === null ? 'up' : 'stuck',
    fault,
  });
  expect(remainingFaultTolerance(view).mayStop).toBe(fault === null ? 1 : 0);
  expect(diagnoseStall(view, view)).toBeNull();
});

test('if all disks hang, the diagnosis names each', () => {
  const view = viewOf({ node1: HANGS, node2: HANGS, node3: HANGS, node4: HANGS });
  const { code, text = '' } = diagnoseStall(view, view) ?? {};
  expect(code).toBe('no-quorum');
  expect(text.match(/for its disk/gu)).toHaveLength(4);
});
