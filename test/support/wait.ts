/**
 * Waits with a deadline, whose error names what the test waited for. To wait for a value, use `expect.poll`, which has
 * the same deadline, and shows the last value.
 */
import { once as nextEvent, type EventEmitter } from 'node:events';

/** Long enough for slow machines, and well below a test's own limit. */
export const WAIT_MS_MAX = 60_000;

// Tests may replace the global timers.
const { setTimeout: startTimer, clearTimeout: stopTimer } = globalThis;

const deadlines = new Set<NodeJS.Timeout>();

/** A test may abandon a wait, whose deadline must not fail a later test. */
export function cancelDeadlines(): void {
  for (const timer of deadlines) stopTimer(timer);
  deadlines.clear();
}

/** Settles as `promise` does. `what` continues the words "waited for". */
export function within<T>(promise: Promise<T>, what: string, timeoutMs = WAIT_MS_MAX): Promise<T> {
  // Made now, so that its stack shows the test.
  const late = new Error(`waited ${timeoutMs} ms for ${what}`);
  return new Promise((resolve, reject) => {
    const timer = startTimer(reject, timeoutMs, late).unref();
    deadlines.add(timer);
    void promise.then(resolve, reject).finally(() => {
      stopTimer(timer);
      deadlines.delete(timer);
    });
  });
}

/** `once` of `node:events`, with a deadline. */
export function once(emitter: EventEmitter, event: string, timeoutMs?: number): Promise<unknown[]> {
  const what = `the event '${event}' of ${emitter.constructor.name}`;
  return within(nextEvent(emitter, event), what, timeoutMs);
}

interface UntilOptions {
  /** By default, the source of the condition. */
  readonly what?: string;
  readonly intervalMs?: number;
  readonly timeoutMs?: number;
}

/** Polls until `holds` returns true. Unlike `expect.poll`, it fails at once if `holds` throws. */
export async function until(
  holds: () => boolean | Promise<boolean>,
  { what = String(holds), intervalMs = 2, timeoutMs }: UntilOptions = {},
): Promise<void> {
  let isOver = false;
  const poll = async (): Promise<void> => {
    while (!isOver && !(await holds())) await new Promise((wake) => startTimer(wake, intervalMs));
  };
  await within(poll(), what, timeoutMs).finally(() => (isOver = true));
}
