/**
 * C4, C5, C10, C11, C14: a minute after an event, the calls of a steady load cost what they cost without it. An estimate
 * breaks this if it causes a mode in which it gets no new sample. A check runs the fixed rows and a sample of the others,
 * and one of full size runs all.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { sampled } from '../../support/size.ts';
import { EVENTS, findTraces, LOADS, type PastEvent } from './table.ts';

type Row = readonly [keyof typeof LOADS, keyof typeof EVENTS];

const FIXED_ROWS: readonly Row[] = [
  // C11: the latency of requests to the leader alone must expire.
  ['16 busy writers', 'a pause of the programs'],
  // C5: a write must bound the round trips to all voters.
  ['16 readers of a busy cluster', 'a pause of the programs at their start'],
];

/**
 * The rows that keep a trace, and the factor that bounds it. After this pause, callers without any think time stay in two
 * groups, which share fewer entries and signatures (C10). No client keeps a mode: once the callers are in step again, the
 * costs fall.
 */
const LIMITS: Readonly<Record<string, number>> = { '16 busy writers, a pause of all nodes': 1.5 };

const OTHER_ROWS = Object.keys(LOADS)
  .flatMap((load) => Object.keys(EVENTS).map((event) => [load, event] as Row))
  .filter((row) => !FIXED_ROWS.some((fixed) => fixed.join() === row.join()));

test.for([...FIXED_ROWS, ...sampled(2, OTHER_ROWS)])(
  '%s: the costs return to normal after %s',
  async ([load, event]) => {
    const limit = LIMITS[`${load}, ${event}`];
    expect(await findTraces(LOADS[load], EVENTS[event], limit)).toEqual([]);
  },
);

test.for([
  ['never return to those of the control', 0],
  ['match those of the control only at first', 6_000],
] as const)('the table reports costs that %s', async ([, afterMs]) => {
  const distance: PastEvent = {
    underLoad: (run) => run.timed.world.scheduler.after(afterMs, () => (run.extraDelayMs = 40)),
  };
  const traces = await findTraces(LOADS['one writer'], distance);
  expect(traces).toContainEqual(expect.stringMatching(/^ms/u));
});
