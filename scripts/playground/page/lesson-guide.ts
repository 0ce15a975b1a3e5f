/** The text of a lesson beside the picture, one step at a time. */
import { htmlElement } from '../../../src/monitoring/dashboard/elements.ts';
import { LESSONS } from '../lessons/lessons.ts';
import type { LessonProgress } from '../lessons/lesson.ts';

export interface LessonGuideDeps {
  readonly play: () => void;
  readonly next: () => void;
  readonly skip: () => void;
  readonly replayStep: () => void;
  readonly open: (lesson: string) => void;
  readonly playOn: () => void;
}

/**
 * Renders the text and the buttons of a step. The page calls this for each step, and after each expected event.
 * `number` is the index of the current step, or of an earlier one that is being replayed.
 */
export function renderLessonGuide(
  progress: LessonProgress,
  number: number,
  hasBegun: boolean,
  deps: LessonGuideDeps,
): readonly Node[] {
  const { lesson } = progress;
  const isPast = number < progress.stepIndex;
  const step = lesson.steps[number] ?? progress.step;
  const events = step.expectedEvents.map((event) => {
    const isSeen = isPast || progress.hasSeen(event);
    const state = htmlElement('span', { class: 'unseen' }, isSeen ? ' (seen)' : ' (not yet)');
    return htmlElement('li', { class: isSeen ? 'seen' : 'awaited' }, event.text, state);
  });
  return [
    htmlElement(
      'p',
      { class: 'place' },
      `${lesson.title} · ${number + 1} of ${lesson.steps.length}`,
    ),
    htmlElement('h2', {}, step.title),
    htmlElement('p', {}, step.text),
    htmlElement('ul', { class: 'sights' }, ...events),
    htmlElement(
      'div',
      { class: 'onwards' },
      ...navigationButtons(progress, isPast, hasBegun, deps),
    ),
  ];
}

function navigationButtons(
  progress: LessonProgress,
  isPast: boolean,
  hasBegun: boolean,
  deps: LessonGuideDeps,
): readonly HTMLElement[] {
  const { lesson, isDone, isLast } = progress;
  const skip = createButton('Skip to the end of this step', '', deps.skip);
  const again = createButton('Watch again', '', deps.replayStep);
  if (!isPast && !hasBegun) return [createButton('Play this step', 'primary', deps.play), skip];
  if (!isPast && !isDone) return [skip];
  if (isPast || !isLast) return [createButton('Next step', 'primary', deps.next), again];
  const after = LESSONS[LESSONS.indexOf(lesson) + 1];
  const playOn = createButton(
    'Play on from here',
    after === undefined ? 'primary' : '',
    deps.playOn,
  );
  if (after === undefined) return [playOn, again];
  const open = createButton(`Next lesson: ${after.title}`, 'primary', () => deps.open(after.name));
  return [open, again, playOn];
}

export function createButton(text: string, kind: string, act: () => void): HTMLButtonElement {
  const element = htmlElement('button', { type: 'button', class: kind }, text);
  element.addEventListener('click', act);
  return element;
}
