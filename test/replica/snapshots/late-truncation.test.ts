/** K4: tests truncations of the log that have to wait, while the node changes. */
import { describe, expect, test } from 'vitest';
import type { LogIndex } from '../../../src/consensus/model/ids.ts';
import type { CompactionRecord } from '../../../src/consensus/model/record.ts';
import { decodeManifest } from '../../../src/wire/snapshot.ts';
import { SnapshotTestNetwork, type FourNodes, type SnapshotTestNode } from './nodes-with-states.ts';

test.each([16, 32])(
  'K4: a snapshot at %i that ends while a later state is installed leaves the log as it is',
  async (slow) => {
    const net = new SnapshotTestNetwork();
    const [late, other] = net.nodes as FourNodes;
    await net.run(1, slow - 1);
    late.parts.stands = true;
    await net.run(slow, slow);
    late.parts.stands = false;
    for (let index = slow + 1; index <= slow + 34; index++) {
      for (const node of net.nodes) if (node !== late) node.apply(index);
      await net.settle();
      for (const node of net.nodes) if (node !== late) node.tick();
      await net.settle();
    }
    await net.pass(1_000);
    await late.install(other, async () => {
      late.parts.goOn();
      await net.settle();
    });
    await net.settle();
    expect([late.cuts.at(-1)?.header.index, late.named]).toEqual([slow + 32, slow + 32]);
  },
);

test('K4: a delayed truncation never moves the beginning of the log back', async () => {
  const net = new SnapshotTestNetwork();
  const [late] = net.nodes as FourNodes;
  await net.run(1, 34);
  let end = (): void => undefined;
  late.catchingUp = new Promise((resolve) => (end = resolve));
  await net.run(35, 50);
  // D6: a node whose log has lost entries may install a state below its own.
  const { header, checkpoints } = late.cuts.at(-1) as CompactionRecord;
  late.cuts.push({ header: { ...header, index: 40 as LogIndex }, checkpoints });
  end();
  await net.settle();
  expect(late.cuts.at(-1)?.header.index).toBe(40);
});

describe.each([
  { of: 'a new snapshot', isDiskSlow: false, upTo: 50 },
  { of: 'the named snapshot', isDiskSlow: true, upTo: 66 },
])('K4: a waiting truncation for $of', ({ isDiskSlow, upTo }) => {
  type Event = (node: SnapshotTestNode, peer: SnapshotTestNode) => unknown;

  async function truncationsAfter(event: Event): Promise<number> {
    const net = new SnapshotTestNetwork();
    const [node, peer] = net.nodes as FourNodes;
    await net.run(1, 34);
    let end = (): void => undefined;
    node.catchingUp = new Promise((resolve) => (end = resolve));
    node.parts.stands = isDiskSlow;
    await net.run(35, upTo);
    event(node, peer);
    const before = node.cuts.length;
    end();
    await net.settle();
    return node.cuts.length - before;
  }

  test('takes place if nothing has changed', async () => {
    expect(await truncationsAfter(() => undefined)).toBe(1);
  });

  test.each<[string, Event]>([
    ['the node has stopped', (node) => node.snapshots.stop()],
    ['its parts are lost', (node) => node.parts.all.clear()],
    ["the log names a peer's snapshot", (node, peer) => node.cuts.push(peer.cuts.at(-1)!)],
  ])('is dropped if %s', async (_, event) => {
    expect(await truncationsAfter(event)).toBe(0);
  });
});

test('K4: a snapshot stays if the log has not accepted its successor', async () => {
  const net = new SnapshotTestNetwork();
  const [node] = net.nodes as FourNodes;
  await net.run(1, 34);
  const refused: CompactionRecord[] = [];
  node.cuts.push = (base) => refused.push(base);
  await net.run(35, 82);
  expect(refused).not.toEqual([]);
  expect(node.parts.has(node.cuts.at(-1)!.checkpoints[0]!.statement.snapshot)).toBe(true);
});

test('K7: a waiting truncation is dropped if the node has replaced its snapshot', async () => {
  const net = new SnapshotTestNetwork();
  const [node] = net.nodes as FourNodes;
  await net.run(1, 34);
  const { checkpoints } = node.cuts.at(-1)!;
  const manifest = decodeManifest(node.parts.all.get(checkpoints[0]!.statement.snapshot)!);
  let end = (): void => undefined;
  node.catchingUp = new Promise((resolve) => (end = resolve));
  await net.run(35, 50);
  if (manifest.ok) node.snapshots.resume({ manifest: manifest.value, checkpoints });
  end();
  await net.settle();
  expect(net.nodes.map(({ named }) => named)).toEqual([32, 48, 48, 48]);
});

test('K4: a slow log gets one truncation at a time', async () => {
  const net = new SnapshotTestNetwork();
  const [node, peer] = net.nodes as FourNodes;
  let end = (): void => undefined;
  node.slowLog = new Promise((resolve) => (end = resolve));
  await net.run(1, 20);
  expect([node.cuts.length, peer.cuts.length]).toEqual([0, 1]);
  end();
  await net.settle();
  expect(node.cuts).toHaveLength(1);
});
