/** G5: a new node replays ended epochs, whose keys an attacker may have collected. */
import { expect, test } from 'vitest';
import { memberOf } from '../../src/consensus/model/configuration.ts';
import type { Epoch } from '../../src/consensus/model/ids.ts';
import { participant, STANDBY, VOTERS } from './cluster.ts';
import { clusterWithReplacedKeys, newCluster, submitChange } from './founding.ts';
import { World } from './world.ts';

const genuine = await clusterWithReplacedKeys();

/** Starts the standby, and returns its epoch and state a moment later. */
async function join(world: World): Promise<object> {
  await world.start(STANDBY);
  await world.run(1_000);
  const { host } = world.node(STANDBY)!;
  const outcome = await Promise.race([host.stopped, Promise.resolve('running')]).catch(
    (error: unknown) => (error as Error).cause,
  );
  return { epoch: host.status().core.epoch, outcome };
}

test('G5: a new node passes through the epochs that it was given', async () => {
  const { id, secretKey } = participant(genuine, STANDBY);
  const participants = new Map(genuine.participants).set(STANDBY, { id, secretKey });
  const world = await World.of({ ...genuine, participants }, VOTERS);
  expect(await join(world)).toEqual({ epoch: 2, outcome: 'running' });
});

test('G5, execution 5: former keys lead a new node into no other epoch', async () => {
  const forged = newCluster('tangaroa');
  const world = await World.of(forged, VOTERS);
  await world.run(100);
  const { configuration } = forged.genesis;
  const standby = memberOf(genuine.epochs.configuration, STANDBY)!;
  const members = [...configuration.members, standby];
  submitChange(world, { ...configuration, epoch: 1 as Epoch, standbys: [standby.id], members });
  await world.run(300);
  // Only nodes that start later know these epochs.
  for (const proof of genuine.proofs) forged.epochs.add(proof);
  expect(await join(world)).toEqual({ epoch: 0, outcome: 'forked' });
});
