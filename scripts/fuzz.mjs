/** `npm run fuzz`: the fuzzer. scripts/fuzz/main.ts defines its arguments. */
import { runCompiled } from './lib/run.mjs';

await runCompiled('fuzzer', 'scripts/fuzz', 'fuzz');
