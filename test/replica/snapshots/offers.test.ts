/** K6: tests that one honest peer suffices to get a state, in any epoch, and that former keys prove none. */
import { expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import { checkpointOf, positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import type { LogIndex } from '../../../src/consensus/model/ids.ts';
import type { CompactionRecord } from '../../../src/consensus/model/record.ts';
import { WORK_COST_US } from '../../../src/replica/work.ts';
import {
  decodeManifest,
  decodeSnapshotFrame,
  encodeManifest,
  encodeSnapshotFrame,
  type SnapshotOffer,
} from '../../../src/wire/snapshot.ts';
import { entryOn } from '../../../scripts/lib/fixtures/crypto.ts';
import {
  certificateFor,
  cluster,
  context,
  SnapshotTestNetwork,
  type FourNodes,
  type SnapshotTestNode,
} from './nodes-with-states.ts';

/** The faulty node sends this offer, and the headers of these entries. */
function offer(
  liar: SnapshotTestNode,
  to: SnapshotTestNode,
  offered: SnapshotOffer,
  entries: readonly Entry[],
): void {
  const receive = liar.snapshots.peerFrame.bind(liar.snapshots);
  liar.snapshots.peerFrame = (from, frame) => {
    const asked = decodeSnapshotFrame(frame, context);
    if (!asked.ok || asked.value.kind !== 'want-headers') return receive(from, frame);
    const { from: lowest, to: highest } = asked.value;
    const headers = entries.slice(lowest - 1, highest.index).map(({ header }) => header);
    const answer = encodeSnapshotFrame({ kind: 'headers', headers: headers.reverse() });
    to.snapshots.peerFrame(liar.id, answer);
  };
  liar.snapshots.stop();
  liar.tick = () =>
    to.snapshots.peerFrame(liar.id, encodeSnapshotFrame({ kind: 'offer', ...offered }));
}

/** The snapshot that the node can offer, according to its log. */
function offerOf({ cuts, deleted }: SnapshotTestNode): SnapshotOffer {
  const { checkpoints, commit } = cuts.at(-1) as CompactionRecord;
  return { keepsFrom: (deleted + 1) as LogIndex, checkpoints, commit: commit! };
}

/** Three nodes apply entries while the third of four is offline. */
async function withoutC(entries: number): Promise<[SnapshotTestNetwork, ...FourNodes]> {
  const net = new SnapshotTestNetwork();
  const four = net.nodes as FourNodes;
  net.up.delete(four[2].id);
  await net.run(1, entries);
  return [net, ...four];
}

/** Only these nodes run from now on. */
function only(net: SnapshotTestNetwork, ...running: readonly SnapshotTestNode[]): void {
  net.up.clear();
  for (const { id } of running) net.up.add(id);
}

test.each([
  ['stays silent', false],
  ['shows the others a stable snapshot that they have forgotten', true],
])('K6, execution 26: a voter gets a state if the faulty one %s', async (_, isShown) => {
  const [net, a, b, c, liar] = await withoutC(65);
  a.restart();
  await net.run(66, 68);
  for (const node of [a, b]) node.ignore(liar);
  for (const node of net.nodes) node.enterNextEpoch();
  // Only the faulty node learns that the snapshot at 80 is stable.
  net.ordersCheckpoints = false;
  await net.run(69, 82);
  expect([a.named, b.named]).toEqual([48, 64]);

  net.up.delete(liar.id);
  for (const node of [a, b]) node.restart();
  c.ignore(liar);
  if (isShown) for (const { id } of [a, b]) liar.snapshots.onPeerConnected(id);
  await net.meet(c);
  expect(c.took).toHaveLength(1);
});

test('K6: a node gets another state if no peer serves the newest that is offered', async () => {
  const [net, a, b, c, liar] = await withoutC(65);
  // Only the faulty node names the snapshot at 64.
  for (const node of [a, b]) node.restart();
  await net.run(66, 68);
  expect([a.named, b.named, liar.named]).toEqual([48, 48, 64]);
  const offered = offerOf(liar);
  for (const { parts } of net.nodes) parts.all.delete(checkpointOf(offered.checkpoints).snapshot);
  offer(liar, c, offered, net.chain.entries);
  net.up.add(c.id);
  const listens = [a, b].map((node) => c.ignore(node));
  await net.pass(2_500);
  expect(c.snapshots.status.snapshots.fetching?.index).toBe(64);
  for (const listen of listens) listen();
  await net.pass(5_000);
  expect(c.took).toEqual([48]);
});

test('K6: one peer suffices, three epochs later and many answers below the end of the entry’s epoch', async () => {
  const [net, a, , c] = await withoutC(50);
  net.ordersCheckpoints = false;
  for (let index = 51; index <= 2.5 * limits.offerHeadersMax; index++) a.apply(index);
  for (let epoch = 1; epoch <= 3; epoch++) for (const node of [a, c]) node.enterNextEpoch();
  a.restart();
  only(net, a, c);
  await net.meet(c);
  expect(c.took).toEqual([]);
  await net.pass(2_000);
  expect(c.took).toEqual([48]);
});

test('K6: a node that has installed a state can prove it, although it has committed nothing since', async () => {
  const [net, a, , c] = await withoutC(50);
  await net.meet(c);
  await c.install(a);
  // It has prepared the checkpoint entry. The only node that knew of its commit is gone.
  c.applied = 49;
  c.restart();
  const late = net.replace(a);
  only(net, c, late);
  await net.pass(5_000);
  expect(late.took).toEqual([48]);
});

test('K6: the offer of a single peer counts only while the node gets no new entries', async () => {
  const [net, a, , c] = await withoutC(50);
  only(net, a, c);
  for (let index = 1; index <= 8; index++) {
    c.apply(index);
    await net.pass(1_000);
  }
  expect(c.took).toEqual([]);
  await net.pass(1_500);
  expect(c.took).toEqual([48]);
});

test('K6: a download continues although each part takes longer than the node’s timeout', async () => {
  const [net, , , c] = await withoutC(50);
  net.partMs = 4_000;
  await net.meet(c);
  await net.pass(9_000);
  expect(c.took).toEqual([48]);
  expect(c.log.filter((line) => line.startsWith('fetching-state'))).toHaveLength(1);
});

test('K6, K7: a node with a wrong state takes an offer if its peers have deleted the right one', async () => {
  const net = new SnapshotTestNetwork();
  const [wrong, ...others] = net.nodes as FourNodes;
  await net.run(1, 15);
  wrong.state.set('key 3', 'a flipped bit');
  net.partMs = Infinity;
  await net.run(16, 18);
  expect(wrong.snapshots.status.snapshots.fetching?.index).toBe(16);
  only(net, ...others);
  net.frames.length = 0;
  net.partMs = 0;
  await net.run(19, 66);
  await net.meet(wrong);
  await net.pass(5_000);
  expect(wrong.took).toEqual([64]);
});

/** A thief has all keys of epoch 0, and offers another state at the true entry. */
async function forgedOffer(): Promise<[SnapshotTestNetwork, SnapshotTestNode]> {
  const [net, , , c, thief] = await withoutC(52);
  const { keepsFrom, checkpoints: real, commit } = offerOf(thief);
  const decoded = decodeManifest(thief.parts.all.get(checkpointOf(real).snapshot)!);
  if (!decoded.ok) throw new Error(decoded.reason);
  const stateDigest = context.digest(utf8('forged'));
  const manifest = encodeManifest({ ...decoded.value, stateDigest });
  const snapshot = context.digest(manifest);
  thief.parts.all.set(snapshot, manifest);
  const checkpoints = real.map(({ signer, statement }) =>
    cluster.signer(signer).sign({ ...statement, snapshot }),
  );
  const { index } = commit;
  const entry = entryOn(net.chain.at(index - 1), { kind: 'checkpoint', checkpoints });
  const forged = { keepsFrom, checkpoints, commit: { index, certificate: certificateFor(entry) } };
  offer(thief, c, forged, net.chain.entries.with(index - 1, entry));
  only(net, c, thief);
  return [net, c];
}

test.each([
  ['never ends, which is more than f faults', null, [48]],
  ['has ended', 0, []],
  ['turns out to have ended after the offer', 500, []],
])(
  'K6, execution 5: a state is forged with all keys of an epoch that %s',
  async (_, afterMs, took) => {
    const [net, c] = await forgedOffer();
    await net.pass(afterMs ?? 0);
    if (afterMs !== null) c.enterNextEpoch();
    await net.pass(5_000);
    expect(c.took).toEqual(took);
  },
);

test.each([
  ['this cluster', undefined, [48]],
  ['the cluster before a restore', new Uint8Array(32), []],
])('K6, B3: the chain below a certificate has a checkpoint entry of %s', async (_, key, took) => {
  const [net, , , c, liar] = await withoutC(52);
  const {
    keepsFrom,
    checkpoints: real,
    commit: { index },
  } = offerOf(liar);
  const checkpoints = real.map(({ signer, statement }) =>
    cluster.signer(signer, key).sign(statement),
  );
  const entry = entryOn(net.chain.at(index - 1), { kind: 'checkpoint', checkpoints });
  const offered = { keepsFrom, checkpoints, commit: { index, certificate: certificateFor(entry) } };
  offer(liar, c, offered, net.chain.entries.with(index - 1, entry));
  only(net, c, liar);
  await net.pass(5_000);
  expect(c.took).toEqual(took);
});

test('K6, execution 5: a node drops the download of a forged state when it learns that the epoch has ended', async () => {
  const [net, c] = await forgedOffer();
  net.partMs = 1_500;
  await net.pass(2_500);
  expect(c.snapshots.status.snapshots.fetching?.index).toBe(48);
  c.enterNextEpoch();
  await net.pass(8_000);
  expect([c.took, c.snapshots.status.snapshots.fetching]).toEqual([[], null]);
});

test('K6: a node gets the true state although the epoch ends during the download', async () => {
  const [net, a, , c] = await withoutC(50);
  net.partMs = 1_500;
  only(net, a, c);
  await net.pass(2_500);
  expect(c.snapshots.status.snapshots.fetching?.index).toBe(48);
  for (const node of [a, c]) node.enterNextEpoch();
  await net.pass(8_000);
  expect(c.took).toEqual([48]);
});

test.each<
  [
    string,
    (
      offered: SnapshotOffer,
      net: SnapshotTestNetwork,
      liar: SnapshotTestNode,
    ) => Partial<SnapshotOffer>,
  ]
>([
  [
    'a stable snapshot without a checkpoint entry',
    (_, net, liar) => ({
      checkpoints: liar.due!.checkpoints,
      commit: { index: 66 as LogIndex, certificate: certificateFor(net.chain.at(66)) },
    }),
  ],
  [
    'a certificate of less than a quorum',
    ({ commit: { index, certificate } }) => ({
      commit: {
        index,
        certificate: { ...certificate!, responses: certificate!.responses.slice(1) },
      },
    }),
  ],
])('K6: a node refuses the offer of %s', async (_, change) => {
  const [net, , , c, liar] = await withoutC(50);
  net.ordersCheckpoints = false;
  await net.run(51, 68);
  const offered = offerOf(liar);
  offer(liar, c, { ...offered, ...change(offered, net, liar) }, net.chain.entries);
  only(net, c, liar);
  await net.pass(5_000);
  expect(c.took).toEqual([]);
});

test('L2: a node that is up to date asks for no headers, whatever a peer offers of an ended epoch', async () => {
  const [net, node, , , liar] = await withoutC(50);
  node.enterNextEpoch();
  await net.settle();
  const { checkpoints: real, commit } = offerOf(liar);
  const index = 1_000 as LogIndex;
  const checkpoints = [cluster.signer(liar.id).sign({ ...checkpointOf(real), index })];
  const offered = { kind: 'offer', keepsFrom: index, checkpoints, commit } as const;
  node.snapshots.peerFrame(liar.id, encodeSnapshotFrame(offered));
  expect(net.frames).toEqual([]);
});

test('K6: logs of an earlier release offer the snapshot that f+1 voters have signed', async () => {
  const [net, a, b, c] = await withoutC(50);
  net.ordersCheckpoints = false;
  for (const node of [a, b]) {
    node.cuts.push({ ...(node.cuts.at(-1) as CompactionRecord), commit: undefined });
    node.restart();
  }
  only(net, a, b, c);
  await net.pass(250);
  for (const node of [a, b]) node.snapshots.onPeerConnected(c.id);
  await net.pass(250);
  expect(c.arrived).toMatchObject([{ manifest: { header: { index: 48 } }, commit: undefined }]);
});

test('L2: a peer may walk down the log once for free, and is then charged for the bytes of the entries', async () => {
  const [net, server, peer] = await withoutC(50);
  const usOf = async (from: number, to: number): Promise<number> => {
    const before = server.charged.get(peer.id) ?? 0;
    const request = { from: from as LogIndex, to: positionOf(net.chain.at(to)) };
    server.snapshots.peerFrame(peer.id, encodeSnapshotFrame({ kind: 'want-headers', ...request }));
    await net.settle();
    return server.charged.get(peer.id)! - before;
  };
  const entryUs = net.chain.at(50).payload.length * WORK_COST_US.byteAnswered;
  expect(await usOf(46, 50)).toBeLessThan(entryUs / 100);
  expect(await usOf(41, 45)).toBeLessThan(entryUs / 100);
  expect(await usOf(41, 50)).toBeGreaterThan(10 * entryUs);
});

test('L1, execution 20: a node serves neither parts nor headers to a peer once it knows of its removal', async () => {
  const [net, a, b, , d] = await withoutC(40);
  const { checkpoints, commit } = offerOf(a);
  const requests = [
    { kind: 'want-part', digest: checkpointOf(checkpoints).snapshot },
    { kind: 'want-headers', from: commit.index, to: positionOf(net.chain.at(commit.index)) },
  ] as const;
  const members = cluster.configuration.members.filter(({ id }) => id !== d.id);
  a.epochs.add(net.chain.proofOf(1, { members, voters: members.map(({ id }) => id) }));
  const answered: string[] = [];
  for (const { id, snapshots } of [b, d]) {
    snapshots.peerFrame = () => void answered.push(id);
    for (const request of requests) a.snapshots.peerFrame(id, encodeSnapshotFrame(request));
  }
  await net.settle();
  expect(answered).toEqual([b.id, b.id]);
});
