/**
 * Plays rounds against temporary copies of the build that each lack a defence. The product has no switch for that. The
 * copy's own lab runs the round, because its clients and traitors must lack the defence, too.
 */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { ProcessSupervisor } from '../lib/processes/supervisor.ts';
import { WorkerProcess } from '../lib/processes/worker.ts';
import { REPO_ROOT } from '../lib/repository.ts';
import { buildMutant, labProgramOf } from '../mutants/build.ts';
import { DEFENCES, type DefenceName } from '../mutants/defences.ts';
import { mutate, readSources } from '../mutants/mutant.ts';
import { attackScriptOf } from './attack.ts';
import type { RoundWorkerRequest } from './lab/round-worker.ts';
import type { AttackRoundOptions, RoundMeasurements } from './lab/round.ts';

/** Each step of a round has a limit of its own, so this one is only the longest that a timer takes. */
const ROUND_MS = 2 ** 31 - 1;

export class WeakenedBuilds {
  /** It is never aborted, because a killed worker could not remove its cluster. */
  readonly #children = new ProcessSupervisor(new AbortController().signal);
  readonly #directories = new Map<DefenceName, string>();

  /** @throws MutantError if the source has changed so that the defence cannot be removed */
  build(without: DefenceName): string {
    const known = this.#directories.get(without);
    if (known !== undefined) return known;
    const changed = mutate(DEFENCES[without].mutant, readSources(path.join(REPO_ROOT, 'src')));
    const directory = mkdtempSync(path.join(tmpdir(), `tangaroa-without-${without}-`));
    this.#directories.set(without, directory);
    symlinkSync(
      path.join(REPO_ROOT, 'node_modules'),
      path.join(directory, 'node_modules'),
      'junction',
    );
    buildMutant(REPO_ROOT, changed, directory);
    return directory;
  }

  /** When this resolves or throws, everything that the round started has ended. */
  async play(
    without: DefenceName,
    { attack, ...plan }: AttackRoundOptions,
    { stop, evidence }: { readonly stop: AbortSignal; readonly evidence: string | null },
  ): Promise<RoundMeasurements> {
    stop.throwIfAborted();
    const directory = this.build(without);
    const program = new URL('lab/round-worker.js', pathToFileURL(labProgramOf(directory)));
    const log = path.join(directory, 'round.log');
    const worker = new WorkerProcess<RoundWorkerRequest>(this.#children, 'round', program, log);
    const end = (): void => worker.signal('SIGTERM');
    stop.addEventListener('abort', end);
    try {
      const named = { attack: attack.name, script: attackScriptOf(attack) };
      const request = { type: 'play', plan, evidence, ...named } as const;
      return (await worker.call(request, ROUND_MS)) as RoundMeasurements;
    } finally {
      stop.removeEventListener('abort', end);
      await worker.end();
    }
  }

  [Symbol.dispose](): void {
    for (const directory of this.#directories.values())
      rmSync(directory, { recursive: true, force: true });
  }
}
