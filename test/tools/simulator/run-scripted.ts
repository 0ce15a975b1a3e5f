/** Runs seeds in which traitors follow attack scripts (docs/attacks.md). */
import { loadScript, ScriptError } from '../../../scripts/attack/script-file.ts';
import type { CompiledScript } from '../../../scripts/attack/script-file.ts';
import type { SimPlanOverrides } from '../../../src/tools/simulator/plan.ts';
import {
  formatReplayCommand,
  runSeed,
  type SimRunResult,
} from '../../../src/tools/simulator/run.ts';
import type { SimCluster } from '../../../src/tools/simulator/cluster.ts';
import { NODE_RUNTIME } from './node-runtime.ts';

/**
 * Each seed evaluates the scripts again, so that it does not depend on earlier seeds. `log` gets what they did.
 *
 * @throws ScriptError, also if the seed failed afterwards; SimFailure
 */
export async function runScripted(
  seed: number,
  fixed: SimPlanOverrides,
  compiled: readonly CompiledScript[],
  log: (line: string) => void = () => undefined,
): Promise<SimRunResult> {
  const errors: ScriptError[] = [];
  const onError = (error: ScriptError): void => void errors.push(error);
  const scripts = new Map(compiled.map((script) => [script.typed, loadScript(script, onError)]));
  const worlds: SimCluster[] = [];
  const running = runSeed(seed, { ...NODE_RUNTIME, scripts }, fixed, (world) => worlds.push(world));
  await running.catch(() => undefined);
  const [error] = errors;
  if (error !== undefined)
    throw new ScriptError(
      `the script failed at ${error.message}\nreplay: ${formatReplayCommand(seed, fixed)}`,
    );
  const marks = [...scripts.values()].map(({ tangaroa }) => `traitor (${tangaroa.name}): `);
  for (const line of worlds.flatMap(({ trace }) => trace.lines))
    if (marks.some((mark) => line.includes(mark))) log(line);
  return running;
}

/** Describes the result of each script in a sentence, after all seeds have passed. */
export function scriptVerdicts(
  scripts: readonly CompiledScript[],
  outcomes: readonly SimRunResult[],
): string {
  const verdicts = scripts.map(({ name }) => {
    const seeds = outcomes.filter(({ attacks }) => attacks[name] !== undefined).length;
    return seeds === 0
      ? `${name} did not take place: it changed, sent and logged nothing.\n`
      : `${name} took place in ${seeds} of ${outcomes.length} seeds, and the cluster kept every promise.\n`;
  });
  return verdicts.join('');
}
