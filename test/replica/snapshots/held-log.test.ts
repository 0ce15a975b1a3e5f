/** K4: a node holds its log for a peer that downloads a snapshot, while backups would truncate it every four entries. */
import { expect, test } from 'vitest';
import { ZERO_HASH, type NodeId } from '../../../src/consensus/model/ids.ts';
import { encodeSnapshotFrame } from '../../../src/wire/snapshot.ts';
import { SnapshotTestNetwork, type FourNodes } from './nodes-with-states.ts';

/** The entries between two scheduled snapshots. */
const SPACING = 16;

async function clusterWithBackups() {
  const net = new SnapshotTestNetwork();
  const [asked, other, peer] = net.nodes as FourNodes;
  const backUp = async (): Promise<void> => {
    const index = other.applied + 1;
    for (const node of net.nodes) node.apply(index, true);
    await net.settle();
    await net.pass(250);
    await net.run(index + 1, index + 3);
  };
  const ask = (from: NodeId = peer.id): void =>
    asked.snapshots.peerFrame(from, encodeSnapshotFrame({ kind: 'want-part', digest: ZERO_HASH }));
  await net.run(1, SPACING + 3);
  await backUp();
  return { net, asked, other, backUp, ask };
}

test('K4: a hold ends a minute after the last request', async () => {
  const { net, asked, other, backUp, ask } = await clusterWithBackups();
  const { named } = asked;
  ask();
  await backUp();
  await backUp();
  net.ms += 58_000;
  await net.pass(500);
  expect(other.deleted).toBeGreaterThan(named!);
  expect(asked.named).toBe(named);
  await net.pass(2_000);
  expect([asked.named, asked.deleted]).toEqual([other.named, other.deleted]);
});

test('K4: a peer that asks forever keeps the log as long as it is without backups, and few snapshots', async () => {
  const { asked, other, backUp, ask } = await clusterWithBackups();
  const lengths: number[] = [];
  while (lengths.length < 20) {
    ask();
    await backUp();
    lengths.push(asked.applied - asked.deleted);
    expect(asked.parts.all.size).toBeLessThanOrEqual(2.5 * other.parts.all.size);
  }
  expect(Math.min(...lengths.slice(5))).toBeGreaterThanOrEqual(SPACING);
  expect(Math.max(...lengths)).toBeLessThan(3 * SPACING);
});

test.for(['a stranger asks', 'the node has restarted', 'its snapshot is lost'])(
  'K4: nothing is held if %s',
  async (cause) => {
    const { asked, other, backUp, ask } = await clusterWithBackups();
    if (cause === 'the node has restarted') asked.restart();
    if (cause === 'its snapshot is lost') asked.parts.all.clear();
    ask(cause === 'a stranger asks' ? ('stranger' as NodeId) : undefined);
    await backUp();
    expect(asked.named).toBe(other.named);
  },
);
