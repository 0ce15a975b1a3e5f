/** Plays each schedule in a new cluster. Only one that has led to a new state of the logs is healed, and extended. */
import { assert } from '../../../../src/base/assert.ts';
import { Random } from '../../../../src/base/random.ts';
import type { SimCluster } from '../cluster.ts';
import type { ClusterOutcome, SeedContext } from '../runtime.ts';
import { createTermsCluster, ScheduleRun } from './run.ts';
import { searchSchedules, type Schedule } from './schedule.ts';

export async function runSchedules({
  seed,
  mode,
  plan,
  runtime,
  play,
}: SeedContext): Promise<void> {
  assert(mode.name === 'terms', 'only this mode has schedules');
  const states = new Set<string>();
  const runOne = async (world: SimCluster, schedule: Schedule): Promise<ClusterOutcome> => {
    const run = new ScheduleRun(world, schedule);
    const state = await run.playTerms();
    const isNew = !states.has(state);
    states.add(state);
    if (isNew) await run.recover(new Random(seed ^ world.network.schedule));
    const faults = new Map([
      ['schedules', 1],
      ['schedules with a new state', Number(isNew)],
      ['switches of chains', run.switches],
    ]);
    return { faults };
  };
  const reachesNewState = async (schedule: Schedule): Promise<boolean> => {
    const known = states.size;
    await play((world) => runOne(world, schedule), {
      world: createTermsCluster(plan, seed, runtime),
      mode: { name: 'terms', terms: schedule },
    });
    return states.size > known;
  };
  if (typeof mode.terms === 'number') await searchSchedules(mode.terms, reachesNewState);
  else await reachesNewState(mode.terms);
}
