/** Looks for a seed, and then for a scenario, that detects a mutant. It is bundled with the mutant's source. */
import { parentPort, workerData } from 'node:worker_threads';
import { InvariantViolation } from '../sim/simulator/checkers/checker.ts';
import { NO_PLAN_OVERRIDES, type SimPlanOverrides } from '../sim/simulator/plan.ts';
import { runSeed, SimFailure } from '../sim/simulator/run.ts';
import { runScenario } from '../sim/scenario/run.ts';
import { NODE_RUNTIME } from '../sim/node-runtime.ts';

export interface MutantJob {
  readonly from: number;
  readonly seeds: number;
  readonly fixed: Partial<SimPlanOverrides>;
  /** The scenarios to run after the seeds. */
  readonly scenarios: readonly { readonly name: string; readonly text: string }[];
}

export type MutantResult =
  | {
      readonly type: 'killed';
      /** The seed or the scenario. */
      readonly where: string;
      /** The checker that detected the mutant. */
      readonly checker: string;
      readonly text: string;
    }
  | { readonly type: 'survived' }
  /** The run threw an error, or hung. This proves nothing, because no checker failed. */
  | { readonly type: 'broke'; readonly text: string };

/** A result, or the seed or scenario that runs next. */
export type MutantWorkerMessage = MutantResult | { readonly type: 'at'; readonly where: string };

function say(word: MutantWorkerMessage): void {
  parentPort?.postMessage(word);
}

async function tries(where: string, run: () => Promise<unknown>): Promise<MutantResult | null> {
  say({ type: 'at', where });
  try {
    await run();
    return null;
  } catch (error) {
    const isVerdict = error instanceof InvariantViolation || error instanceof SimFailure;
    if (!isVerdict || error.checker === 'error') throw error;
    return { type: 'killed', where, checker: error.checker, text: error.message };
  }
}

async function hunt({ from, seeds, fixed, scenarios }: MutantJob): Promise<MutantResult> {
  const plan = { ...NO_PLAN_OVERRIDES, ...fixed };
  for (let seed = from; seed < from + seeds; seed++) {
    const result = await tries(String(seed), () => runSeed(seed, NODE_RUNTIME, plan));
    if (result !== null) return result;
  }
  for (const { name, text } of scenarios) {
    const result = await tries(name, async () => runScenario(text, name));
    if (result !== null) return result;
  }
  return { type: 'survived' };
}

say(await hunt(workerData as MutantJob));
