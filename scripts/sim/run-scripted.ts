/** Runs seeds in which traitors follow attack scripts (docs/attacks.md). */
import { loadScript, ScriptError, type CompiledScript } from './attack-script-file.ts';
import type { ScriptHooks } from '../../src/library/attack-script.ts';
import type { SimPlanOverrides } from './simulator/plan.ts';
import { formatReplayCommand, runSeed, type SimRunResult } from './simulator/run.ts';
import type { SimCluster } from './simulator/cluster.ts';
import { NODE_RUNTIME } from './node-runtime.ts';

export interface ScriptWatchers {
  /** Gets what the scripts did. */
  readonly log?: (line: string) => void;
  /** Called before each call of a hook, and with null after it. `script` counts from 0. */
  readonly running?: (script: number, hook: keyof ScriptHooks | null) => void;
}

/**
 * Each seed evaluates the scripts again, so that it does not depend on earlier seeds.
 *
 * @throws ScriptError, also if the seed failed afterwards; SimFailure
 */
export async function runScripted(
  seed: number,
  fixed: SimPlanOverrides,
  compiled: readonly CompiledScript[],
  watchers: ScriptWatchers = {},
): Promise<SimRunResult> {
  const errors: ScriptError[] = [];
  const onError = (error: ScriptError): void => void errors.push(error);
  const scripts = new Map(
    compiled.map((script, at) => [
      script.typed,
      loadScript(script, { seed, onError, running: (hook) => watchers.running?.(at, hook) }),
    ]),
  );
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
    if (marks.some((mark) => line.includes(mark))) watchers.log?.(line);
  return running;
}

/** What a script could use that a seed does not repeat, and what it should use instead. */
const UNREPEATABLE: readonly (readonly [RegExp, string])[] = [
  [/\b(?:Date\.now|new Date|performance\.now|process\.(?:hrtime|uptime))\b/u, 'node.nowMs'],
  [/\b(?:set(?:Timeout|Interval|Immediate))\b/u, 'node.delay'],
  [
    /\b(?:random(?:Bytes|Int|UUID|Fill|FillSync)|getRandomValues|global\w*\.Math)\b/u,
    'node.random',
  ],
];

export function unrepeatableScriptWarnings(scripts: readonly CompiledScript[]): string {
  const warnings = scripts.flatMap(({ file, code }) =>
    UNREPEATABLE.flatMap(([pattern, better]) => {
      const [used] = pattern.exec(code) ?? [];
      return used === undefined
        ? []
        : `sim: warning: ${file} uses ${used}, so a seed may not repeat: use ${better}\n`;
    }),
  );
  return warnings.join('');
}

/** In how many of the seeds that passed a script changed, dropped, delayed or sent a message. */
export function seedsWithEffect(
  { name, typed }: CompiledScript,
  outcomes: readonly SimRunResult[],
): number {
  return outcomes.filter(({ attacks, plan }) => {
    const isTwinned = plan.traitors.some(
      (traitor) => traitor.twin && traitor.attacks.some((attack) => attack.name === typed),
    );
    return attacks[name] !== undefined || (isTwinned && attacks['twins'] !== undefined);
  }).length;
}

/** Describes the result of each script in a sentence. `outcomes` are the seeds that passed, and `fell` counts the others. */
export function scriptVerdicts(
  scripts: readonly CompiledScript[],
  outcomes: readonly SimRunResult[],
  fell: number,
): string {
  const verdicts = scripts.map((script) => {
    const [{ name }, seeds] = [script, seedsWithEffect(script, outcomes)];
    if (fell > 0)
      return outcomes.length === 0
        ? ''
        : `${name} took place in ${seeds} of the ${outcomes.length} seeds in which the cluster held.\n`;
    return seeds === 0
      ? `${name} did not take place: no message was changed, dropped or sent.\n`
      : `${name} took place in ${seeds} of ${outcomes.length} seeds, and the cluster kept every guarantee.\n`;
  });
  return verdicts.join('');
}
