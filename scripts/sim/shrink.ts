/** Simplifies a failing seed: leaves out features while the same checker still fails. */
import type { SimPlanOverrides, SimPlan } from './simulator/plan.ts';
import { SIM_FEATURES } from './simulator/features.ts';
import { SIM_MODES } from './simulator/modes.ts';
import { randomSimPlan } from './simulator/random-plan.ts';
import { SimFailure } from './simulator/run.ts';

export interface ShrunkRun {
  readonly fixed: SimPlanOverrides;
  readonly failure: SimFailure;
}

/** The simplest failing run after leaving out one feature after another; null if the seed does not fail. */
export async function shrink(
  seed: number,
  fixed: SimPlanOverrides,
  say: (text: string) => void,
  run: (fixed: SimPlanOverrides) => Promise<unknown>,
): Promise<ShrunkRun | null> {
  let best = await failureOf(run(fixed));
  if (best === null) return null;
  let smallest = fixed;
  for (;;) {
    const smaller = candidates(randomSimPlan(seed, smallest), smallest);
    let found = false;
    for (const candidate of smaller) {
      const failure = await failureOf(run(candidate));
      if (failure?.checker !== best.checker) continue;
      say(failure.replay);
      best = failure;
      smallest = candidate;
      found = true;
      break;
    }
    if (!found) return { fixed: smallest, failure: best };
  }
}

async function failureOf(run: Promise<unknown>): Promise<SimFailure | null> {
  try {
    await run;
    return null;
  } catch (error) {
    if (error instanceof SimFailure) return error;
    throw error;
  }
}

/** The features that could be left out next. Those that simplify the trace most come first. */
function candidates(plan: SimPlan, fixed: SimPlanOverrides): readonly SimPlanOverrides[] {
  const hasStorm = SIM_MODES[fixed.mode.name].options.includes('storm');
  const shorter = Math.floor(plan.stormMs / 2_000) * 1_000;
  const names = [
    ...Object.keys(SIM_FEATURES).filter((name) => SIM_FEATURES[name]?.isOn(plan) === true),
    ...[...plan.traitors, ...(plan.changes?.traitors ?? [])]
      .flatMap(({ attacks }) => attacks)
      .concat(plan.changes?.attacks ?? [], plan.snapshots?.attacks ?? [])
      .map(({ name }) => name),
  ];
  return [
    ...(hasStorm && shorter >= 1_000 ? [{ ...fixed, stormMs: shorter }] : []),
    ...[...new Set(names)].map((name) => ({ ...fixed, without: [...fixed.without, name] })),
  ];
}
