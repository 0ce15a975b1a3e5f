/** `npm run sim -- --contrast`: shows what one traitor can do to plain Raft. */
import { runSeed, SimFailure } from './simulator/run.ts';
import type { SimPlanOverrides } from './simulator/plan.ts';
import { getRaftAttackByName } from '../adversary/raft/catalogue.ts';
import {
  VISIBLE_ERROR_CHECKERS,
  CONTRAST_ATTACKS,
  raftPlanOverrides,
  tangaroaPlanOverrides,
  type ContrastAttack,
} from './contrast.ts';
import { NODE_RUNTIME } from './node-runtime.ts';
import { RULES_LEGEND } from './summary.ts';

/** How many seeds with a traitor Tangaroa must pass for each attack. */
const TANGAROA_SEEDS = 5;

/** The first seed with a failure that `counts`; null if there is none. */
async function firstFailure(
  fixed: SimPlanOverrides,
  seeds: number,
  counts: (failure: SimFailure) => boolean,
): Promise<{ readonly seed: number; readonly failure: SimFailure } | null> {
  for (let seed = 1; seed <= seeds; seed++) {
    try {
      await runSeed(seed, NODE_RUNTIME, fixed);
    } catch (error) {
      if (!(error instanceof SimFailure)) throw error;
      if (counts(error)) return { seed, failure: error };
    }
  }
  return null;
}

/** Writes the report. Returns true if every attack breaks plain Raft, and none breaks Tangaroa. */
export async function reportContrast(write: (text: string) => void): Promise<boolean> {
  write('One node lies, in clusters of a size at which Tangaroa tolerates one.\n');
  write(RULES_LEGEND);
  let isAsExpected = true;
  for (const lie of CONTRAST_ATTACKS) isAsExpected = (await reportLie(lie, write)) && isAsExpected;
  return isAsExpected;
}

async function reportLie(lie: ContrastAttack, write: (text: string) => void): Promise<boolean> {
  const { name, nodes, seeds, counterparts } = lie;
  write(`\n${name}: one of ${nodes} nodes ${getRaftAttackByName(name).tries}\n`);
  const raft = await firstFailure(raftPlanOverrides(lie), seeds, ({ checker }) =>
    VISIBLE_ERROR_CHECKERS.has(checker),
  );
  write(
    raft === null
      ? `  plain Raft  nothing broke in ${seeds} seeds\n`
      : `  plain Raft  seed ${raft.seed}: ${raft.failure.broken}\n              ${raft.failure.replay}\n`,
  );
  const tangaroa = await firstFailure(tangaroaPlanOverrides(lie), TANGAROA_SEEDS, () => true);
  const tried = counterparts.join(', ');
  write(
    tangaroa === null
      ? `  Tangaroa    nothing broke in ${TANGAROA_SEEDS} seeds (${tried})\n`
      : `  Tangaroa    seed ${tangaroa.seed}: ${tangaroa.failure.broken}\n              ${tangaroa.failure.replay}\n`,
  );
  return raft !== null && tangaroa === null;
}
