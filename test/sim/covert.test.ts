/**
 * Tests that the attacks of covert seeds take place, and that their checkers report real harm.
 *
 * @module-tag long
 */
import { afterEach, expect, test, vi } from 'vitest';
import { Random } from '../../src/base/random.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import type { TangaroaState } from '../../src/consensus/tangaroa/state.ts';
import { SharedReplySender } from '../../src/replica/clients/shared-replies.ts';
import { COVERT_ATTACKS } from '../../scripts/adversary/attacks/variants.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import { ClientTrafficChecker } from '../../scripts/sim/simulator/checkers/client-traffic.ts';
import { assertIdleTraffic } from '../../scripts/sim/simulator/checkers/idle-traffic.ts';
import { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import { EXCUSES } from '../../scripts/sim/simulator/covert/excuses.ts';
import type { SimCovertPlan } from '../../scripts/sim/simulator/plan.ts';
import { faultlessPlan } from './faultless-cluster.ts';

afterEach(() => void vi.restoreAllMocks());

/** Starts four nodes, whose first leader makes these attacks, and restarting programs. */
async function start(
  names: readonly string[],
  more: Partial<SimCovertPlan> = {},
): Promise<SimCluster> {
  const covert: SimCovertPlan = {
    faults: 'none',
    formatVersion: 2,
    firstCallMs: 0,
    startMsMax: 0,
    restartingPrograms: 2,
    ...more,
  };
  const attacks = names.map((name) => ({ name, trigger: { type: 'always' } }) as const);
  const traitors = [{ node: 0, attacks, twin: false, rollsBack: false }];
  const plan = {
    ...faultlessPlan(),
    watches: null,
    clients: 0,
    programs: covert.restartingPrograms,
    traitors,
    covert,
  };
  const world = new SimCluster(plan, new Random(1), NODE_RUNTIME);
  world.clients.traffic = new ClientTrafficChecker(world.context);
  for (const node of world.nodes) node.start();
  await NODE_RUNTIME.settled();
  await world.run(200);
  world.clients.resume();
  return world;
}

test('every attack takes place, and breaks nothing', async () => {
  const names = COVERT_ATTACKS.map(({ name }) => name);
  const world = await start(names);
  // Frames that overtake each other cause fetches.
  world.network.faults = { ...world.network.faults, delayMsMax: 30 };
  await world.run(1_500);
  world.node('n1' as NodeId).resign();
  await world.run(4_000);
  expect(new Set(world.protocol.adversary.exercised.keys())).toEqual(new Set(names));
  for (const { status } of world.honestNodes) expect(status.evidence).not.toEqual([]);
});

test("L2: voters that answer a leader's replays are reported", async () => {
  const replay = async (): Promise<void> => {
    const world = await start(['old-requests']);
    await world.run(1_000);
    world.clients.pause();
    await world.run(10_000);
  };
  await replay();
  vi.spyOn(SharedReplySender.prototype, 'send').mockReturnValue(new Set());
  await expect(replay()).rejects.toThrow('client traffic:');
});

test('a failed call is excused only if its timeout is below the advised one', async () => {
  const world = await start([], { restartingPrograms: 8 });
  world.network.splits = () => true;
  await expect(world.run(20_000)).rejects.toThrow('timely calls: a call with a timeout of 7000 ms');
  expect(world.clients.tallies[EXCUSES.shortTimeout]).toBeGreaterThan(0);
});

test('S1: a leader that orders nothing is replaced, although two voters are distant from the client', async () => {
  const world = await start(['censor'], { formatVersion: 1, restartingPrograms: 1 });
  const { network, clients } = world;
  network.lagMs = new Map(['n3', 'n4'].map((id) => [`${id}>${clients.honest[0]?.id}`, 20]));
  await world.run(60_000, () => world.elections.size > 1);
  expect(world.elections.size).toBe(2);
});

function resendEvidence(state: TangaroaState): void {
  state.evidenceQueuedAtMs = -Infinity;
}

function hastenHeartbeat({ role }: TangaroaState): void {
  if (role.type === 'leader') role.lastAppendMs = -Infinity;
}

test.each([
  ['large evidence', 'large-evidence', resendEvidence, 25_000, /sends \d+ large pieces/u],
  ['small evidence', 'equivocate-one', resendEvidence, 5_000, /sends \d+ pieces/u],
  ['heartbeats', 'silent', hastenHeartbeat, 25, /never had a traitor sends [1-9]/u],
])('V4: idle nodes that send %s too often are reported', async (_, attack, harm, everyMs, text) => {
  const world = await start([attack]);
  await world.run(600);
  world.clients.pause();
  const repeat = (): void => {
    for (const { core } of world.honestNodes)
      if (core?.protocol === 'tangaroa') harm(core.core.state);
    world.scheduler.after(everyMs, repeat);
  };
  repeat();
  await expect(assertIdleTraffic(world, NODE_RUNTIME)).rejects.toThrow(text);
});
