/** The plan of a catch-up seed. Sizes are those of real nodes, because the bounds on fetches and memory are in bytes. */
import type { Random } from '../../../../src/base/random.ts';
import { DEFAULT_SNAPSHOT_SIZES } from '../../../../src/replica/snapshots/ports.ts';
import { FREQUENT_SNAPSHOTS, reconfigurationPlanWith, withoutFaults } from '../faultless-plan.ts';
import type { SimCatchUpPlan, SimPlan } from '../plan.ts';

const ATTACKS = ['no-parts', 'wrong-parts', 'sparse-answers', 'poisoned-fetch', 'part-flood'];

/** Turns a plan without traitors into that of a catch-up seed. */
export function toCatchUpPlan(plan: SimPlan, random: Random): SimPlan {
  const attack = random.chance(1, 3) ? random.pick(ATTACKS) : null;
  // The slower the link, the more of it carries copies of answers that were overdue (F1).
  const [linkBytesPerMs, loadPercentMax] = random.pick([
    [1_000, 50],
    [2_500, 60],
  ] as const);
  const catchUp: SimCatchUpPlan = {
    linkBytesPerMs,
    distanceMs: random.pick([1, 1, 25]),
    loadPercent: random.between(30, loadPercentMax),
    valueBytes: random.pick([50_000, 100_000, 400_000]),
    stateBytes: random.pick([1, 4]) * 1_000_000,
    absence: random.pick(['crash', 'crash', 'partition', 'new learner', 'new standby']),
    absenceMs: random.between(1_000, random.pick([4_000, 15_000])),
    backupEveryMs: random.pick([null, null, 2_000]),
    incident:
      attack === null
        ? random.pick([null, 'silent peer', 'election', 'crash of another voter'])
        : null,
    isFair: random.chance(2, 3),
  };
  return withCatchUp(plan, catchUp, attack);
}

/** The second node makes the attack. */
export function withCatchUp(
  plan: SimPlan,
  catchUp: SimCatchUpPlan,
  attack: string | null,
): SimPlan {
  const attacks = attack === null ? [] : [{ name: attack, trigger: { type: 'always' } as const }];
  return {
    ...withoutFaults(plan),
    catchUp,
    traitors: attack === null ? [] : [{ node: 1, attacks, twin: false, rollsBack: false }],
    changes: reconfigurationPlanWith(`n${plan.nodes + 1}`),
    snapshots: { ...FREQUENT_SNAPSHOTS, sizes: DEFAULT_SNAPSHOT_SIZES },
    watches: null,
  };
}
