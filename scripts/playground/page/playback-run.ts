/**
 * The run that the page plays: a lesson, free play, or a simulator seed. All three have the same playback interface.
 */
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import type { LessonProgress } from '../lessons/lesson.ts';
import type { PlaygroundRun } from '../run/run.ts';
import type { RecordedSeedRun } from '../run/seed-run.ts';
import type { ClusterRecorder } from '../run/recorder.ts';

export interface RecordedCluster {
  readonly protocol: ProtocolName;
  readonly recorder: ClusterRecorder;
}

interface PlaybackSource {
  readonly parts: () => readonly RecordedCluster[];
  /** The time up to which the cluster was simulated. */
  readonly nowMs: () => number;
  /** Simulates up to this time, or as far as possible. */
  readonly advance: (toMs: number) => Promise<void>;
}

export type PlayableSimulation = PlaybackSource &
  (
    | { readonly type: 'lesson'; readonly progress: LessonProgress; readonly run: PlaygroundRun }
    | { readonly type: 'run'; readonly run: PlaygroundRun }
    | { readonly type: 'seed'; readonly seed: RecordedSeedRun }
  );

export function createLessonPlayback(
  progress: LessonProgress,
  run: PlaygroundRun,
): PlayableSimulation {
  return {
    type: 'lesson',
    progress,
    run,
    parts: () => run.clusters,
    nowMs: () => run.nowMs,
    advance: (toMs) => progress.advance(toMs),
  };
}

export function createFreePlayPlayback(run: PlaygroundRun): PlayableSimulation {
  return {
    type: 'run',
    run,
    parts: () => run.clusters,
    nowMs: () => run.nowMs,
    advance: async (toMs) => void (await run.advance(toMs)),
  };
}

/**
 * Wraps a simulator seed for playback. The seed is simulated in the background, so `advance` does nothing, and the page
 * shows what is finished.
 */
export function createSeedPlayback(seed: RecordedSeedRun): PlayableSimulation {
  return {
    type: 'seed',
    seed,
    parts: () => [seed],
    nowMs: () => seed.nowMs,
    advance: () => Promise.resolve(),
  };
}
