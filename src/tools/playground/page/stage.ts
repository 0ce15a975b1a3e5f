/**
 * The run that the page plays: a lesson, free play, or a simulator seed. All three have the same playback interface.
 */
import type { ProtocolName } from '../../../wire/protocol.ts';
import type { Tour } from '../lessons/lesson.ts';
import type { Run } from '../run/run.ts';
import type { SeedRun } from '../run/seed-run.ts';
import type { Watcher } from '../run/watcher.ts';

export interface Part {
  readonly protocol: ProtocolName;
  readonly watcher: Watcher;
}

interface Shown {
  readonly parts: () => readonly Part[];
  /** The time up to which the cluster was simulated. */
  readonly nowMs: () => number;
  /** Simulates up to this time, or as far as possible. */
  readonly advance: (toMs: number) => Promise<void>;
}

export type Stage = Shown &
  (
    | { readonly type: 'lesson'; readonly tour: Tour; readonly run: Run }
    | { readonly type: 'run'; readonly run: Run }
    | { readonly type: 'seed'; readonly seed: SeedRun }
  );

export function lessonStage(tour: Tour, run: Run): Stage {
  return {
    type: 'lesson',
    tour,
    run,
    parts: () => run.clusters,
    nowMs: () => run.nowMs,
    advance: (toMs) => tour.advance(toMs),
  };
}

export function runStage(run: Run): Stage {
  return {
    type: 'run',
    run,
    parts: () => run.clusters,
    nowMs: () => run.nowMs,
    advance: async (toMs) => void (await run.advance(toMs)),
  };
}

/** A seed is simulated in the background, and the page shows the part that is finished. */
export function seedStage(seed: SeedRun): Stage {
  return {
    type: 'seed',
    seed,
    parts: () => [seed],
    nowMs: () => seed.nowMs,
    advance: () => Promise.resolve(),
  };
}
