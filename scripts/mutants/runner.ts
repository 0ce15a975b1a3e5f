/** Creates mutants, and runs as many at once as there are cores. */
import { mkdirSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { rolldown } from 'rolldown';
import type { MutantResult, MutantJob, MutantWorkerMessage } from './hunt.ts';
import { mutate, type Mutant, type SourceFiles } from './mutant.ts';
import { runTest } from './run-test.ts';

/** Many times longer than the longest seed needs on a slow machine. */
const SEED_TIMEOUT_MS = 10 * 60_000;

/** A mutant, and the seeds and scenarios to run it with. */
export interface MutantRun {
  readonly mutant: Mutant;
  readonly job: MutantJob;
}

export interface MutantRunOptions {
  /** The repository. */
  readonly root: string;
  readonly sources: SourceFiles;
}

/** Runs all mutants. `note` gets the result of each. */
export async function runMutants(
  runs: readonly MutantRun[],
  { root, sources }: MutantRunOptions,
  note: (run: MutantRun, result: MutantResult) => void,
): Promise<void> {
  // The directory is in the repository, so that packages can be resolved.
  const directory = join(root, `dist/mutants-${process.pid}`);
  mkdirSync(directory, { recursive: true });
  process.on('exit', () => rmSync(directory, { recursive: true, force: true }));
  // Handles the signals, because otherwise they would end the process before the cleanup.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => process.exit(130));
  const waiting = [...runs.entries()];
  // Creates all mutants first, because the source may change while they run.
  for (const [number, { mutant }] of waiting)
    if (mutant.test === undefined)
      await bundle(mutant, join(directory, `${number}.js`), { root, sources });
  const work = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const [number, run] = next;
      const { mutant, job } = run;
      const scratch = join(directory, String(number));
      const result =
        mutant.test === undefined
          ? resultOf(`${scratch}.js`, job)
          : runTest(mutant, changedFiles(mutant, { root, sources }), { root, scratch });
      note(run, await result);
    }
  };
  await Promise.all(Array.from({ length: availableParallelism() }, work));
}

/** The mutant's files, by their absolute paths. */
function changedFiles(
  mutant: Mutant,
  { root, sources }: MutantRunOptions,
): ReadonlyMap<string, string> {
  return new Map(
    [...mutate(mutant, sources)].map(([path, text]) => [join(root, 'src', path), text]),
  );
}

/** Bundles the program that tests the mutant: the simulator, with the mutant's files in place of the source's. */
async function bundle(mutant: Mutant, file: string, { root, sources }: MutantRunOptions) {
  const changed = changedFiles(mutant, { root, sources });
  const build = await rolldown({
    input: join(root, 'scripts/mutants/hunt.ts'),
    platform: 'node',
    external: (id) => /^[a-z@]/u.test(id) && !id.startsWith(root),
    plugins: [{ name: 'mutant', load: (id) => changed.get(id) ?? null }],
  });
  await build.write({ file });
  await build.close();
}

function resultOf(file: string, job: MutantJob): Promise<MutantResult> {
  return new Promise((resolve) => {
    const worker = new Worker(file, { workerData: job });
    let at = 'start';
    let timer: NodeJS.Timeout | undefined;
    const end = (result: MutantResult): void => {
      clearTimeout(timer);
      void worker.terminate().then(() => resolve(result));
    };
    const wait = (): void => {
      clearTimeout(timer);
      timer = setTimeout(() => end({ type: 'broke', text: `${at} timed out` }), SEED_TIMEOUT_MS);
    };
    worker.on('message', (word: MutantWorkerMessage) => {
      if (word.type !== 'at') return end(word);
      at = word.where;
      wait();
    });
    worker.on('error', (error) => end({ type: 'broke', text: `${at}: ${String(error)}` }));
    wait();
  });
}
