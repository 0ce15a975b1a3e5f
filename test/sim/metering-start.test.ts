/** A9: which leaders the voters refuse before the log has a metered batch. */
import { expect, test, vi } from 'vitest';
import { Random } from '../../src/base/random.ts';
import type { ClientId, NodeId } from '../../src/consensus/model/ids.ts';
import type { PeerFeature } from '../../src/replica/ports.ts';
import { openClientInSimulator } from '../../scripts/sim/simulator/clients/library.ts';
import * as ports from '../../scripts/sim/simulator/node/process-ports.ts';
import { TimedCluster } from './timed-cluster.ts';

const MINUTE_MS = 60_000;

/** Four nodes without a write. `looksOlder` says whether a node has missed a peer's announcement of metering. */
async function idleCluster(looksOlder: (peer: string, to: string) => boolean) {
  let skippedMs = 0;
  const createClock = ports.simulatedProcessClock;
  vi.spyOn(ports, 'simulatedProcessClock').mockImplementation((deps, process) => {
    const clock = createClock(deps, process);
    return {
      ...clock,
      now: () => ({ ...clock.now(), monotonicMs: clock.now().monotonicMs + skippedMs }),
    };
  });
  const cluster = new TimedCluster();
  const { world } = cluster;
  const peersOf = world.network.peersOf.bind(world.network);
  const knows = new Set<PeerFeature>(['sessions']);
  world.network.peersOf = (self) =>
    new Map(
      [...peersOf(self)].map(([id, link]) => [
        id,
        looksOlder(id, self) ? { ...link, knows } : link,
      ]),
    );
  for (const node of world.nodes) node.start();
  const client = openClientInSimulator(cluster.clientIds[0] as ClientId, world);
  await cluster.run(1_000);
  return {
    cluster,
    async skip(minutes: number): Promise<void> {
      skippedMs += minutes * MINUTE_MS;
      await cluster.run(500);
    },
    async restart(id: string): Promise<void> {
      world.node(id as NodeId).crash(new Random(1));
      world.node(id as NodeId).start();
      await cluster.run(3_000);
    },
    /** Writes once, and returns the number of elections that this took. */
    async write(): Promise<number> {
      const before = cluster.elections;
      let isDone = false;
      void client.put('key', 'value', { timeoutMs: MINUTE_MS }).then(() => (isDone = true));
      await cluster.run(MINUTE_MS / 2, () => isDone);
      expect(isDone).toBe(true);
      await cluster.run(500);
      return cluster.elections - before;
    },
    stages: (): readonly string[] => cluster.states.map(({ metering }) => metering),
  };
}

test('A9: after idle hours, voters accept a restarted leader that waits for a node which is down', async () => {
  const restarted = new Set<string>();
  const idle = await idleCluster((peer, to) => peer === 'n4' && restarted.has(to));
  await idle.skip(180);
  idle.cluster.kill('n4' as NodeId);
  for (const id of ['n2', 'n1']) {
    restarted.add(id);
    await idle.restart(id);
  }
  expect(idle.cluster.leader).toBe('n2');
  expect(await idle.write()).toBe(0);
  await idle.skip(59);
  expect(await idle.write()).toBe(0);
  expect(idle.stages()).toEqual(['off', 'off', 'allowed']);
  await idle.skip(10);
  expect(await idle.write()).toBe(0);
  expect(idle.stages()).toEqual(['required', 'required', 'required']);
});

test('A9: voters replace a leader that never meters, and its successor meters', async () => {
  const idle = await idleCluster((_, to) => to === 'n1');
  await idle.skip(64);
  expect(await idle.write()).toBe(0);
  await idle.skip(2);
  expect(await idle.write()).toBe(1);
  expect(new Set(idle.stages())).toEqual(new Set(['required']));
});

test('A9: nodes report the deadline of an older peer until the first metered batch', async () => {
  const idle = await idleCluster((peer) => peer === 'n4');
  const report = () => idle.cluster.world.node('n2' as NodeId).poll();
  await idle.skip(20);
  const { upgrade, clockMs = 0 } = report() ?? {};
  expect(upgrade?.outdated).toEqual(['n4']);
  expect(((upgrade?.deadlineMs ?? 0) - clockMs) / MINUTE_MS).toBeCloseTo(40, 0);
  await idle.skip(40);
  await idle.write();
  expect(report()).not.toHaveProperty('upgrade');
});
