/** K4: tests a node whose log begins above its state, so that it installs a snapshot. */
import { expect, test, vi } from 'vitest';
import type { RecoveredState } from '../../../src/consensus/model/record.ts';
import { EpochHistory } from '../../../src/crypto/epochs.ts';
import { keyValueMachine } from '../../../src/key-value/machine.ts';
import type { LoadedLog } from '../../../src/replica/ports.ts';
import type { DownloadedSnapshot } from '../../../src/replica/snapshots/ports.ts';
import { NodeCatchUp, type NodeCatchUpDeps } from '../../../src/server/catch-up/catch-up.ts';
import { makeTestCluster } from '../../../scripts/lib/fixtures/crypto.ts';
import { immediateEpochProof, nextConfiguration, signedChange } from '../../support/changes.ts';

const cluster = makeTestCluster(1);
const INDEX = 9;

/** A snapshot that a quorum has signed. */
function snapshot(name: string, index = INDEX): DownloadedSnapshot {
  const checkpoints = [{ statement: { index, hash: name, snapshot: name } }];
  return { manifest: { header: { index } }, checkpoints } as unknown as DownloadedSnapshot;
}

/** The states that are written if `other` arrives while the first one is being written. */
async function writtenWith(known: DownloadedSnapshot, other: DownloadedSnapshot) {
  const machine = { applied: { index: 0 } };
  const written: DownloadedSnapshot[] = [];
  const write = (state: DownloadedSnapshot): Promise<boolean> => {
    if (written.push(state) === 1) catchUp.take(other);
    machine.applied.index = state.manifest.header.index;
    return Promise.resolve(true);
  };
  const resume = vi.fn<(state: DownloadedSnapshot) => void>();
  const base = { header: { index: INDEX }, checkpoints: known.checkpoints };
  const committed = {
    committed: { index: INDEX },
    recent: [],
    tail: [],
  } as unknown as RecoveredState;
  const kept = { newestStored: () => Promise.resolve(known), restore: write, install: write };
  const recover = vi.fn<LoadedLog['recover']>(() => Promise.resolve(committed));
  const deps = {
    data: { damage: { log: null }, forgetDamage: () => Promise.resolve() },
    loaded: { store: { base }, epochs: {}, recover },
    machine,
    program: keyValueMachine(),
    knownEpochs: new EpochHistory(cluster.genesis),
    clock: { every: () => () => undefined },
    log: () => undefined,
    entries: null,
    onInstalled: () => undefined,
    states: { kept, snapshots: { resume } },
  };
  const catchUp = new NodeCatchUp(deps as unknown as NodeCatchUpDeps);
  await catchUp.run();
  return { catchUp, written, resume, recover, knownEpochs: deps.knownEpochs };
}

test('K4: the state is written once, even if peers name the same snapshot meanwhile', async () => {
  const known = snapshot('known');
  const { written, resume } = await writtenWith(known, snapshot('known'));
  expect(written).toEqual([known]);
  // Its download is complete, and another one may begin.
  expect(resume).toHaveBeenCalledWith(known);
});

test('K6: a snapshot that arrives while the log is read is installed by the next run', async () => {
  const { catchUp, written } = await writtenWith(snapshot('known'), snapshot('known'));
  const late = snapshot('late', INDEX + 2);
  const running = catchUp.run();
  await Promise.resolve();
  catchUp.take(late);
  await running;
  expect(catchUp.hasArrived).toBe(true);
  await catchUp.run();
  expect([catchUp.hasArrived, written.at(-1)]).toEqual([false, late]);
});

test('K6: a newer snapshot that arrives meanwhile is installed afterwards', async () => {
  const [known, newer] = [snapshot('known'), snapshot('newer', INDEX + 1)];
  const { written } = await writtenWith(known, newer);
  expect(written).toEqual([known, newer]);
});

test('D6: a node checks its whole log after it has installed a state from below that log', async () => {
  const { recover } = await writtenWith(snapshot('known'), snapshot('older', INDEX - 1));
  expect(recover.mock.calls[0]?.[1]).toBeNull();
  expect(recover.mock.calls[1]?.[1]).toContain(`state is at entry ${INDEX - 1}`);
});

test('A11: a node installs no snapshot, which it would sign, once it lacks the version in force', async () => {
  const known = snapshot('known');
  const { catchUp, written, knownEpochs } = await writtenWith(known, snapshot('known'));
  const next = nextConfiguration(cluster, { machineVersion: 2 });
  knownEpochs.add(immediateEpochProof(cluster, signedChange(cluster, next)));
  catchUp.take(snapshot('later', INDEX + 2));
  await expect(catchUp.run()).rejects.toThrow('needs version 2');
  expect(written).toEqual([known]);
});
