/**
 * Tests which snapshot a node has at its start and therefore signs for (K2), and what it knows of one that it installs
 * (K6).
 */
import { expect, test, vi } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import type { BaseRecord } from '../../src/consensus/model/record.ts';
import { portableDigest as digest } from '../../src/crypto/digest.ts';
import type { Executor } from '../../src/machine/executor.ts';
import { LastCut } from '../../src/replica/snapshots/last-cut.ts';
import type { Arrived } from '../../src/replica/snapshots/ports.ts';
import { atRestOf, NodeSnapshots } from '../../src/server/snapshots.ts';
import type { NodeSnapshotsDeps, SnapshotData } from '../../src/server/snapshots.ts';
import { encodeManifest } from '../../src/wire/snapshot.ts';
import { makeTestCluster } from '../fixtures-crypto.ts';
import { applyNext, memory, open } from '../machine/support.ts';
import { MemoryParts } from '../replica/snapshots/memory-parts.ts';

test('K2: a snapshot whose download was interrupted by a crash does not count', async () => {
  const { header } = makeTestCluster().genesis;
  const contents = [utf8('one'), utf8('two')];
  const manifest = { header, stateDigest: digest(utf8('')), bytes: 6, parts: contents.map(digest) };
  const list = encodeManifest(manifest);
  const checkpoints = [{ statement: { snapshot: digest(list) } }];
  const base = { header, checkpoints } as unknown as BaseRecord;
  const parts = new MemoryParts();
  const data = { openParts: () => Promise.resolve(parts) } as unknown as SnapshotData;
  const snapshots = await NodeSnapshots.open(data, {} as NodeSnapshotsDeps);
  for (const each of [list, ...contents]) {
    expect(await snapshots.known({ base })).toBeNull();
    await parts.write(digest(each), each);
  }
  expect(await snapshots.known({ base })).toEqual({ manifest, checkpoints });
});

test('K6: after a node has installed another state, the next backup reads all of it', async () => {
  const { header } = makeTestCluster().genesis;
  const lastCut = new LastCut();
  const { stretches, end } = lastCut.begin(true);
  end(stretches.map((stretch) => ({ ...stretch, parts: [digest(utf8('a part'))] })));
  const areKnown = (): boolean =>
    lastCut.begin(false).stretches.every(({ parts }) => parts !== null);
  expect(areKnown()).toBe(true);
  const state = memory();
  await state.open();
  const data = { state, openParts: () => Promise.resolve(new MemoryParts()) };
  const deps = { lastCut, machine: { reopen: () => undefined } };
  const snapshots = await NodeSnapshots.open(
    data as unknown as SnapshotData,
    deps as unknown as NodeSnapshotsDeps,
  );
  const hash = digest(utf8('an entry'));
  const manifest = { header, stateDigest: hash, bytes: 0, parts: [] };
  const arrived = { manifest, checkpoints: [{ statement: { hash } }] } as unknown as Arrived;
  expect(await snapshots.restore(arrived)).toBe(true);
  expect(areKnown()).toBe(false);
});

test.each([
  ['nothing happens', {}, 1],
  ['an entry is being applied', { isAtRest: false }, 0],
  ['an entry was applied', { applied: { index: 2, hash: 'another' } }, 0],
  ['the node begins to catch up', { isCatchingUp: true }, 0],
])(
  'K2: the state is cut only if it still belongs to the header that was read: %s',
  async (_, change, cuts) => {
    const { header, hash } = makeTestCluster().genesis;
    const node = {
      applied: { index: 1, hash },
      stateDigest: 'state',
      isAtRest: true,
      isCatchingUp: false,
    };
    const readHeaders = () => Promise.resolve([{ header, hash }]);
    const use = vi.fn<() => void>();
    const ended = atRestOf(node, { readHeaders }, () => node.isCatchingUp)(use);
    Object.assign(node, change);
    await ended;
    expect(use).toHaveBeenCalledTimes(cuts);
  },
);

test('K2: a machine is not at rest while it applies an entry', async () => {
  const machine = (await open(memory())) as Executor;
  const applying = applyNext(machine);
  expect(machine.isAtRest).toBe(false);
  await applying;
  expect(machine.isAtRest).toBe(true);
});
