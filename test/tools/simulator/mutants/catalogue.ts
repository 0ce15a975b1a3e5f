/** All mutants. */
import { BY_SCENARIOS } from './by-scenarios.ts';
import { BY_SEEDS, OPEN } from './by-seeds.ts';
import type { Mutant } from './mutant.ts';

export const MUTANTS: readonly Mutant[] = [...BY_SCENARIOS, ...BY_SEEDS, ...OPEN];
