/** K6: tests what remains after a crash, and what readers see, while a state is replaced. */
import { expect, test } from 'vitest';
import { Random } from '../../src/base/random.ts';
import { ByteWriter } from '../../src/base/writer.ts';
import type { Hash, LogIndex } from '../../src/consensus/model/ids.ts';
import { SnapshotChunker, type StateRecord } from '../../src/replica/snapshots/parts.ts';
import { APPLIED_POSITION_LAYOUT, APPLIED_POSITION_KEY } from '../../src/machine/layout.ts';
import { nativeDigest as digest } from '../../src/platform/native-crypto.ts';
import { EtcdNodeProxy, type EtcdNodeProxyDeps } from '../../src/server/etcd/node-proxy.ts';
import {
  SharedMemoryProgress,
  publishProgressToThread,
} from '../../src/server/etcd/shared-progress.ts';
import { NodeProgressFeed } from '../../src/server/progress.ts';
import { dropIncompleteState, restoreState } from '../../src/storage/restore-state.ts';
import type { SnapshotManifest } from '../../src/wire/snapshot.ts';
import { makeTestCluster } from '../../scripts/lib/fixtures/crypto.ts';
import { MemoryPartStore } from '../replica/snapshots/memory-parts.ts';
import { SimDisk, type DiskImage } from '../../scripts/sim/simulator/node/disk.ts';
import { VirtualTimeScheduler } from '../../scripts/sim/simulator/scheduler.ts';

/** Large enough that the new state needs several writes. */
const VALUE_BYTES = 500_000;

function recordsOf(state: number): readonly StateRecord[] {
  return Array.from({ length: 20 }, (_, i) => [
    Uint8Array.of(2, i),
    new Uint8Array(VALUE_BYTES).fill(state),
  ]);
}

/** The disk's content after the entry with this index. */
function imageOf(state: number): DiskImage {
  const hash = digest(Uint8Array.of(state));
  const position = APPLIED_POSITION_LAYOUT.encode(new ByteWriter(), {
    index: state,
    hash,
    digest: hash,
  });
  return [[APPLIED_POSITION_KEY, position], ...recordsOf(state)];
}

async function snapshotOf(state: number, store: MemoryPartStore): Promise<SnapshotManifest> {
  const cutter = new SnapshotChunker();
  const parts: Hash[] = [];
  const cut = recordsOf(state).flatMap((record) => cutter.add(record));
  for (const part of [...cut, ...cutter.end()]) {
    parts.push(digest(part));
    await store.write(digest(part), part);
  }
  const header = { ...makeTestCluster().genesis.header, index: state as LogIndex };
  return { header, stateDigest: digest(Uint8Array.of(state)), bytes: 0, parts };
}

/** A disk varies its reads only after time 0. */
function unevenDisk(): SimDisk {
  const scheduler = new VirtualTimeScheduler();
  scheduler.skip(1);
  return new SimDisk(scheduler, { syncMs: () => 0, readTiming: new Random(1) });
}

test('K6: a crash while a state is replaced leaves the old one, the new one, or none', async () => {
  const store = new MemoryPartStore();
  const manifest = await snapshotOf(2, store);
  const [before, after] = [imageOf(1), imageOf(2)];
  const found = new Set<DiskImage>();
  const none: DiskImage = [];
  let writes = Infinity;
  for (let lost = 0; lost < writes; lost++) {
    const disk = unevenDisk();
    await disk.load(before);
    const database = disk.open();
    expect(await restoreState(manifest, digest(Uint8Array.of(2)), { database, store })).toBe(true);
    // How many of the writes had not reached the disk yet.
    disk.crash({ below: (count: number) => ((writes = count), lost) } as unknown as Random);
    await dropIncompleteState(disk.open());
    const image = await disk.image();
    const [is] = [before, after, none].filter((each) => isSame(each, image));
    expect(is, `after a crash that takes ${lost} writes back`).toBeDefined();
    found.add(is as DiskImage);
  }
  expect(found.size).toBe(3);
});

function isSame(one: DiskImage, other: DiskImage): boolean {
  const bytesOf = (image: DiskImage): Buffer => Buffer.concat(image.flat());
  return one.length === other.length && bytesOf(one).equals(bytesOf(other));
}

test('K6: the etcd server knows of a new state as soon as it can read it, before any message says so', async () => {
  const store = new MemoryPartStore();
  const manifest = await snapshotOf(2, store);
  const disk = unevenDisk();
  await disk.load(imageOf(1));
  const database = disk.open();
  const progress = new NodeProgressFeed({
    applied: () => 1,
    leader: () => null,
    defer: () => undefined,
  });
  const shared = new SharedMemoryProgress();
  publishProgressToThread(progress, shared, () => undefined);
  const node = new EtcdNodeProxy(
    { progress: progress.now, shared: shared.buffer },
    {} as EtcdNodeProxyDeps,
  );
  const seen = new Set<string>();
  const look = (): void => {
    const position = database.getSync(APPLIED_POSITION_KEY);
    if (position === undefined) return;
    const { index } = APPLIED_POSITION_LAYOUT.decode(APPLIED_POSITION_KEY, position);
    seen.add(`state ${index} after ${node.progress.statesInstalled} replacements`);
  };
  const onEmptied = (): void => {
    progress.stateEmptied();
    look();
  };
  look();
  await restoreState(manifest, digest(Uint8Array.of(2)), { database, store, onEmptied });
  look();
  expect([...seen]).toEqual(['state 1 after 0 replacements', 'state 2 after 1 replacements']);
});
