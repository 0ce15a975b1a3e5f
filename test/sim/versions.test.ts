/**
 * A11: tests a switch of versions beside snapshots, convictions and rollbacks, and that its checker reports real harm.
 *
 * @module-tag long
 */
import { expect, test, vi } from 'vitest';
import type { Epoch } from '../../src/consensus/model/ids.ts';
import { addRandomStandby } from '../../scripts/sim/simulator/changes/next-node-change.ts';
import type { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import { truncateAndRestart } from '../../scripts/sim/simulator/final-restart.ts';
import { convergeOrThrow } from '../../scripts/sim/simulator/liveness.ts';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';
import { runSeed } from '../../scripts/sim/simulator/run.ts';
import { switchTo } from '../../scripts/sim/simulator/versions/operator.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import {
  FREQUENT_SNAPSHOTS,
  leaderOf,
  reconfigurationPlanWith,
  versionedCluster,
} from './faultless-cluster.ts';

async function runUntil(world: SimCluster, isReached: () => boolean): Promise<void> {
  await world.run(world.scheduler.nowMs + 60_000, isReached);
  expect(isReached(), String(isReached)).toBe(true);
}

async function switchVersion(world: SimCluster, version: number): Promise<void> {
  world.clients.administrator?.conclude(switchTo(version));
  await runUntil(world, () => world.history.configuration.machineVersion === version);
}

async function finish(world: SimCluster): Promise<void> {
  await world.run(world.scheduler.nowMs + 1_000);
  world.clients.pause();
  await convergeOrThrow(world);
  await truncateAndRestart(world);
  world.checkers.finished();
}

test('seeds have switches, rollbacks that stop nodes, and lies', async () => {
  const fixed = { ...NO_PLAN_OVERRIDES, mode: { name: 'versions' }, traitors: 1 } as const;
  const seen = new Set<string>();
  for (const seed of [1, 2, 3, 4]) {
    const { faults } = await runSeed(seed, NODE_RUNTIME, fixed);
    expect(faults['switches']).toBeGreaterThan(0);
    for (const name of Object.keys(faults)) seen.add(name);
  }
  const wanted = ['rollbacks', 'stops for a version', 'false reports of versions'];
  expect([...seen]).toEqual(expect.arrayContaining([...wanted, 'switches refused']));
});

test('the checker reports honest nodes that all keep the former code', async () => {
  const [world, { programs }] = await versionedCluster();
  const first = programs.programOf(world.nodeIds[0]!).versions!.get(1)!;
  vi.spyOn(programs, 'programOf').mockImplementation(() =>
    Object.assign(first, { versions: new Map([1, 2].map((version) => [version, first])) }),
  );
  for (const node of world.nodes) node.crash(world.random);
  for (const node of world.nodes) node.start();
  await expect(switchVersion(world, 2).then(() => finish(world))).rejects.toThrow(
    /^versions: .* by version 1, not 2/u,
  );
});

test('snapshots of the entries around a switch agree, and a node without the former version installs one', async () => {
  const sizes = { ...FREQUENT_SNAPSHOTS.sizes, spacingBytesMin: 1e9 };
  const [world, { programs }] = await versionedCluster({
    snapshots: { ...FREQUENT_SNAPSHOTS, sizes },
  });
  const signed = new Set<number>();
  world.checkers.add({
    name: 'assert',
    signed: (_, { statement }) => {
      if (statement.kind === 'checkpoint') signed.add(statement.index);
    },
  });
  const absent = world.nodes.find((node) => node !== leaderOf(world))!;
  absent.crash(world.random);
  world.clients.pause();
  await world.run(world.scheduler.nowMs + 1_000);
  const next = world.checkers.agreement.highest + 1;
  world.isBackupDue = (index) => index === next || (index > next + 4 && index % 4 === 0);
  await switchVersion(world, 2);
  expect(world.history.entryOf(1 as Epoch).header.index).toBe(next);
  world.clients.resume();
  await runUntil(world, () => leaderOf(world).logFrom > next);
  expect(signed).toContain(next);

  programs.deploy(absent.id, [2]);
  absent.install(world.history.proofsAfter(0 as Epoch));
  absent.start();
  await runUntil(world, () => absent.status.applied > next);
  expect(world.checkers.tallies['states fetched']).toBeGreaterThan(0);
  await finish(world);
});

test('G10: a voter that was convicted before a switch is replaced after it, and the version stays', async () => {
  const attacks = [{ name: 'contradict', trigger: { type: 'always' } }] as const;
  const [world] = await versionedCluster({
    changes: { ...reconfigurationPlanWith('m1'), replacesConvicted: true },
    traitors: [{ node: 3, attacks, twin: false, rollsBack: false }],
  });
  await runUntil(world, () => leaderOf(world).status.evidence.length > 0);
  await switchVersion(world, 2);
  await runUntil(world, () => world.clients.administrator?.idle === true);
  world.clients.administrator?.conclude(addRandomStandby);
  await runUntil(world, () => world.history.configuration.suspended.length > 0);
  expect(world.history.configuration).toMatchObject({ suspended: ['n4'], machineVersion: 2 });
  await finish(world);
});

test('a cluster halts while two of four programs lack the version, and loses nothing', async () => {
  const [world, { programs }] = await versionedCluster();
  const old = world.nodes.filter((node) => node !== leaderOf(world)).slice(0, 2);
  const deploy = (versions: readonly number[] | null): void => {
    for (const node of old) {
      node.crash(world.random);
      programs.deploy(node.id, versions);
      node.start();
    }
  };
  deploy([1]);
  await switchVersion(world, 2);
  await world.run(world.scheduler.nowMs + 5_000);
  expect(old.map(({ up }) => up)).toEqual([false, false]);
  expect(world.checkers.agreement.highest).toBe(world.history.entryOf(1 as Epoch).header.index);
  deploy(null);
  await finish(world);
});
