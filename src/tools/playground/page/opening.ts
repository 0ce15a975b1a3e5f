/** Resolves the route in a URL fragment, and starts its run. */
import type { Runtime } from '../../simulator/runtime.ts';
import { SETUP } from '../lessons/cast.ts';
import { actionsOf, Tour } from '../lessons/lesson.ts';
import { LESSONS } from '../lessons/lessons.ts';
import type { Place } from '../run/link.ts';
import { LinkError, readLink } from '../run/link.ts';
import { Run } from '../run/run.ts';
import { SeedRun } from '../run/seed-run.ts';
import type { Stage } from './stage.ts';
import { lessonStage, runStage, seedStage } from './stage.ts';

const PROTOCOLS = ['raft', 'tangaroa'] as const;

export const NEW_RUN: Place = { type: 'run', setup: SETUP, actions: [], atMs: 0 };

export function newStage(runtime: Runtime): Stage {
  return runStage(new Run({ setup: SETUP, protocols: PROTOCOLS, runtime }));
}

export interface Found {
  readonly place: Place;
  /** Why the requested route was replaced by a fallback; null if it was not. */
  readonly fault: string | null;
}

/** Parses a URL fragment. An empty fragment means the first lesson. */
export function placeIn(hash: string): Found {
  try {
    const place = readLink(hash) ?? { type: 'lesson', name: LESSONS[0]?.name ?? '' };
    const isKnown = place.type !== 'lesson' || LESSONS.some(({ name }) => name === place.name);
    if (isKnown) return { place, fault: null };
    return { place: NEW_RUN, fault: 'There is no such lesson. Choose one above.' };
  } catch (error) {
    if (!(error instanceof LinkError)) throw error;
    const fault = `This link cannot be read: ${error.message}. Here is a new run.`;
    return { place: NEW_RUN, fault };
  }
}

/** Starts the run of a route, and first replays the route's actions. */
export async function openPlace(place: Place, runtime: Runtime): Promise<Stage> {
  switch (place.type) {
    case 'lesson':
      return openLesson(place.name, runtime);
    case 'seed':
      return seedStage(new SeedRun(place.seed, place.fixed, runtime));
    case 'run': {
      const { setup, actions, atMs } = place;
      const planned = actions.map(({ action }) => action);
      const run = new Run({ setup, protocols: PROTOCOLS, runtime, planned });
      for (const timed of actions) {
        await run.advance(timed.atMs);
        await run.act(timed.action, timed.atMs);
      }
      await run.advance(atMs);
      return runStage(run);
    }
  }
}

async function openLesson(name: string, runtime: Runtime): Promise<Stage> {
  const lesson = LESSONS.find((each) => each.name === name);
  if (lesson === undefined) return newStage(runtime);
  const { setup, protocols } = lesson;
  const run = new Run({ setup, protocols, runtime, planned: actionsOf(lesson) });
  const tour = new Tour(lesson, run);
  await tour.begin();
  return lessonStage(tour, run);
}
