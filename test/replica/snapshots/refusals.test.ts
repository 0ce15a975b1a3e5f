/** K5, K6, L2: tests what a node refuses to accept or to send. */
import { expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { positionOf } from '../../../src/consensus/model/entry.ts';
import { ZERO_HASH, type Epoch, type LogIndex } from '../../../src/consensus/model/ids.ts';
import { SNAPSHOT_PARTS_IN_FLIGHT } from '../../../src/replica/snapshots/ports.ts';
import { encodeSnapshotFrame, type SnapshotFrame } from '../../../src/wire/snapshot.ts';
import {
  cluster,
  context,
  kindOf,
  SnapshotTestNetwork,
  type FourNodes,
} from './nodes-with-states.ts';

/** The node has applied nothing if it `isBehind`. Its peer names the snapshot at entry 32. */
async function setUp({ isBehind = false } = {}) {
  const net = new SnapshotTestNetwork();
  const [node, peer] = net.nodes as FourNodes;
  if (isBehind) net.up.delete(node.id);
  await net.run(1, 34);
  net.up.add(node.id);
  const answersTo = async (...frames: readonly SnapshotFrame[]): Promise<(string | null)[]> => {
    const kinds: (string | null)[] = [];
    peer.snapshots.peerFrame = (_, frame) => void kinds.push(kindOf(frame));
    for (const frame of frames) node.snapshots.peerFrame(peer.id, encodeSnapshotFrame(frame));
    await net.settle();
    return kinds;
  };
  const { checkpoints, commit } = peer.cuts.at(-1)!;
  const offer = { kind: 'offer', keepsFrom: 17 as LogIndex, checkpoints, commit: commit! } as const;
  return { net, node, peer, offer, answersTo };
}

test('a malformed frame closes the link', async () => {
  const { node, peer, offer } = await setUp();
  node.snapshots.peerFrame(peer.id, encodeSnapshotFrame(offer).subarray(0, -1));
  expect(node.log.at(-1)).toContain(`closed ${peer.id}: malformed frame`);
});

test('L2: only a few requests for parts wait behind the one that is served', async () => {
  const { answersTo } = await setUp();
  const digests = Array.from({ length: 50 }, (_, i) => context.digest(utf8(`${i}`)));
  const answers = await answersTo(
    ...digests.map((digest) => ({ kind: 'want-part', digest }) as const),
  );
  expect(answers).toHaveLength(SNAPSHOT_PARTS_IN_FLIGHT + 1);
});

test('L2: a node reads headers for one request of a peer at a time', async () => {
  const { net, answersTo } = await setUp();
  const request = {
    kind: 'want-headers',
    from: 33 as LogIndex,
    to: positionOf(net.chain.at(34)),
  } as const;
  expect(await answersTo(request, request)).toEqual(['headers']);
  expect(await answersTo(request)).toEqual(['headers']);
});

test('K6: an offer counts only if its entry lies between the snapshot and the certificate', async () => {
  const { offer, answersTo } = await setUp({ isBehind: true });
  for (const index of [32, offer.commit.index + 1] as LogIndex[])
    expect(await answersTo({ ...offer, commit: { ...offer.commit, index } })).toEqual([]);
  expect(await answersTo(offer)).toEqual(['want-headers']);
});

test('K6: headers beyond the end of a proof are ignored', async () => {
  const { net, node, offer, answersTo } = await setUp({ isBehind: true });
  const headers = [0, 1].map((below) => net.chain.at(offer.commit.index - below).header);
  node.tick();
  net.ms += 2_000;
  expect(await answersTo(offer, { kind: 'headers', headers })).toContain('want-headers');
  expect(node.took).toEqual([]);
  expect(node.snapshots.status.snapshots.fetching?.index).toBe(32);
});

test('K3: a checkpoint entry for an older snapshot does not make the newest one due again', async () => {
  const { net, node, peer, offer } = await setUp();
  node.certifiedUpTo = 34;
  await net.run(35, 50);
  expect([node.named, peer.named]).toEqual([32, 48]);
  const content = { kind: 'checkpoint', checkpoints: offer.checkpoints } as const;
  node.snapshots.applied({ ...net.chain.at(51), content }, ZERO_HASH);
  await net.pass(500);
  expect(node.due).toBeNull();
});

test('K6: a Checkpoint of an unknown epoch causes a new handshake only if its signer lacks the next entry', async () => {
  const { node, peer, offer, answersTo } = await setUp();
  const reconnects = async (keepsFrom: number): Promise<boolean> => {
    const fields = { epoch: 1 as Epoch, keepsFrom: keepsFrom as LogIndex };
    const signed = cluster.signer(peer.id).sign({ ...offer.checkpoints[0]!.statement, ...fields });
    await answersTo({ kind: 'checkpoint', signed });
    return node.log.join().includes('reconnecting');
  };
  expect([await reconnects(35), await reconnects(36)]).toEqual([false, true]);
});

test('K6: a node makes no offer whose epoch it could not prove', async () => {
  const { net, node, peer, offer } = await setUp();
  const offers = (): boolean => {
    node.snapshots.onPeerConnected(peer.id);
    return net.frames.splice(0).some(({ frame }) => kindOf(frame) === 'offer');
  };
  expect(offers()).toBe(true);
  node.cuts.push({ ...node.cuts.at(-1)!, commit: { ...offer.commit, certificate: null } });
  expect(offers()).toBe(false);
});

test('K2: a voter cannot withdraw its Checkpoint by signing another snapshot', async () => {
  const { node, peer, offer, answersTo } = await setUp();
  const signed = cluster
    .signer(peer.id)
    .sign({ ...offer.checkpoints[0]!.statement, snapshot: ZERO_HASH });
  await answersTo({ kind: 'checkpoint', signed });
  expect(node.snapshots.status.diverged).toEqual([]);
});
