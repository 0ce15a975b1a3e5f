/** Runs seeds in a thread of its own, so that the main thread can end a seed or a script that hangs. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { ScriptError, type CompiledScript } from './attack-script-file.ts';
import type { SimPlanOverrides } from './simulator/plan.ts';
import { formatReplayCommand, SimFailure, type SimRunResult } from './simulator/run.ts';
import { createHookMarker, hungHookError, markHook, watchHooks } from './hook-watchdog.ts';
import { runScripted, type ScriptWatchers } from './run-scripted.ts';
import { shrink } from './shrink.ts';

/** The options of the run, in one object that a worker can receive, too. */
export interface SimJob {
  readonly fixed: SimPlanOverrides;
  readonly scripts: readonly CompiledScript[];
}

export interface SeedFailure {
  readonly seed: number;
  /** The checker that found the violation; `error` for any other failure. */
  readonly checker: string;
  readonly reason: string;
  readonly replay: string;
}

interface SeedRequest {
  readonly seed: number;
  /** `replay` also prints what scripts did, and `shrink` looks for the smallest run that fails. */
  readonly mode: 'quiet' | 'replay' | 'shrink';
}

export type SeedResult =
  /** The outcome is null if there was nothing to shrink. */
  | { readonly type: 'passed'; readonly outcome: SimRunResult | null }
  /** `text` ends with the last lines of the trace, and names the file with all of it. */
  | { readonly type: 'failed'; readonly failure: SeedFailure; readonly text: string };

type WorkerAnswer = SeedResult | { readonly type: 'script-error'; readonly text: string };

/**
 * Many times more than the longest seed needs on a slow machine. This is processor time, so a seed does not fail because
 * the machine was busy or slept.
 */
const SEED_LIMIT_MS = 10 * 60_000;
const LOOK_MS = 10_000;

export class SeedWorker implements AsyncDisposable {
  readonly #job: SimJob;
  #marker = createHookMarker();
  #worker: Worker | null = null;

  constructor(job: SimJob) {
    this.#job = job;
  }

  /** @throws ScriptError */
  async run(request: SeedRequest): Promise<SeedResult> {
    const { fixed, scripts } = this.#job;
    const worker = (this.#worker ??= this.#start());
    const { seed, mode } = request;
    const replay = formatReplayCommand(seed, fixed);
    const undo: (() => void)[] = [];
    const answer = await new Promise<WorkerAnswer>((resolve, reject) => {
      const giveUp = (last: WorkerAnswer): void =>
        void this[Symbol.asyncDispose]().then(() => resolve(last));
      const hung = ({ message }: ScriptError): void =>
        giveUp({ type: 'script-error', text: `${message}\nreplay: ${replay}` });
      // A hook that loops may fill the memory before its time is over.
      const crashed = (error: Error): void => {
        const inHook = hungHookError(this.#marker, scripts);
        if (inHook === null) reject(error);
        else hung(inHook);
      };
      const begun = process.cpuUsage();
      const limit = setInterval(() => {
        const { user, system } = process.cpuUsage(begun);
        if (mode !== 'quiet' || (user + system) / 1000 < SEED_LIMIT_MS) return;
        const reason = `the seed did not end in ${SEED_LIMIT_MS / 60_000} minutes of CPU time`;
        giveUp({
          type: 'failed',
          failure: { seed, checker: 'error', reason, replay },
          text: reason,
        });
      }, LOOK_MS);
      undo.push(
        watchHooks(this.#marker, scripts, hung),
        () => clearInterval(limit),
        () => worker.off('message', resolve).off('error', crashed),
      );
      worker.on('message', resolve).on('error', crashed).postMessage(request);
    }).finally(() => undo.forEach((step) => step()));
    if (answer.type === 'script-error') throw new ScriptError(answer.text);
    return answer;
  }

  #start(): Worker {
    this.#marker = createHookMarker();
    return new Worker(fileURLToPath(import.meta.url), {
      workerData: { ...this.#job, marker: this.#marker },
      // A seed creates many short-lived objects, so a larger young generation saves collections.
      resourceLimits: { maxYoungGenerationSizeMb: 64 },
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const worker = this.#worker;
    this.#worker = null;
    await worker?.terminate();
  }
}

function failureOf(seed: number, fixed: SimPlanOverrides, error: unknown): WorkerAnswer {
  if (error instanceof ScriptError) return { type: 'script-error', text: error.message };
  if (!(error instanceof SimFailure)) {
    const [reason, replay] = [String(error), formatReplayCommand(seed, fixed)];
    return { type: 'failed', failure: { seed, checker: 'error', reason, replay }, text: reason };
  }
  const { checker, broken: reason, replay, protocol, trace } = error;
  const directory = fileURLToPath(new URL('../../traces/', import.meta.url));
  mkdirSync(directory, { recursive: true });
  const file = `${directory}${protocol}-seed-${seed}.txt`;
  writeFileSync(file, `${replay}\n${trace.join('\n')}\n`);
  const text = `${error.message}\n\nthe whole trace: ${file}`;
  return { type: 'failed', failure: { seed, checker, reason, replay }, text };
}

async function perform({ seed, mode }: SeedRequest): Promise<WorkerAnswer> {
  const { fixed, scripts, marker } = workerData as SimJob & { readonly marker: Int32Array };
  const say = (line: string): void => void process.stderr.write(`${line}\n`);
  const running: ScriptWatchers['running'] = (script, hook) => markHook(marker, script, hook);
  try {
    if (mode !== 'shrink') {
      const watchers = mode === 'replay' ? { running, log: say } : { running };
      return { type: 'passed', outcome: await runScripted(seed, fixed, scripts, watchers) };
    }
    const run = (smaller: SimPlanOverrides): Promise<unknown> =>
      runScripted(seed, smaller, scripts, { running });
    const shrunk = await shrink(seed, fixed, (line) => say(`still fails: ${line}`), run);
    return shrunk === null
      ? { type: 'passed', outcome: null }
      : failureOf(seed, fixed, shrunk.failure);
  } catch (error) {
    return failureOf(seed, fixed, error);
  }
}

/** A thread that is ended loses the output that it has not yet passed on. */
function flushed(stream: NodeJS.WriteStream): Promise<unknown> {
  return new Promise((resolve) => stream.write('', resolve));
}

if (!isMainThread)
  parentPort?.on('message', (request: SeedRequest) => {
    void perform(request).then(async (answer) => {
      await Promise.all([process.stdout, process.stderr].map(flushed));
      parentPort?.postMessage(answer);
    });
  });
