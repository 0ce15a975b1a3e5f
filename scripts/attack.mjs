/** `npm run attack`: the attack lab. scripts/attack/arguments.ts defines its arguments. */
import { runCompiled } from './lib/run.mjs';

await runCompiled('attack lab', 'scripts/attack', 'attack');
