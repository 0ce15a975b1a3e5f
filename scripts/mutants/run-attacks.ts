/** Plays attacks of the lab against their mutants and against the real build, one round at a time. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { NOT_JUDGED, readLabReport, verdictLabel, type AttackResult } from '../attack/result.ts';
import { buildMutant, buildUnchanged, labProgramOf } from './build.ts';
import { argumentsOf, type AttackPair } from './by-attacks.ts';
import { mutate } from './mutant.ts';
import type { MutantRunOptions } from './runner.ts';

/** The shortest round that the lab judges, under a light load. The seed fixes the attacker's choices. */
const ROUND = ['--seconds', '1', '--clients', '2', '--in-flight', '2', '--seed', '1'];
/** A round that is not judged says nothing about its pair, so it is repeated. */
const ATTEMPTS = 3;

export interface PairRound {
  readonly pair: AttackPair;
  readonly isMutant: boolean;
  readonly verdict: string;
  readonly isExpected: boolean;
  /** The reason that names the pair's harm; otherwise all reasons. */
  readonly reasons: readonly string[];
  /** The lab's own report. For a mutant, its `again:` lines repeat the mutant's round. */
  readonly output: string;
}

export interface PairRunOptions extends MutantRunOptions {
  readonly skipsRealBuild: boolean;
  readonly stop: AbortSignal;
}

/** A mutant must be `broken` by the guarantee's own harm, because any other harm may be a crash. */
export function judgePairRound(
  { harm }: Pick<AttackPair, 'harm'>,
  isMutant: boolean,
  result: AttackResult,
): Pick<PairRound, 'verdict' | 'isExpected' | 'reasons'> {
  const [verdict, { reasons }] = [verdictLabel(result), result];
  if (!isMutant) return { verdict, isExpected: verdict === 'held', reasons };
  const harms = reasons.filter((reason) => harm.test(reason));
  const certain = harms.find((reason) => !reason.startsWith(NOT_JUDGED));
  if (verdict === 'broken' && certain !== undefined)
    return { verdict, isExpected: true, reasons: [certain] };
  const isDoubted = harms.length > 0 && certain === undefined;
  return { verdict: isDoubted ? NOT_JUDGED : verdict, isExpected: false, reasons };
}

/** The lab's own command would run the real build. */
export function withMutantCommand(report: string, { attack }: Pick<AttackPair, 'attack'>): string {
  const command = `npm run mutants -- --attacks --only ${attack} --mutants-only --trace`;
  return report.replaceAll(/^( *again: ).*$/gmu, `$1${command}`);
}

/** Ends early, and without an error, when `stop` aborts. */
export async function runAttackPairs(
  pairs: readonly AttackPair[],
  { root, sources, skipsRealBuild, stop }: PairRunOptions,
  note: (round: PairRound) => void,
): Promise<void> {
  const changes = pairs.map((pair) => [pair, mutate(pair.mutant, sources)] as const);
  buildUnchanged(root);
  // The directory is in the repository, so that packages can be resolved.
  const directory = join(root, `dist/mutants-${process.pid}`);
  const [build, json] = [join(directory, 'build'), join(directory, 'result.json')];
  const play = async (pair: AttackPair, isMutant: boolean): Promise<void> => {
    const args = [pair.attack, ...ROUND, ...(pair.flags ?? []), '--verbose', '--json', json];
    for (let attempt = 1; !stop.aborted; attempt++) {
      rmSync(json, { force: true });
      const report = await runLab(isMutant ? build : root, args, stop);
      const output = isMutant ? withMutantCommand(report, pair) : report;
      if (stop.aborted) return;
      const result = readResult(json);
      const judged = result
        ? judgePairRound(pair, isMutant, result)
        : { verdict: 'failed', isExpected: false, reasons: [output.trim()] };
      if (judged.verdict !== NOT_JUDGED || attempt === ATTEMPTS)
        return note({ pair, isMutant, ...judged, output });
    }
  };
  const played = new Set<string>();
  try {
    mkdirSync(directory, { recursive: true });
    for (const [pair, changed] of changes) {
      if (stop.aborted) return;
      rmSync(build, { recursive: true, force: true });
      buildMutant(root, changed, build);
      await play(pair, true);
      const command = argumentsOf(pair);
      if (!skipsRealBuild && !played.has(command)) await play(pair, false);
      played.add(command);
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Returns what the lab printed. The lab ends its own processes, also when it is stopped. */
async function runLab(build: string, args: readonly string[], stop: AbortSignal): Promise<string> {
  const child = spawn(process.execPath, [labProgramOf(build), ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  const end = (): void => void child.kill('SIGTERM');
  stop.addEventListener('abort', end);
  await once(child, 'close');
  stop.removeEventListener('abort', end);
  return output;
}

/** Undefined if the lab crashed before it wrote its report. */
function readResult(file: string): AttackResult | undefined {
  try {
    return readLabReport(file).results[0];
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}
