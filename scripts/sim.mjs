/** `npm run sim`: the simulator. test/tools/simulator/main.ts defines its arguments. */
import { runCompiled } from './run.mjs';

await runCompiled('simulator', 'test/tools/simulator', 'sim');
