/** Tests that the real nodes do in each lesson what its text says. */
import { expect, test } from 'vitest';
import {
  lessonActions,
  LessonProgress,
  type Lesson,
} from '../../scripts/playground/lessons/lesson.ts';
import { LESSONS } from '../../scripts/playground/lessons/lessons.ts';
import { PlaygroundRun } from '../../scripts/playground/run/run.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';

/** A time longer than any step. */
const STEP_MS = 8_000;
/** The number of seeds to try for one that matches the text. */
const SEEDS = 400;

/** The claims of the first failed step that did not come true. */
async function missing(lesson: Lesson, seed: number): Promise<readonly string[]> {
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
  const unseen = await missing(lesson, lesson.setup.seed);
  expect(unseen, unseen.length === 0 ? '' : await otherSeed()).toEqual([]);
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
