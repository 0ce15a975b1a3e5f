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
    const isKnown = route.type !== 'lesson' || LESSONS.some(({ name }) => name === route.name);
    if (isKnown) return { route, fault: null };
    return {
      route: NEW_SIMULATION_PAGE_ROUTE,
      fault: 'There is no such lesson. Choose one above.',
    };
  } catch (error) {
    if (!(error instanceof PlaygroundLinkError)) throw error;
    const fault = `This link cannot be read: ${error.message}. Here is a new run.`;
    return { route: NEW_SIMULATION_PAGE_ROUTE, fault };
  }
}

/** Starts the run of a route, and first replays the route's actions. */
export async function openPageRoute(
  route: PageRoute,
  runtime: SimRuntime,
): Promise<PlayableSimulation> {
  switch (route.type) {
    case 'lesson':
      return openLesson(route.name, runtime);
    case 'seed':
      return createSeedPlayback(new RecordedSeedRun(route.seed, route.fixed, runtime));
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

async function openLesson(name: string, runtime: SimRuntime): Promise<PlayableSimulation> {
  const lesson = LESSONS.find((each) => each.name === name);
  if (lesson === undefined) return createEmptyPlayback(runtime);
  const { setup, protocols } = lesson;
  const run = new PlaygroundRun({ setup, protocols, runtime, planned: lessonActions(lesson) });
  const progress = new LessonProgress(lesson, run);
  await progress.begin();
  return createLessonPlayback(progress, run);
}
