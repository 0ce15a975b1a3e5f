/**
 * A schedule has a rule for each of a few consecutive terms, as in Twins and ByzzFuzz. One minority recurs in all terms.
 * A rule says how far the messages let the majority get, and how far the minority.
 */

/** A node gets the messages of all stages up to its own. In `deaf` it gets only the leader's resignation. */
export const STAGES = ['deaf', 'vote', 'accept', 'prepare', 'commit'] as const;
export type Stage = (typeof STAGES)[number];

/**
 * When the candidate learns of the minority's certificate: before it asks for votes (E2), before they arrive, so that it
 * asks again (E7), or after its election.
 */
const TIMINGS = ['early', 'midway', 'late'] as const;
export type Timing = (typeof TIMINGS)[number];

export interface TermRule {
  readonly majority: Stage;
  readonly minority: Stage;
  readonly timing: Timing;
}

export type Schedule = readonly TermRule[];

/** The minority needs the majority's messages, so it can be only one stage ahead. */
const TERM_RULES: readonly TermRule[] = STAGES.slice(1).flatMap((majority) =>
  STAGES.slice(0, STAGES.indexOf(majority) + 2).flatMap((minority) =>
    TIMINGS.map((timing) => ({ majority, minority, timing })),
  ),
);

/** For example `accept/prepare,commit/deaf/late`. */
export function formatSchedule(schedule: Schedule): string {
  return schedule
    .map(
      ({ majority, minority, timing }) =>
        `${majority}/${minority}${timing === 'early' ? '' : `/${timing}`}`,
    )
    .join(',');
}

/** Null if the text has anything but rules. */
export function parseSchedule(text: string): Schedule | null {
  const rules = text
    .split(',')
    .map((each) => TERM_RULES.find((rule) => formatSchedule([rule]) === each));
  return rules.every((rule) => rule !== undefined) ? rules : null;
}

/**
 * Enumerates the schedules of up to `terms` terms, the shortest first. There are too many, so it extends only those for
 * which `play` returns true, and in which the majority has not committed yet.
 */
export async function searchSchedules(
  terms: number,
  play: (schedule: Schedule) => Promise<boolean>,
): Promise<void> {
  const prefixes: Schedule[] = [[]];
  for (const prefix of prefixes) {
    const isLast = prefix.length + 1 === terms;
    // The timing matters only after the minority has prepared what the majority has not.
    const isAhead = prefix.at(-1)?.majority === 'accept' && prefix.at(-1)?.minority === 'prepare';
    for (const rule of TERM_RULES) {
      const commits = rule.majority === 'commit';
      if ((rule.timing !== 'early' && !isAhead) || (isLast && !commits)) continue;
      const schedule = [...prefix, rule];
      if ((await play(schedule)) && !commits) prefixes.push(schedule);
    }
  }
}
