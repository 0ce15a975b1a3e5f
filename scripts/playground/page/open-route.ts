/** Resolves the route in a URL fragment, and starts its run. */
import type { SimRuntime } from '../../sim/simulator/runtime.ts';
import { LESSON_SETUP } from '../lessons/common.ts';
import { lessonActions, LessonProgress } from '../lessons/lesson.ts';
import { LESSONS } from '../lessons/lessons.ts';
import { PlaygroundLinkError, parsePageRoute, type PageRoute } from '../run/link.ts';
import { PlaygroundRun } from '../run/run.ts';
import { RecordedSeedRun } from '../run/seed-run.ts';
import {
  createLessonPlayback,
  createFreePlayPlayback,
  createSeedPlayback,
  type PlayableSimulation,
} from './playback-run.ts';

const PROTOCOLS = ['raft', 'tangaroa'] as const;

export const NEW_SIMULATION_PAGE_ROUTE: PageRoute = {
  type: 'run',
  setup: LESSON_SETUP,
  actions: [],
  atMs: 0,
};

/** It is paused, so that the faulty link stays in the address bar, where the user can correct it. */
const FALLBACK_ROUTE: PageRoute = { ...NEW_SIMULATION_PAGE_ROUTE, isPaused: true };

export function createEmptyPlayback(runtime: SimRuntime): PlayableSimulation {
  return createFreePlayPlayback(
    new PlaygroundRun({ setup: LESSON_SETUP, protocols: PROTOCOLS, runtime }),
  );
}

export interface ResolvedPageRoute {
  readonly route: PageRoute;
  /** Why the requested route was replaced by a fallback; null if it was not. */
  readonly fault: string | null;
}

/** Parses a URL fragment. An empty fragment means the first lesson. */
export function resolvePageRoute(hash: string): ResolvedPageRoute {
  try {
    const route = parsePageRoute(hash) ?? { type: 'lesson', name: LESSONS[0]?.name ?? '' };
    if (route.type !== 'lesson') return { route, fault: null };
    const steps = LESSONS.find(({ name }) => name === route.name)?.steps.length;
    if (steps === undefined)
      return { route: FALLBACK_ROUTE, fault: 'There is no such lesson. Choose one above.' };
    if ((route.step ?? 1) <= steps) return { route, fault: null };
    const fault = `This lesson has only ${steps} steps. Here is its first.`;
    return { route: { type: 'lesson', name: route.name }, fault };
  } catch (error) {
    if (!(error instanceof PlaygroundLinkError)) throw error;
    const fault = `This link cannot be read: ${error.message}. Here is a new run.`;
    return { route: FALLBACK_ROUTE, fault };
  }
}

/** Starts the run of a route, and simulates it up to the route's moment. */
export async function openPageRoute(
  route: PageRoute,
  runtime: SimRuntime,
): Promise<PlayableSimulation> {
  switch (route.type) {
    case 'lesson':
      return openLesson(route, runtime);
    case 'seed': {
      const seed = new RecordedSeedRun(route.seed, route.fixed, runtime);
      while (!seed.isOver && seed.nowMs < (route.atMs ?? 0)) await runtime.settled();
      return createSeedPlayback(seed);
    }
    case 'run': {
      const { setup, actions, atMs } = route;
      const planned = actions.map(({ action }) => action);
      const run = new PlaygroundRun({ setup, protocols: PROTOCOLS, runtime, planned });
      for (const timed of actions) {
        await run.advance(timed.atMs);
        await run.act(timed.action, timed.atMs);
      }
      await run.advance(atMs);
      return createFreePlayPlayback(run);
    }
  }
}

async function openLesson(
  { name, step = 1, atMs = 0 }: Extract<PageRoute, { type: 'lesson' }>,
  runtime: SimRuntime,
): Promise<PlayableSimulation> {
  const lesson = LESSONS.find((each) => each.name === name);
  if (lesson === undefined) return createEmptyPlayback(runtime);
  const { setup, protocols } = lesson;
  const run = new PlaygroundRun({ setup, protocols, runtime, planned: lessonActions(lesson) });
  const progress = new LessonProgress(lesson, run);
  await progress.begin();
  while (progress.stepIndex + 1 < step) {
    await progress.finishStep();
    await progress.next();
  }
  if (atMs > run.nowMs) await progress.advance(atMs);
  return createLessonPlayback(progress, run);
}
