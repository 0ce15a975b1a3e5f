/** K8: tests nodes that lose files of their snapshots. */
import { expect, test } from 'vitest';
import { kindOf, SnapshotTestNetwork, type FourNodes } from './nodes-with-states.ts';

/** All nodes name the snapshot at entry 32, and are idle after entry 34. */
async function idleCluster() {
  const net = new SnapshotTestNetwork();
  for (const { parts } of net.nodes) parts.check = () => Promise.resolve();
  await net.run(1, 34);
  expect(net.nodes.map(({ named }) => named)).toEqual([32, 32, 32, 32]);
  return { net, nodes: net.nodes as FourNodes };
}

test('K8: intact snapshots cause no repair', async () => {
  const { net, nodes } = await idleCluster();
  await net.pass(10_000);
  expect(nodes.flatMap(({ log }) => log.filter((line) => line.startsWith('snapshot-')))).toEqual(
    [],
  );
});

test.each([false, true])(
  'K8: a node fetches lost parts, and keeps its state (restart: %s)',
  async (restarts) => {
    const {
      net,
      nodes: [node, peer],
    } = await idleCluster();
    node.parts.all.clear();
    if (restarts) node.restart();
    await net.pass(10_000);
    expect(node.log.filter((line) => /^snapshot-(?:damaged|repaired)/u.test(line))).toHaveLength(2);
    // The list of parts, and the only part.
    expect([...node.parts.all.keys()].filter((part) => peer.parts.has(part))).toHaveLength(2);
    expect(node.snapshots.status.snapshots.stable?.index).toBe(32);
    expect([node.took, node.resignations]).toEqual([[], 0]);
  },
);

test('K8: if all nodes lose their parts, a new term brings a new snapshot without any write', async () => {
  const { net, nodes } = await idleCluster();
  for (const { parts } of nodes) parts.all.clear();
  await net.pass(12_000);
  expect(nodes[0].resignations).toBeGreaterThan(0);
  const index = net.chain.beginTerm();
  await net.run(index, index);
  expect(nodes[0].due).not.toBeNull();
  await net.run(index + 1, index + 1);
  expect(nodes.map(({ named }) => named)).toEqual([index, index, index, index]);
  const { resignations } = nodes[0];
  await net.pass(40_000);
  expect(nodes[0].resignations).toBe(resignations);
});

test('K8: a node does not truncate its log for a snapshot that has lost a part', async () => {
  const {
    net,
    nodes: [node, peer],
  } = await idleCluster();
  await net.run(35, 48);
  node.parts.check = () => Promise.resolve(node.parts.all.clear());
  await net.run(49, 50);
  expect([node.named, peer.named]).toEqual([32, 48]);
});

test('K8: a node does not sign a snapshot again that has lost a part', async () => {
  const {
    net,
    nodes: [node, peer],
  } = await idleCluster();
  node.parts.all.clear();
  for (const { snapshots } of [node, peer]) snapshots.entered();
  const signers = net.frames.filter(({ frame }) => kindOf(frame) === 'checkpoint');
  expect(new Set(signers.map(({ from }) => from))).toEqual(new Set([peer.id]));
});

test('K8: a repair that ends after the log has named another snapshot is dropped', async () => {
  const {
    net,
    nodes: [node, peer],
  } = await idleCluster();
  node.parts.all.clear();
  node.parts.stands = true;
  await net.pass(3_000);
  expect(node.log.at(-1)).toContain('snapshot-damaged');
  node.cuts.push(peer.cuts[0]!);
  node.parts.goOn();
  await net.settle();
  expect(node.parts.all.size).toBe(2);
  expect(node.log.join()).not.toContain('snapshot-repaired');
});

test('K8: a node that stops during a check begins no repair', async () => {
  const {
    net,
    nodes: [node],
  } = await idleCluster();
  node.parts.check = () => Promise.resolve(node.snapshots.stop());
  node.parts.all.clear();
  await net.pass(3_000);
  expect(node.log.join()).not.toContain('snapshot-damaged');
});

test('K8: during a repair, ordinary entries cause no snapshot', async () => {
  const { net, nodes } = await idleCluster();
  for (const { parts } of nodes) parts.all.clear();
  await net.pass(3_000);
  await net.run(35, 37);
  expect(nodes[0].log.at(-1)).toContain('snapshot-damaged');
});
