/** Tests the users of stored parts, when parts differ, are lost, or belong to another snapshot. */
import { expect, test, vi } from 'vitest';
import { toHex, utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import { positionOf } from '../../../src/consensus/model/entry.ts';
import { ZERO_HASH, type NodeId } from '../../../src/consensus/model/ids.ts';
import { firstDifferingKey } from '../../../src/replica/snapshots/difference.ts';
import { SnapshotDownload } from '../../../src/replica/snapshots/download.ts';
import { SnapshotPartWriter } from '../../../src/replica/snapshots/parts.ts';
import { MemoryPartStore } from './memory-parts.ts';
import { cluster, context } from './nodes-with-states.ts';

const { digest } = context;
const STATE = { header: cluster.genesis.header, stateDigest: ZERO_HASH };

/** Each letter is a key. All values are equal. */
async function snapshotOf(keys: string, store: MemoryPartStore) {
  const writer = new SnapshotPartWriter(store, digest);
  await writer.add(keys.split('').map((key) => [utf8(key), utf8('value')]));
  return { ...(await writer.end(STATE)), ranges: writer.ranges };
}

function depsWith(parts: MemoryPartStore, peers: readonly NodeId[] = []) {
  const links = {
    peers: () => new Map(peers.map((peer) => [peer, { connected: true, lastHeardMs: 0 }])),
    sendToPeer: () => true,
  };
  const [onMissing, onBegun, onDone, onFailure] = [
    vi.fn<() => void>(),
    vi.fn<() => void>(),
    vi.fn<() => void>(),
    vi.fn<() => void>(),
  ];
  return { parts, links, digest, nowMs: () => 0, onMissing, onBegun, onDone, onFailure };
}

/** Begins to download a snapshot of which only the list of parts is stored. */
async function downloadFrom(peers: readonly NodeId[]) {
  const parts = new MemoryPartStore();
  const { snapshot, manifest } = await snapshotOf('abc', parts);
  const part = { digest: manifest.parts[0]!, bytes: parts.all.get(manifest.parts[0]!)! };
  parts.all.delete(part.digest);
  const deps = depsWith(parts, peers);
  const download = new SnapshotDownload(
    { ...positionOf(cluster.genesis), snapshot, checkpoints: [] },
    deps,
  );
  await expect.poll(() => deps.onMissing).toHaveBeenCalled();
  return { download, part };
}

test('K6: a download is not complete just because no peer can be asked', async () => {
  expect((await downloadFrom([])).download.isComplete).toBe(false);
});

test.each([false, true])(
  'K6: a download takes a part unless it has ended (%s)',
  async (hasEnded) => {
    const { download, part } = await downloadFrom(cluster.nodes);
    if (hasEnded) download.end();
    expect(download.onPart(cluster.nodes[0]!, part)).toBe(!hasEnded);
  },
);

test('K5: a part that is stored is not written again', async () => {
  const store = new MemoryPartStore();
  const { snapshot } = await snapshotOf('abc', store);
  const write = vi.spyOn(store, 'write');
  await snapshotOf('abc', store);
  expect(write.mock.calls.map(([name]) => name)).toEqual([snapshot]);
});

test.each([
  ['abc', 'ac', 'b'],
  ['ac', 'abc', 'b'],
  ['ab', 'abc', 'c'],
  ['abc', 'ab', 'c'],
])('K7: the states %s and %s first differ at %s', async (ours, theirs, key) => {
  const store = new MemoryPartStore();
  const { parts } = (await snapshotOf(ours, store)).manifest;
  const other = (await snapshotOf(theirs, store)).manifest.parts;
  expect(await firstDifferingKey(parts, other, store)).toBe(toHex(utf8(key)));
  expect(await firstDifferingKey([ZERO_HASH], other, store)).toBe(toHex(utf8('a')));
});

test('K8: a new snapshot does not reuse a part that is lost', async () => {
  const store = new MemoryPartStore();
  const { ranges, manifest } = await snapshotOf('abc', store);
  const reuses = (): boolean => new SnapshotPartWriter(store, digest).reuse(ranges[0]!);
  expect(reuses()).toBe(true);
  store.all.delete(manifest.parts[0]!);
  expect(reuses()).toBe(false);
});

test('a snapshot fails if it has more parts than a peer accepts', async () => {
  const writer = new SnapshotPartWriter(new MemoryPartStore(), digest);
  while (writer.parts.length <= limits.snapshotPartsMax) writer.parts.push(ZERO_HASH);
  await expect(writer.end(STATE)).rejects.toThrow('the snapshot has more than');
});

test.each(['is for another entry', 'is no manifest'])(
  'K6: a download fails if the signed file %s',
  async (fault) => {
    const parts = new MemoryPartStore();
    const { snapshot, manifest } = await snapshotOf('abc', parts);
    const wrong =
      fault === 'is no manifest' ? { snapshot: manifest.parts[0]! } : { hash: ZERO_HASH };
    const signed = { ...positionOf(cluster.genesis), snapshot, checkpoints: [], ...wrong };
    const done = new Promise(
      (onDone, onFailure) =>
        new SnapshotDownload(signed, { ...depsWith(parts), onDone, onFailure }),
    );
    await expect(done).rejects.toThrow('the snapshot that a quorum signed cannot be read');
  },
);
