/** Runs many seeds on all cores, and reports them. */
import { closeSync, openSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { resolveTypedPath } from './attack-script-file.ts';
import { errorCode } from '../../src/platform/error-code.ts';
import type { SimPlanOverrides } from './simulator/plan.ts';
import type { SimRunResult } from './simulator/run.ts';
import { scriptVerdicts, seedsWithEffect } from './run-scripted.ts';
import { SeedWorker, type SeedFailure, type SimJob } from './seed-worker.ts';
import { RULES_LEGEND, summarizeRuns } from './summary.ts';

interface ManySeedsOptions {
  readonly from: number;
  readonly seeds: number;
  readonly untilMs: number;
  /** A file, or `-` for standard output. */
  readonly json: string | null;
}

interface SeedResults {
  readonly outcomes: SimRunResult[];
  readonly failures: (SeedFailure & { readonly text: string })[];
}

/** The version increases when a field is removed or changes its meaning. */
const FORMAT = 'tangaroa-sim 1';
const STANDARD_OUTPUT = '-';
const SEEDS_SHOWN = 10;

/** Says before the first seed why the file cannot be written; null if it can. */
export function jsonOutputProblem(json: string): string | null {
  try {
    if (json !== STANDARD_OUTPUT) closeSync(openSync(resolveTypedPath(json), 'a'));
    return null;
  } catch (error) {
    return `${json} cannot be written (${errorCode(error)})`;
  }
}

/** Returns whether every seed passed. @throws ScriptError */
export async function runManySeeds(job: SimJob, options: ManySeedsOptions): Promise<boolean> {
  const { json } = options;
  const runsAll = job.fixed.attacks !== null || json !== null;
  const startedMs = performance.now();
  const results = await collect(job, options, runsAll);
  const { outcomes, failures } = results;
  const [first] = failures;
  if (first !== undefined)
    process.stderr.write(`seed ${first.seed} failed\n${first.text}\n${RULES_LEGEND}\n`);
  if (json !== STANDARD_OUTPUT)
    process.stdout.write(
      summarizeRuns(outcomes, (performance.now() - startedMs) / 1000) +
        (first === undefined ? '' : describeFailures(results, runsAll)) +
        scriptVerdicts(job.scripts, outcomes, failures.length),
    );
  if (json === STANDARD_OUTPUT) process.stdout.write(toJson(job, results));
  else if (json !== null) writeFileSync(resolveTypedPath(json), toJson(job, results));
  return first === undefined;
}

async function collect(
  job: SimJob,
  { from, seeds, untilMs }: ManySeedsOptions,
  runsAll: boolean,
): Promise<SeedResults> {
  const { outcomes, failures }: SeedResults = { outcomes: [], failures: [] };
  const count = Math.max(1, Math.min(availableParallelism(), seeds));
  let [next, isOver] = [from, false];
  const work = async (): Promise<void> => {
    await using worker = new SeedWorker(job);
    try {
      while (!isOver && next < from + seeds && performance.now() < untilMs) {
        const result = await worker.run({ seed: next++, mode: 'quiet' });
        if (result.type === 'failed') failures.push({ ...result.failure, text: result.text });
        else if (result.outcome !== null) outcomes.push(result.outcome);
        if (failures.length > 0 && !runsAll) isOver = true;
      }
    } catch (error) {
      isOver = true;
      throw error;
    }
  };
  await Promise.all(Array.from({ length: count }, work));
  for (const list of [outcomes, failures]) list.sort((a, b) => a.seed - b.seed);
  return { outcomes, failures };
}

function describeFailures({ outcomes, failures }: SeedResults, ranAll: boolean): string {
  const checkers = [...new Set(failures.map(({ checker }) => checker))].map((name) => {
    const seeds = failures.filter(({ checker }) => checker === name).map(({ seed }) => seed);
    const more = seeds.length > SEEDS_SHOWN ? ` and ${seeds.length - SEEDS_SHOWN} more` : '';
    return `  ${name}: seed ${seeds.slice(0, SEEDS_SHOWN).join(', ')}${more}\n`;
  });
  const all = `${outcomes.length + failures.length} seeds${ranAll ? '' : ' (the run stops after a failure)'}`;
  return `A guarantee was broken in ${failures.length} of ${all}:\n${checkers.join('')}`;
}

/** `mode` names any mode. The format also has a field of its own for each of these five. */
function optionsToJson({ mode, ...options }: SimPlanOverrides): object {
  return {
    ...options,
    mode: mode.name,
    calm: mode.name === 'calm',
    load: mode.name === 'load',
    censorship: mode.name === 'censorship',
    catchUp: mode.name === 'catch-up',
    ...(mode.name === 'terms' && { terms: mode.terms }),
  };
}

function toJson({ fixed, scripts }: SimJob, { outcomes, failures }: SeedResults): string {
  const report = {
    format: FORMAT,
    options: optionsToJson(fixed),
    seeds: outcomes.length + failures.length,
    held: outcomes.length,
    fell: failures.length,
    scripts: scripts.map((script) => ({
      name: script.name,
      file: script.file,
      withstood: seedsWithEffect(script, outcomes),
    })),
    failures: failures.map(({ seed, checker, reason, replay }) => ({
      seed,
      checker,
      reason,
      replay,
    })),
  };
  return `${JSON.stringify(report, null, 2)}\n`;
}
