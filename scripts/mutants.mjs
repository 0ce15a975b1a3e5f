/** `npm run mutants`: the mutation tests. scripts/mutants/main.ts defines their arguments. */
import { runCompiled } from './lib/run.mjs';

await runCompiled('mutant runner', 'scripts/mutants', 'mutants');
