/** `npm run sim`: the simulator. scripts/sim/main.ts defines its arguments. */
import { runCompiled } from './lib/run.mjs';

await runCompiled('simulator', 'scripts/sim', 'sim');
