/** K2, K4, K6: tests that a node which is behind can get either the entries or a state. */
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import type { Member } from '../../../src/consensus/model/configuration.ts';
import type { LogIndex } from '../../../src/consensus/model/ids.ts';
import type { BaseRecord } from '../../../src/consensus/model/record.ts';
import { makeTestCluster } from '../../fixtures-crypto.ts';
import { Net, nodes } from './nodes-with-states.ts';
import type { Node } from './nodes-with-states.ts';

type Four = [Node, Node, Node, Node];

const named = ({ cuts }: Node) => cuts.at(-1)?.checkpoints[0]?.statement.index;
const made = ({ log }: Node) => log.filter((line) => line.startsWith('snapshot: cut')).length;

/** Each of these nodes signs the snapshots at 32 and 48 before it hears that the first one is stable. */
async function signTwoAtOnce(net: Net, signers: readonly Node[]): Promise<void> {
  net.up.clear();
  for (let index = 21; index <= 48; index++) {
    for (const node of signers) node.apply(index);
    await net.settle();
  }
  for (const node of signers) await net.meet(node);
}

test('K4: a node deletes no more than its Checkpoints announce, or a peer would wait for those entries for ever', async () => {
  const net = new Net();
  const [away, ...others] = net.nodes as [Node, ...Node[]];
  await net.run(1, 20);
  await signTwoAtOnce(net, others);
  await net.meet(away);
  expect(away.took).toEqual([]);
  for (const { cuts } of others) expect(cuts.at(-1)?.header.index).toBe(16);
  net.up.delete(away.id);
  await net.run(49, 64);
  for (const { cuts } of others) expect(cuts.at(-1)?.header.index).toBe(48);
});

test('K4, G7, execution 25: in a joint epoch, nodes keep the entries that a ready node may lack', async () => {
  const net = new Net();
  const deleted = () => new Set(net.nodes.map(({ cuts }) => cuts.at(-1)?.header.index ?? 0));
  for (const node of net.nodes) node.enterNextEpoch({ target: nodes });
  await net.run(1, limits.readyLagMax);
  expect(deleted()).toEqual(new Set([0]));
  await net.run(limits.readyLagMax + 1, limits.readyLagMax + 32);
  expect(deleted()).toEqual(new Set([32]));
  for (const node of net.nodes) node.enterNextEpoch({ target: null });
  await net.run(limits.readyLagMax + 33, limits.readyLagMax + 48);
  expect(deleted()).toEqual(new Set([limits.readyLagMax + 32]));
});

test('K4: in a joint epoch, nodes still delete the entries below its first one', async () => {
  const net = new Net();
  for (const node of net.nodes) {
    while (node.epochs.current.header.index < 39) node.enterNextEpoch();
    node.enterNextEpoch({ target: nodes });
  }
  await net.run(1, 96);
  for (const { cuts } of net.nodes) expect(cuts.at(-1)?.header.index).toBe(32);
});

test('K4, G9: nodes keep the entries that a ready standby may lack', async () => {
  const net = new Net();
  const standby = makeTestCluster(5).configuration.members.find(
    ({ id }) => !nodes.includes(id),
  ) as Member;
  for (const node of net.nodes) {
    const members = [...node.epochs.configuration.members, standby];
    node.enterNextEpoch({ members, standbys: [standby.id] });
  }
  await net.run(1, 64);
  for (const node of net.nodes)
    expect(node.snapshots.status.snapshots).toMatchObject({ logFrom: 1, stable: { index: 64 } });
});

test('K4: the log names a stable snapshot that deletes nothing more, so that a restart keeps it', async () => {
  const net = new Net();
  const [joins, other] = net.nodes as Four;
  net.up.delete(joins.id);
  await net.run(1, 48);
  await net.meet(joins);
  await joins.install(other);
  for (const node of net.nodes) node.enterNextEpoch({ target: nodes });
  await net.run(49, 80);
  expect([joins.cuts.at(-1)?.header.index, named(joins)]).toEqual([48, 80]);
});

test.each([16, 32])(
  'K4: a snapshot at %i that ends while a later state is installed leaves the log as it is',
  async (slow) => {
    const net = new Net();
    const [late, other] = net.nodes as Four;
    await net.run(1, slow - 1);
    late.parts.stands = true;
    await net.run(slow, slow);
    late.parts.stands = false;
    for (let index = slow + 1; index <= slow + 32; index++) {
      for (const node of net.nodes) if (node !== late) node.apply(index);
      await net.settle();
    }
    await net.pass(1_000);
    await late.install(other, async () => {
      late.parts.goOn();
      await net.settle();
    });
    await net.settle();
    expect([late.cuts.at(-1)?.header.index, named(late)]).toEqual([slow + 32, slow + 32]);
  },
);

test('K4: a cut that had to wait never moves the beginning of the log back', async () => {
  const net = new Net();
  const [late] = net.nodes as Four;
  await net.run(1, 32);
  let end = (): void => undefined;
  late.catchingUp = new Promise((resolve) => (end = resolve));
  await net.run(33, 48);
  // D6: a node whose log has lost entries may install a state below its own.
  const { header, checkpoints } = late.cuts.at(-1) as BaseRecord;
  late.cuts.push({ header: { ...header, index: 40 as LogIndex }, checkpoints });
  end();
  await net.settle();
  expect(late.cuts.at(-1)?.header.index).toBe(40);
});

test('K6: a voter that deleted more than it had announced corrects this at its start', async () => {
  const net = new Net();
  const [away, ...others] = net.nodes as Four;
  await net.run(1, 20);
  await signTwoAtOnce(net, others);
  // Earlier releases cut the log here, although the Checkpoints say that it begins with 17.
  for (const node of others) {
    const { header, checkpoints } = node.cuts.at(-1) as BaseRecord;
    node.cuts.push({ header: { ...header, index: 32 as LogIndex }, checkpoints });
    node.restart();
  }
  await net.meet(away);
  expect(away.took).toEqual([48]);
});

/** A and B restart with different snapshots, and sign them in a new epoch. C is far behind, and L is silent. */
async function shareNoSnapshot(): Promise<Net> {
  const net = new Net();
  const [a, b, c, liar] = net.nodes as Four;
  net.up.delete(c.id);
  await net.run(1, 63);
  const hear = a.snapshots.peerFrame.bind(a.snapshots);
  a.snapshots.peerFrame = (from, frame) => (from === liar.id ? undefined : hear(from, frame));
  await net.run(64, 66);
  expect([named(a), named(b)]).toEqual([48, 64]);
  net.up.delete(liar.id);
  for (const node of [a, b]) node.restart();
  for (const node of [a, b, c]) node.enterNextEpoch();
  return net;
}

test('K2, execution 26: voters that share no snapshot make one where the log stands still, once', async () => {
  const net = await shareNoSnapshot();
  const [a, , c] = net.nodes as Four;
  const before = made(a);
  await net.meet(c);
  expect(c.took).toEqual([]);
  await net.pass(10_000);
  expect(c.took).toEqual([66]);
  expect([made(a) - before, made(c)]).toEqual([1, 0]);
});

test('K2: no further snapshot is made while entries are applied', async () => {
  const net = await shareNoSnapshot();
  const [a] = net.nodes as Four;
  const before = made(a);
  for (let index = 67; index < 72; index++) {
    await net.pass(1_000);
    await net.run(index, index);
  }
  expect(made(a)).toBe(before);
});

test('K2: each further attempt waits twice as long, until a snapshot is stable', async () => {
  const net = await shareNoSnapshot();
  const [a, b, c] = net.nodes as Four;
  const before = made(a);
  const writeSlowly = async (from: number, to: number) => {
    for (let index = from; index <= to; index++) {
      await net.run(index, index);
      await net.pass(5_000);
    }
  };
  await writeSlowly(67, 72);
  expect(made(a) - before).toBe(2);

  await net.pass(10_000);
  await net.meet(c);
  await c.install(b);
  await net.settle();
  expect(named(a)).toBeGreaterThan(66);

  net.up.delete(c.id);
  for (const node of [a, b]) node.enterNextEpoch();
  await writeSlowly(73, 73);
  expect(made(a) - before).toBe(4);
});

test('K2: a snapshot that fails is tried again, less and less often', async () => {
  const net = await shareNoSnapshot();
  const [a] = net.nodes as Four;
  a.unreadable = new Error('no disk');
  await net.pass(20_000);
  expect(a.log.filter((line) => line.startsWith('snapshot-failed'))).toHaveLength(3);
});

test.each([
  ['a quorum shares one', 50, 3],
  ['nobody has deleted entries', 10, 0],
])('K2: an idle cluster makes no snapshot if %s', async (_, entries, snapshots) => {
  const net = new Net();
  await net.run(1, entries);
  for (const node of net.nodes) node.enterNextEpoch();
  await net.pass(10_000);
  for (const node of net.nodes) expect(made(node)).toBe(snapshots);
});
