/** A11: tests which versions a node needs for its log and state. */
import { expect, test } from 'vitest';
import { machineVersionField } from '../../../src/consensus/model/configuration.ts';
import type { Epoch, LogIndex } from '../../../src/consensus/model/ids.ts';
import { EpochHistory } from '../../../src/crypto/epochs.ts';
import { keyValueMachine } from '../../../src/key-value/machine.ts';
import {
  reportVersions,
  requireVersionInForce,
  whyNotReplayable,
  type NeededVersionsDeps,
} from '../../../src/server/machine/needed-versions.ts';
import { makeTestCluster } from '../../../scripts/lib/fixtures/crypto.ts';
import { immediateEpochProof } from '../../support/changes.ts';

const cluster = makeTestCluster(4);
const proof = immediateEpochProof(cluster);

/** Entry 10 switches to version 2, entry 20 is another change, and entry 30 switches to version 5. */
const knownEpochs = new EpochHistory(cluster.genesis);
for (const [at, version] of [2, 2, 5].entries()) {
  const index = (10 * (at + 1)) as LogIndex;
  const header = { ...proof.entry.header, index, epoch: at as Epoch };
  const next = { epoch: (at + 1) as Epoch, ...machineVersionField(version) };
  const content = { ...proof.entry.content, configuration: { ...cluster.configuration, ...next } };
  knownEpochs.add({ ...proof, entry: { ...proof.entry, header, content } });
}

/** A node whose log begins above `base`. */
function nodeWith(versions: readonly number[], base = 0): NeededVersionsDeps {
  const machine = keyValueMachine();
  const program = { ...machine, versions: new Map(versions.map((each) => [each, machine])) };
  const store = { base: base === 0 ? null : { header: { index: base } } };
  return { program, knownEpochs, loaded: { store } } as NeededVersionsDeps;
}

test('A11: a node needs the version of the newest epoch', () => {
  expect(() => requireVersionInForce(nodeWith([1, 2, 6]).program, knownEpochs)).toThrow(
    /needs version 5 .* only versions 1, 2 and 6 .* delete nothing/u,
  );
  expect(() => requireVersionInForce(nodeWith([5]).program, knownEpochs)).not.toThrow();
});

test('A11: it refuses to start without a version whose applied entries are in its log', () => {
  expect(() => whyNotReplayable(35, nodeWith([2, 5], 9))).toThrow(/needs version 1 .* its log/u);
  expect(whyNotReplayable(35, nodeWith([2, 5], 10))).toBeNull();
  expect(() => whyNotReplayable(35, nodeWith([5], 29))).toThrow('needs version 2');
  expect(whyNotReplayable(35, nodeWith([5], 30))).toBeNull();
});

test('A11: it waits for a snapshot if it has yet to apply such entries', () => {
  expect(whyNotReplayable(9, nodeWith([2, 5]))).toMatch(/lacks version 1 .* snapshot/u);
  expect(whyNotReplayable(0, nodeWith([1, 5]))).toContain('lacks version 2');
});

test('A11: it reports its versions, and that of its oldest entry', () => {
  const oldest = [0, 9, 10, 29, 30].map(
    (base) => reportVersions(nodeWith([1, 2, 5], base)).oldestMachineVersion,
  );
  expect(oldest).toEqual([1, 1, 2, 2, 5]);
  expect(reportVersions(nodeWith([1, 2, 5])).machineVersions).toEqual([1, 2, 5]);
  expect(reportVersions({ ...nodeWith([]), program: keyValueMachine() })).toEqual({});
});
