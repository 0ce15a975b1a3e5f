/**
 * `npm run sim -- [options]`: replays one seed, or runs many on every core. If a seed fails, it prints the command that
 * replays it, and ends with status 1. `USAGE` explains the options.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import { isProtocolName, PROTOCOL_NAMES } from '../../../src/wire/protocol.ts';
import { CHECKER_DESCRIPTIONS } from '../../../src/tools/simulator/checkers/checker.ts';
import { SIM_SETTINGS_BY_PROTOCOL } from '../../../src/tools/simulator/protocol-profiles.ts';
import { listAllAttacks } from '../../../src/tools/simulator/adversary/random-plans.ts';
import type { SimPlanOverrides } from '../../../src/tools/simulator/plan.ts';
import { SIM_FEATURES } from '../../../src/tools/simulator/features.ts';
import { reportContrast } from './raft/contrast-report.ts';
import type { SimRunResult } from '../../../src/tools/simulator/run.ts';
import { SimFailure } from '../../../src/tools/simulator/run.ts';
import { compileScript, isScriptPath, ScriptError } from '../../../scripts/attack/script-file.ts';
import type { CompiledScript } from '../../../scripts/attack/script-file.ts';
import { runScripted, scriptVerdicts } from './run-scripted.ts';
import { shrink } from './shrink.ts';
import { summarizeRuns } from './summary.ts';

type Answer =
  | { readonly type: 'outcome'; readonly outcome: SimRunResult }
  | { readonly type: 'failure' | 'script-error'; readonly seed: number; readonly text: string };

/**
 * Many times more than the longest seed needs on a slow machine. This is processor time, so a seed does not fail because
 * the machine was busy or slept.
 */
const SEED_LIMIT_MS = 10 * 60_000;
const LOOK_MS = 10_000;

/** The first seed of an ordinary run. `--from` sets another one. */
const FIRST_SEED = 1;

const USAGE = `npm run sim -- [options]
  --protocol P     tangaroa, or raft: plain Raft under the same storms (default: tangaroa)
  --seed N         replay one seed and print what it did
  --seeds N        run N seeds on every core (default: 100)
  --minutes M      run seeds for M minutes
  --from N         the first seed (default: 1)
  --nodes N        every seed with N nodes (default: each draws its own)
  --traitors N     every seed with N traitors, of at least 3N+1 nodes unless --nodes is given (default: each draws
                   0 to f; beyond f nothing is promised, and plain Raft's f is 0)
  --attacks A,B    every traitor makes these attacks all the time. The path of a script (docs/attacks.md) is an
                   attack, too; then there is one traitor unless --traitors is given
  --storm S        S simulated seconds with faults (default: each seed draws 1 to 20)
  --delay MS       the longest delay once the faults are over (default: 20, or 1000 after a slow storm)
  --changes        every seed changes its configuration (default: half of them do)
  --snapshots      every seed makes snapshots and deletes old entries (default: half of them do)
  --etcd           every seed has programs that speak etcd (default: a quarter of them)
  --watches        every seed has programs that watch values which expire (default: an eighth of them)
  --without A,B    leave out these attacks, or other features that --list names
  --shrink         with --seed: leave out features one after another while the seed still fails
  --contrast       show what one traitor can do to plain Raft, but not to Tangaroa
  --list           explain each attack, fault and checker in a sentence
`;

const OPTIONS = {
  protocol: { type: 'string' },
  seed: { type: 'string' },
  seeds: { type: 'string' },
  minutes: { type: 'string' },
  from: { type: 'string' },
  nodes: { type: 'string' },
  traitors: { type: 'string' },
  attacks: { type: 'string' },
  storm: { type: 'string' },
  delay: { type: 'string' },
  changes: { type: 'boolean' },
  snapshots: { type: 'boolean' },
  etcd: { type: 'boolean' },
  watches: { type: 'boolean' },
  without: { type: 'string' },
  shrink: { type: 'boolean' },
  contrast: { type: 'boolean' },
  list: { type: 'boolean' },
  help: { type: 'boolean' },
} as const;

type Values = ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>['values'];

/** The options of the run, in one object that a worker can receive, too. */
interface Job {
  readonly fixed: SimPlanOverrides;
  readonly scripts: readonly CompiledScript[];
}

async function work(): Promise<void> {
  const { fixed, scripts } = workerData as Job;
  parentPort?.on('message', (seed: number) => {
    void runScripted(seed, fixed, scripts).then(
      (outcome) => parentPort?.postMessage({ type: 'outcome', outcome } satisfies Answer),
      (error: unknown) => {
        const text = describe(seed, error);
        const type = error instanceof ScriptError ? 'script-error' : 'failure';
        parentPort?.postMessage({ type, seed, text } satisfies Answer);
      },
    );
  });
}

/** Describes a failure, and names the file with the whole trace. */
function describe(seed: number, error: unknown): string {
  if (error instanceof ScriptError) return `sim: ${error.message}`;
  if (!(error instanceof SimFailure)) return String(error);
  const directory = fileURLToPath(new URL('../../traces/', import.meta.url));
  mkdirSync(directory, { recursive: true });
  const file = `${directory}${error.protocol}-seed-${seed}.txt`;
  writeFileSync(file, `${error.replay}\n${error.trace.join('\n')}\n`);
  return `${error.message}\n\nthe whole trace: ${file}`;
}

function fail(text: string): never {
  process.stderr.write(`sim: ${text}\n${USAGE}`);
  process.exit(2);
}

function readNumber(
  values: Values,
  name: 'seed' | 'seeds' | 'minutes' | 'from' | 'nodes' | 'traitors' | 'storm' | 'delay',
): number | null {
  const text = values[name];
  if (text === undefined) return null;
  const value = Number(text);
  if (text.trim() !== '' && Number.isFinite(value) && value >= 0) return value;
  return fail(`--${name} takes a number, not ${text}`);
}

function readArguments(): Values {
  try {
    return parseArgs({ options: OPTIONS }).values;
  } catch (error) {
    return fail(error instanceof Error ? error.message : String(error));
  }
}

function readProtocol({ protocol = 'tangaroa' }: Values): ProtocolName {
  if (isProtocolName(protocol)) return protocol;
  return fail(`no protocol ${protocol}: there are ${PROTOCOL_NAMES.join(' and ')}`);
}

function readFixed(values: Values): SimPlanOverrides {
  const protocol = readProtocol(values);
  const { catalogue: arsenal } = SIM_SETTINGS_BY_PROTOCOL[protocol];
  const known = listAllAttacks(arsenal);
  const attacks = values.attacks?.split(',') ?? null;
  for (const name of attacks ?? [])
    if (!isScriptPath(name) && !known.some((kind) => kind.name === name))
      fail(`no attack ${name}; --list names them`);
  const without = values.without?.split(',') ?? [];
  for (const name of without)
    if (SIM_FEATURES[name] === undefined && !known.some((kind) => kind.name === name))
      fail(`nothing to leave out is called ${name}`);
  const nodes = readNumber(values, 'nodes');
  const traitors =
    readNumber(values, 'traitors') ?? (attacks?.some(isScriptPath) === true ? 1 : null);
  if (traitors !== null && nodes !== null && traitors >= nodes)
    fail(`--traitors ${traitors} of ${nodes} nodes leaves nobody honest`);
  const storm = readNumber(values, 'storm');
  const stormMs = storm === null ? null : storm * 1000;
  const healedDelayMs = readNumber(values, 'delay');
  const { changes = false, snapshots = false, etcd = false, watches = false } = values;
  const features = { changes, snapshots, etcd, watches, without };
  return { protocol, nodes, traitors, attacks, stormMs, healedDelayMs, ...features };
}

function list(protocol: ProtocolName): string {
  const kinds = listAllAttacks(SIM_SETTINGS_BY_PROTOCOL[protocol].catalogue);
  const features = Object.entries(SIM_FEATURES)
    .filter(([, feature]) => [null, protocol].includes(feature.protocol))
    .map(([name, { what }]) => [name, what]);
  const sections = {
    'Attacks, for --attacks and --without': kinds.map(({ name, tries }) => [name, tries]),
    'Features, which each seed draws independently, for --without': features,
    'Checkers, which look at every step of every honest node': Object.entries(CHECKER_DESCRIPTIONS),
  };
  return Object.entries(sections)
    .map(([title, rows]) => `${title}:\n${rows.map(rowOf).join('')}`)
    .join('\n');
}

function rowOf([name = '', text = '']: readonly string[]): string {
  return `  ${name.padEnd(22)}${text}\n`;
}

async function main(): Promise<void> {
  const values = readArguments();
  if (values.help === true) return void process.stdout.write(USAGE);
  if (values.list === true) return void process.stdout.write(list(readProtocol(values)));
  if (values.contrast === true) {
    const isAsExpected = await reportContrast((text) => process.stdout.write(text));
    process.exitCode = isAsExpected ? 0 : 1;
    return;
  }
  const fixed = readFixed(values);
  const paths = fixed.attacks?.filter(isScriptPath) ?? [];
  const job = { fixed, scripts: await Promise.all(paths.map(compileScript)) };
  const seed = readNumber(values, 'seed');
  if (seed !== null) return values.shrink === true ? replaySmaller(seed, job) : replay(seed, job);
  if (values.shrink === true) fail('--shrink takes one seed: give --seed as well');
  const from = readNumber(values, 'from') ?? FIRST_SEED;
  const minutes = readNumber(values, 'minutes');
  const seeds = readNumber(values, 'seeds') ?? (minutes === null ? 100 : Infinity);
  const untilMs = minutes === null ? Infinity : performance.now() + minutes * 60_000;
  await runMany({ from, seeds, untilMs, job });
}

/** Shows an author what the script did in the replayed seed. */
function logScripts(line: string): void {
  process.stderr.write(`${line}\n`);
}

async function replay(seed: number, { fixed, scripts }: Job): Promise<void> {
  const outcome = await runScripted(seed, fixed, scripts, logScripts).catch((error: unknown) => {
    if (error instanceof ScriptError) throw error;
    process.stderr.write(`${describe(seed, error)}\n`);
    process.exit(1);
  });
  process.stdout.write(`${JSON.stringify(outcome, null, 2)}\n`);
  process.stderr.write(scriptVerdicts(scripts, [outcome]));
}

async function replaySmaller(seed: number, { fixed, scripts }: Job): Promise<void> {
  const shrunk = await shrink(
    seed,
    fixed,
    (line) => process.stderr.write(`still fails: ${line}\n`),
    scripts,
  );
  if (shrunk === null) {
    process.stdout.write(`seed ${seed} does not fail\n`);
    return;
  }
  process.stderr.write(`${describe(seed, shrunk.failure)}\n`);
  process.exitCode = 1;
}

interface Many {
  readonly from: number;
  readonly seeds: number;
  readonly untilMs: number;
  readonly job: Job;
}

async function runMany({ from, seeds, untilMs, job }: Many): Promise<void> {
  const outcomes: SimRunResult[] = [];
  const failures: string[] = [];
  const scriptErrors: string[] = [];
  const startedMs = performance.now();
  let next = from;
  const take = (): number | null =>
    next < from + seeds &&
    performance.now() < untilMs &&
    failures.length + scriptErrors.length === 0
      ? next++
      : null;
  const workers = Array.from({ length: Math.max(1, Math.min(availableParallelism(), seeds)) }, () =>
    runWorker(job, take, (answer) => {
      if (answer.type === 'outcome') outcomes.push(answer.outcome);
      else if (answer.type === 'script-error') scriptErrors.push(answer.text);
      else failures.push(`seed ${answer.seed} failed\n${answer.text}`);
    }),
  );
  await Promise.all(workers);
  if (scriptErrors.length > 0) {
    process.stderr.write(`${scriptErrors[0]}\n`);
    process.exitCode = 2;
    return;
  }
  process.stdout.write(summarizeRuns(outcomes, (performance.now() - startedMs) / 1000));
  if (failures.length === 0)
    return void process.stdout.write(scriptVerdicts(job.scripts, outcomes));
  process.stderr.write(`${failures.join('\n\n')}\n`);
  process.exitCode = 1;
}

function runWorker(
  job: Job,
  take: () => number | null,
  note: (answer: Answer) => void,
): Promise<void> {
  return new Promise((resolve, reject) => {
    // A seed creates many short-lived objects, so a larger young generation saves collections.
    const resourceLimits = { maxYoungGenerationSizeMb: 64 };
    const worker = new Worker(fileURLToPath(import.meta.url), { workerData: job, resourceLimits });
    let limit: NodeJS.Timeout | undefined;
    const end = (): void => void worker.terminate().then(() => resolve());
    const go = (): void => {
      const seed = take();
      if (seed === null) return end();
      worker.postMessage(seed);
      const begun = process.cpuUsage();
      limit = setInterval(() => {
        const { user, system } = process.cpuUsage(begun);
        if ((user + system) / 1000 < SEED_LIMIT_MS) return;
        const text = `it did not end in ${SEED_LIMIT_MS / 60_000} minutes of processor time`;
        clearInterval(limit);
        note({ type: 'failure', seed, text });
        end();
      }, LOOK_MS);
    };
    worker.on('message', (answer: Answer) => {
      clearInterval(limit);
      note(answer);
      go();
    });
    worker.on('error', reject);
    go();
  });
}

await (isMainThread ? main() : work()).catch((error: unknown) => {
  if (!(error instanceof ScriptError)) throw error;
  process.stderr.write(`sim: ${error.message}\n`);
  process.exitCode = 2;
});
