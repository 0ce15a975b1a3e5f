/** S1, S4, G7: a cluster without a faulty node neither crashes nor holds elections. Calm seeds search for more cases. */
import { expect, test, vi } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { Random } from '../../src/base/random.ts';
import type { ClientId, NodeId } from '../../src/consensus/model/ids.ts';
import { EntryExecutor } from '../../src/machine/executor.ts';
import type { ConfigurationChanger } from '../../scripts/sim/simulator/changes/next-change.ts';
import { replaceVoters } from '../../scripts/sim/simulator/changes/next-node-change.ts';
import { InvariantViolation } from '../../scripts/sim/simulator/checkers/checker.ts';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';
import { runSeed } from '../../scripts/sim/simulator/run.ts';
import { STATEMENT_CODE } from '../../src/consensus/model/signing.ts';
import { encodeClientMessage } from '../../src/wire/client.ts';
import { encodeCommands, makeRequest } from '../../src/wire/request.ts';
import { faultlessCluster, leaderOf, reconfigurationPlanWith } from './faultless-cluster.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import { TimedCluster } from './timed-cluster.ts';

const FOLLOWERS = ['n3', 'n4'] as NodeId[];

/** A cluster with one honest client, and a function that sends requests under the key of a second one. */
async function withSecondClient() {
  const cluster = new TimedCluster({ programs: 1 });
  cluster.delay = ({ kind }) => (kind === 'reply' ? 100 : 1);
  const { world } = cluster;
  const { clients } = world.genesis.configuration;
  const client = clients.find(({ id }) => world.kindOf(id) === 'program')?.id as ClientId;
  const repliers = new Set<NodeId>();
  world.clients.receiveFor(client, {
    received: (from, [, kind]) => kind === STATEMENT_CODE['client-reply'] && repliers.add(from),
    closed: () => undefined,
  });
  const send = (to: readonly string[], first: number, bytes = 1): void => {
    const commands = [new Uint8Array(bytes)];
    const commandsDigest = world.context.digest(encodeCommands(commands));
    const numbers = { first: BigInt(first), acknowledged: BigInt(first - 1), count: 1 };
    const statement = { kind: 'client-request', client, ...numbers, commandsDigest } as const;
    const signature = world.protocol.makeClientSigner(client)(statement);
    const request = makeRequest(statement, signature, commands, world.context);
    const frame = encodeClientMessage({ kind: 'client-request', request });
    for (const node of to) world.clients.send(client, node as NodeId, frame);
  };
  await cluster.start();
  return { cluster, world, send, repliers };
}

test('S4, C2: followers that have restarted answer a repeated request, and do not suspect the leader', async () => {
  const { cluster, world, send, repliers } = await withSecondClient();
  send(['n1'], 1);
  for (const id of FOLLOWERS) {
    await cluster.run(1_200);
    cluster.kill(id);
    world.node(id).start();
  }
  await cluster.run(500);
  repliers.clear();
  send(world.nodeIds, 1);
  await cluster.run(2_000);
  expect([cluster.elections, repliers.size]).toEqual([0, 4]);
});

test(
  'S4, L2: large requests that the followers forward in vain depose nobody',
  { tags: 'long' },
  async () => {
    const { cluster, send } = await withSecondClient();
    cluster.delay = ({ kind }) => ({ reply: 100, forward: 20 })[kind as string] ?? 1;
    for (let first = 1; first <= 60; first++) {
      send(['n1'], first);
      send(['n2', ...FOLLOWERS], first, 1_000_000);
      await cluster.run(100);
    }
    expect([cluster.elections, cluster.debtMsMax]).toEqual([0, 0]);
  },
);

test('S1: a follower does not take its own pause for silence of the leader', async () => {
  const world = await faultlessCluster(reconfigurationPlanWith());
  for (const id of FOLLOWERS) {
    world.node(id).pause();
    await world.run(world.scheduler.nowMs + 1_000);
    world.node(id).resume();
    await world.run(world.scheduler.nowMs + 500);
  }
  expect([world.elections.size, leaderOf(world).status.suspicions]).toEqual([1, []]);
});

test('G7, S4: a change completes although the capacity has less than a largest request for each next voter', async () => {
  const world = await faultlessCluster(reconfigurationPlanWith('n5'));
  const withCapacity = (requests: number): ConfigurationChanger => {
    const capacityBytes = requests * limits.requestBytesMax;
    return ({ parameters }) => ({ parameters: { ...parameters, capacityBytes } });
  };
  const { administrator } = world.clients;
  for (const change of [withCapacity(8), withCapacity(4), replaceVoters([], ['n5' as NodeId])]) {
    administrator?.conclude(change);
    await world.run(world.scheduler.nowMs + 5_000, () => administrator?.idle === true);
  }
  expect(world.history.configuration.voters).toHaveLength(5);
});

test('negative control: a calm seed fails if its leader crashes', async () => {
  const running = runSeed(
    8,
    NODE_RUNTIME,
    { ...NO_PLAN_OVERRIDES, mode: { name: 'calm' } },
    (world) => world.scheduler.after(1_000, () => leaderOf(world).crash(new Random(1))),
  );
  await expect(running).rejects.toMatchObject({ checker: 'calm' });
});

test(
  'negative control: a calm seed fails if entries are not metered',
  { tags: 'long' },
  async () => {
    for (const name of ['execute', 'apply'] as const) {
      const real = Reflect.get(EntryExecutor.prototype, name) as EntryExecutor['apply'];
      vi.spyOn(EntryExecutor.prototype, name).mockImplementation(function (
        this: EntryExecutor,
        ...[entry, executed]: Parameters<EntryExecutor['apply']>
      ) {
        return real.call(this, { ...entry, isMetered: false }, executed);
      });
    }
    const running = runSeed(43, NODE_RUNTIME, { ...NO_PLAN_OVERRIDES, mode: { name: 'calm' } });
    await expect(running).rejects.toThrow('calm: one entry or query stalls');
  },
);

test(
  'a violation that a node catches fails the seed, even in its directed ending',
  { tags: 'long' },
  async () => {
    const quick = { nodes: 4, traitors: 0, stormMs: 200, healedDelayMs: 3, without: ['etcd'] };
    const fixed = { ...NO_PLAN_OVERRIDES, ...quick, changes: true, snapshots: true };
    let isEnding = false;
    const running = runSeed(2, NODE_RUNTIME, fixed, ({ checkers }) =>
      checkers.add({
        name: 'snapshots',
        finished: () => void (isEnding = true),
        partsDeleted: () => {
          if (isEnding) throw new InvariantViolation('snapshots', 'planted');
        },
      }),
    );
    await expect(running).rejects.toMatchObject({ broken: 'snapshots: planted' });
  },
);
