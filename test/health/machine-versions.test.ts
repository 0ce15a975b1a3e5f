/** A11: tests the note of `status` about the versions of the state machine. */
import { expect, test } from 'vitest';
import { machineVersionField } from '../../src/consensus/model/configuration.ts';
import { describeMachineVersions } from '../../src/health/machine-versions.ts';
import { CONFIGURATION, NODES, viewOf, type ReportOverrides } from './reports.ts';

const has = (machineVersions: unknown, oldestMachineVersion = 1): ReportOverrides => ({
  rest: { machineVersions, oldestMachineVersion },
});

/** `reports` are those of node1 to node4. Null stands for a node that does not answer. */
function noteOf(inForce: number, ...reports: (ReportOverrides | null)[]): string | undefined {
  const view = viewOf(Object.fromEntries(NODES.map((id, at) => [id, reports[at] ?? null])));
  const configuration = { ...CONFIGURATION, ...machineVersionField(inForce) };
  return describeMachineVersions({ ...view, configuration })[0];
}

test('a cluster that does not use versions gets no note', () => {
  expect(noteOf(1, {}, {}, has([1]), null)).toBeUndefined();
});

test('it names the nodes that have a later version', () => {
  expect(noteOf(1, has([1, 2, 3]), has([1, 2]), has([1, 2]), has([1, 2]))).toBe(
    'version 1 of the state machine is in force; version 2 is deployed on all nodes; version 3 is deployed on node1',
  );
});

test('it names a node of an earlier release, which runs without the version in force', () => {
  const current = has([1, 2], 2);
  expect(noteOf(2, current, current, current, {})).toBe(
    'version 2 of the state machine is in force; deploy it on node4; keep version 1 in the program, for the logs of node4 (it is deployed on all nodes)',
  );
});

test('a former version may be deleted only once every node reports a log without it', () => {
  const [truncated, whole] = [has([1, 2], 2), has([1, 2], 1)];
  expect(noteOf(2, truncated, whole, truncated, null)).toContain(
    'keep version 1 in the program, for the logs of node2 and node4',
  );
  expect(noteOf(2, truncated, truncated, has([2], 2), has([2], 2))).toContain(
    'version 1 may be deleted from the program of node1 and node2',
  );
});

test('a liar neither hides the versions of the others, nor makes the note long', () => {
  const honest = has([1, 2]);
  const flood = Array.from({ length: 10_000 }, (_, at) => at + 3);
  for (const lie of [flood, [], [0, -1, 'x', null, 2 ** 60], 'all']) {
    const note = noteOf(1, honest, honest, honest, has(lie));
    expect(note).toContain('version 2 is deployed on node1, node2 and node3');
    expect(note?.length).toBeLessThan(500);
  }
});
