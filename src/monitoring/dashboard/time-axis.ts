/** The time axis of all plots. It covers the recorded history, but at least 2 minutes and at most 15. */

export interface TimeAxis {
  readonly fromMs: number;
  readonly toMs: number;
}

const SHORTEST_MS = 120_000;
const LONGEST_MS = 900_000;

export function timeAxisFor(firstMs: number | undefined, nowMs: number): TimeAxis {
  const spanMs = Math.min(LONGEST_MS, Math.max(SHORTEST_MS, nowMs - (firstMs ?? nowMs)));
  return { fromMs: nowMs - spanMs, toMs: nowMs };
}

/** The position of a time on the axis, from 0 to 1. Earlier times are at 0. */
export function positionOnAxis({ fromMs, toMs }: TimeAxis, timeMs: number): number {
  return Math.min(1, Math.max(0, (timeMs - fromMs) / (toMs - fromMs)));
}

const CLOCK = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });

/** A time such as 14:02:07, in the reader's time zone. */
export function formatTimeOfDay(timeMs: number): string {
  return CLOCK.format(timeMs);
}
