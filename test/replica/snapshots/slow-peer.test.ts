/** F6: a faulty peer is the only one that serves a snapshot, and sends its parts slowly. */
import { expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import type { Hash, LogIndex, NodeId } from '../../../src/consensus/model/ids.ts';
import { portableDigest as digest } from '../../../src/crypto/digest.ts';
import type { SnapshotDownload } from '../../../src/replica/snapshots/download.ts';
import { SnapshotRepair } from '../../../src/replica/snapshots/repair.ts';
import { StateTransfer } from '../../../src/replica/snapshots/state-transfer.ts';
import { decodeSnapshotFrame, encodeManifest } from '../../../src/wire/snapshot.ts';
import { MemoryPartStore } from './memory-parts.ts';
import { cluster, context, nodes } from './nodes-with-states.ts';

const STEP_MS = 250;

function snapshotAt(index: number, length: number) {
  const { header, hash } = cluster.genesis;
  const parts = Array.from({ length }, (_, i) => utf8(`part ${i} at ${index}`));
  const manifest = encodeManifest({
    header,
    stateDigest: hash,
    bytes: 1,
    parts: parts.map(digest),
  });
  const files = new Map([manifest, ...parts].map((part) => [digest(part), part]));
  return { index: index as LogIndex, hash, snapshot: digest(manifest), checkpoints: [], files };
}

/** The only snapshot that a peer has, and the time between its answers; 0 for all at each step. */
type Peer = readonly [ReturnType<typeof snapshotAt>, everyMs: number];

function networkOf(all: readonly Peer[]) {
  const peers = new Map(
    all.map(([held, everyMs], i) => [nodes[i + 1]!, { held, everyMs, asked: [] as Hash[] }]),
  );
  let nowMs = 0;
  const deps = {
    digest,
    epochs: { configuration: cluster.configuration },
    parts: Object.assign(new MemoryPartStore(), { check: () => Promise.resolve() }),
    clock: { now: () => ({ monotonicMs: nowMs }) },
    log: () => undefined,
    applied: () => 1,
    onBegun: () => undefined,
    // The first peer's offer is proven first.
    offers: () =>
      new Map(
        [...peers].slice(0, nowMs < 2_500 ? 1 : undefined).map(([id, { held }]) => [id, held]),
      ),
    links: {
      peers: () => new Map([...peers.keys()].map((id) => [id, { connected: true }])),
      sendToPeer: (peer: NodeId, frame: Uint8Array) => {
        const decoded = decodeSnapshotFrame(frame, context);
        if (!decoded.ok || decoded.value.kind !== 'want-part') throw new Error('asks for parts');
        return peers.get(peer)!.asked.push(decoded.value.digest) > 0;
      },
    },
  };
  /** Returns when `isDone` first holds, or 100 s. */
  const run = async (
    step: () => SnapshotDownload | null,
    isDone: () => boolean,
  ): Promise<number> => {
    for (; nowMs < 100_000 && !isDone(); nowMs += STEP_MS) {
      const download = step();
      for (const [id, { held, everyMs, asked }] of peers) {
        const count = everyMs === 0 ? asked.length : Number(nowMs % everyMs === 0);
        for (const part of asked.splice(0, count))
          download?.onPart(id, { digest: part, bytes: held.files.get(part) ?? new Uint8Array() });
      }
      await new Promise((resolve) => setImmediate(resolve));
    }
    return nowMs;
  };
  return { deps, run };
}

async function transferFrom(peers: readonly Peer[]): Promise<{ ms: number; tried: number[] }> {
  const { deps, run } = networkOf(peers);
  const transfer = new StateTransfer({ ...deps, onDone: () => undefined } as never);
  const tried = new Set<SnapshotDownload>();
  const step = (): SnapshotDownload | null => {
    transfer.download?.step();
    transfer.review();
    if (transfer.download !== null) tried.add(transfer.download);
    return transfer.download;
  };
  const ms = await run(step, () => transfer.download?.isComplete === true);
  return { ms, tried: [...tried].map(({ of }) => of.index) };
}

test.for([
  { index: 16, honest: 2, everyMs: 1_500 },
  { index: 16, honest: 1, everyMs: 250 },
  { index: 48, honest: 2, everyMs: 750 },
])(
  'F6, K6: a node soon takes the snapshot of the honest peers: %o',
  async ({ index, honest, everyMs }) => {
    const others = Array.from({ length: honest }, (): Peer => [snapshotAt(32, 12), 0]);
    const { ms, tried } = await transferFrom([[snapshotAt(index, 100), everyMs], ...others]);
    expect(tried).toEqual([index, 32]);
    expect(ms).toBeLessThan(8_000);
  },
);

test('F6, K6: one peer that offers an older snapshot does not interrupt a long download', async () => {
  const { tried } = await transferFrom([
    [snapshotAt(32, 100), 500],
    [snapshotAt(16, 12), 0],
  ]);
  expect(tried).toEqual([32]);
});

test('K6: one peer that offers a newer snapshot does not interrupt a download that f+1 voters serve', async () => {
  const serving: Peer = [snapshotAt(32, 100), 500];
  const { tried } = await transferFrom([serving, serving, [snapshotAt(48, 100), 250]]);
  expect(tried).toEqual([32]);
});

test.for([1, 2])(
  'F6, K8: slow parts postpone a new snapshot only if f+1 peers serve them: %i',
  async (serving) => {
    const [lost, other] = [snapshotAt(32, 200), snapshotAt(16, 1)];
    const { deps, run } = networkOf(
      [0, 1, 2].map((i) => (i < serving ? [lost, 2_000] : [other, 0])),
    );
    let hasResigned = false;
    const store = { base: { checkpoints: [{ statement: lost }] } };
    const repair = new SnapshotRepair(
      { ...deps, store, resign: () => (hasResigned = true) } as never,
      {
        ownAt: () => undefined,
        isBuilding: () => false,
        isPaused: () => false,
        onRepaired: () => undefined,
        onFailure: (error) => expect.unreachable(String(error)),
      },
    );
    const step = (): SnapshotDownload | null => {
      repair.step();
      return repair.download;
    };
    await run(step, () => hasResigned);
    expect(hasResigned).toBe(serving === 1);
  },
);
