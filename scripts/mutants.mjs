/** `npm run mutants`: compiles the simulator, and runs mutants. test/tools/simulator/mutants/main.ts defines the arguments. */
import process from 'node:process';
import { root, run, runTool } from './run.mjs';

const { status, output } = await runTool('typescript/bin/tsc', [
  '-p',
  'test/tools/simulator/tsconfig.json',
]);
if (status !== 0) {
  process.stderr.write(`tangaroa: the simulator does not compile\n${output}`);
  process.exit(1);
}
const args = [`${root}/dist/sim/test/tools/simulator/mutants/main.js`, ...process.argv.slice(2)];
process.exitCode = (await run(process.execPath, args, { inherit: true })).status;
