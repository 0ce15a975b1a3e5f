/** `npm run bench`: the benchmark. bench/arguments.ts defines its arguments. */
import { runCompiled } from './lib/run.mjs';

await runCompiled('benchmark', 'bench', 'bench');
