/**
 * F1, F6: whole nodes catch up soon, whatever they lack.
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { sparseAnswersAttack } from '../../../scripts/adversary/attacks/sparse-answers.ts';
import { catchUpCheck } from '../../../scripts/sim/simulator/catch-up-bound.ts';
import { LaggingCluster, NEEDS, NO_TRAITORS, type Traitors } from './lagging-cluster.ts';

const ENTRIES = 100;

const answersNothing: Traitors['make'] = () => ({
  onSend: (message) => (message.kind === 'entries' ? [] : [message]),
  onSendSnapshot: (frame) => (frame.kind === 'part' || frame.kind === 'headers' ? [] : [frame]),
});

test.for(NEEDS)(
  'F6: sparse answers delay a node that needs %s hardly more than silence',
  async (need) => {
    const catchUpMs = async (make: Traitors['make']): Promise<number> =>
      (await new LaggingCluster(need, { nodes: [0], make }).fallBehind(ENTRIES)).catchUpMs();
    const silentMs = await catchUpMs(answersNothing);
    expect(silentMs).toBeLessThan(5_000);
    expect(await catchUpMs(sparseAnswersAttack.make)).toBeLessThan(3 * silentMs + 3_000);
  },
);

test.for([
  ...NEEDS.map((need) => ({ need, protocol: 'tangaroa' }) as const),
  { need: 'entries', protocol: 'raft' } as const,
])(
  'F1: a node catches up soon after an outage in which no link closes: %o',
  async ({ need, protocol }) => {
    const cluster = await new LaggingCluster(need, NO_TRAITORS, { protocol }).fallBehind(ENTRIES);
    const { world, victim } = cluster;
    world.network.holdsMs = (from) => (from === victim.id ? Infinity : 0);
    victim.start();
    await cluster.run(15_000);
    world.network.holdsMs = null;
    expect(await cluster.catchUpMs()).toBeLessThan(4_000);
  },
);

test.for([false, true])(
  'the bound on catching up reports a node that stays behind: %s',
  async (isMute) => {
    const cluster = await new LaggingCluster('entries', NO_TRAITORS, {
      isChecked: true,
    }).fallBehind(3);
    const { world, victim } = cluster;
    world.network.holdsMs = (from) => (isMute && from === victim.id ? Infinity : 0);
    victim.start();
    world.watch = catchUpCheck(world);
    await cluster.write(1);
    const outcome = await cluster.run(12_000).then(() => 'in time', String);
    expect(outcome).toContain(isMute ? 'n4 has not caught up' : 'in time');
  },
);

test('the bound on catching up reports a node that downloads forever', async () => {
  const cluster = await new LaggingCluster('a snapshot', NO_TRAITORS, {
    isChecked: true,
  }).fallBehind(ENTRIES);
  const { world, victim } = cluster;
  const { parts } = victim.directory;
  const { files } = world.nodes[0]!.directory.parts;
  expect(files.size).toBeGreaterThan(0);
  const check = catchUpCheck(world);
  // The node's disk gains and loses a whole snapshot at each step, and the node never applies it.
  world.watch = () => {
    for (const content of [files, new Map<never, never>()]) {
      parts.load(content);
      check();
    }
  };
  await cluster.write(1);
  await expect(cluster.run(20_000)).rejects.toThrow('n4 has not caught up');
});
