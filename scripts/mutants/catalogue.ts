/** All mutants. */
import { GUARANTEE_MUTANTS } from './by-guarantees.ts';
import { LOCK_MUTANTS } from './by-locks.ts';
import { MESSAGE_MUTANTS } from './by-messages.ts';
import { SCENARIO_MUTANTS } from './by-scenarios.ts';
import { SEED_MUTANTS } from './by-seeds.ts';
import { TEST_MUTANTS } from './by-tests.ts';
import { MutantError, type Mutant } from './mutant.ts';
import { VERSION_MUTANTS } from './by-versions.ts';

export const MUTANTS: readonly Mutant[] = [
  ...SCENARIO_MUTANTS,
  ...SEED_MUTANTS,
  ...LOCK_MUTANTS,
  ...TEST_MUTANTS,
  ...MESSAGE_MUTANTS,
  ...GUARANTEE_MUTANTS,
  ...VERSION_MUTANTS,
];

/** @throws MutantError */
export function mutantNamed(name: string): Mutant {
  const found = MUTANTS.find((one) => one.name === name);
  if (found === undefined) throw new MutantError(`there is no mutant ${name}`);
  return found;
}
