/** Tests that the real nodes do in each lesson what its text says. */
import { expect, test } from 'vitest';
import {
  lessonActions,
  LessonProgress,
  type Lesson,
} from '../../scripts/playground/lessons/lesson.ts';
import { LESSONS } from '../../scripts/playground/lessons/lessons.ts';
import { PlaygroundRun } from '../../scripts/playground/run/run.ts';
import { clusterVerdictAt } from '../../scripts/playground/run/verdict.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import { findContradictions } from './plain-reading.ts';

/** A time longer than any step. */
const STEP_MS = 8_000;
/** The number of seeds to try for one that matches the text. */
const SEEDS = 400;

/** The first word of Raft's and Tangaroa's verdicts at the end of each step. */
const HEADLINES: Record<string, string> = {
  election: 'Waiting/Nothing Waiting/Nothing Nothing/Nothing Nothing/Nothing',
  'dead-leader': 'Nothing/Nothing Nothing/Nothing Waiting/Nothing Nothing/Nothing Nothing/Nothing',
  'lying-leader': 'Nothing Broken Broken Broken',
  'same-lie': 'Nothing/Nothing Broken/Nothing Broken/Nothing Broken/Nothing Broken/Nothing',
  'disruptive-follower': 'Nothing/Nothing Stopped/Nothing Stopped/Nothing Stopped/Nothing',
};

/** The claims of the first failed step that did not come true. */
async function missing(
  lesson: Lesson,
  seed: number,
  atStepEnd?: (run: PlaygroundRun) => void,
): Promise<readonly string[]> {
  const run = new PlaygroundRun({
    setup: { ...lesson.setup, seed },
    protocols: lesson.protocols,
    runtime: NODE_RUNTIME,
    planned: lessonActions(lesson),
  });
  const tour = new LessonProgress(lesson, run);
  await tour.begin();
  for (;;) {
    await tour.advance(run.nowMs + STEP_MS);
    atStepEnd?.(run);
    if (!tour.isDone || tour.isLast)
      return tour.step.expectedEvents
        .filter((sight) => !tour.hasSeen(sight))
        .map(({ text }) => text);
    await tour.next();
  }
}

async function otherSeed(): Promise<string> {
  for (let seed = 1; seed <= SEEDS; seed++) {
    let tells = true;
    for (const lesson of LESSONS) tells = tells && (await missing(lesson, seed)).length === 0;
    if (tells) return `seed ${seed} tells all lessons (scripts/playground/lessons/common.ts)`;
  }
  return `none of ${SEEDS} seeds tells all lessons`;
}

test.for(LESSONS)('lesson $name: all its claims come true', async (lesson) => {
  const headlines: string[] = [];
  const unseen = await missing(lesson, lesson.setup.seed, ({ clusters, nowMs }) => {
    const words = clusters.map(({ protocol, recorder: { record } }) => {
      const verdict = clusterVerdictAt(record, protocol, nowMs);
      expect(findContradictions(verdict, record, protocol, nowMs)).toEqual([]);
      return verdict.headline.split(/\W/u)[0];
    });
    headlines.push(words.join('/'));
  });
  expect(unseen, unseen.length === 0 ? '' : await otherSeed()).toEqual([]);
  expect(headlines.join(' ')).toBe(HEADLINES[lesson.name]);
});

test('a lesson fails if its claims do not come true', async () => {
  const [, , lying] = LESSONS as [Lesson, Lesson, Lesson];
  const [first, ...rest] = lying.steps;
  const honest = rest.map((step) => ({
    ...step,
    actions: (step.actions ?? []).filter(({ type }) => type !== 'lie'),
  }));
  const steps = [first, ...honest] as Lesson['steps'];
  expect(await missing({ ...lying, steps }, lying.setup.seed)).toEqual([
    'n3 has committed x=fake in its place',
  ]);
});
