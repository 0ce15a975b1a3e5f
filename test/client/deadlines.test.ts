import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { TangaroaError } from '../../src/client/errors.ts';
import { clientClosedError } from '../../src/client/error-messages.ts';
import {
  DeadlineTracker,
  type WaitingCaller,
  type CancelReason,
} from '../../src/client/deadlines.ts';
import { FakeClock } from './fake-clock.ts';

interface Operation {
  readonly deadlineMs: number;
  readonly caller: WaitingCaller<void>;
}

const nothing = (): void => undefined;

test('every operation times out once, never early, and at most one tick late', async () => {
  const action = fc.oneof(
    fc.record({ type: fc.constant('begin' as const), inMs: fc.integer({ min: 1, max: 40_000 }) }),
    fc.record({ type: fc.constant('end' as const), which: fc.nat() }),
    fc.record({ type: fc.constant('tick' as const), byMs: fc.integer({ min: 0, max: 30_000 }) }),
  );
  await fc.assert(
    fc.property(fc.array(action, { maxLength: 200 }), async (actions) => {
      const tickMs = 25;
      const clock = new FakeClock();
      await clock.advance(1_000);
      const deadlines = new DeadlineTracker({ defaultMs: 1 }, clock);
      const model = new Set<Operation>();
      for (const step of actions) {
        if (step.type === 'begin') {
          const leave = (why: CancelReason): TangaroaError => {
            expect(why).toEqual({ type: 'timeout', afterMs: step.inMs });
            expect(operation.deadlineMs).toBeLessThanOrEqual(clock.monotonicMs());
            expect(model.delete(operation)).toBe(true);
            return clientClosedError('not-applied');
          };
          const ends = { resolve: nothing, reject: nothing, leave };
          const caller = deadlines.begin({ timeoutMs: step.inMs }, ends);
          const operation = { deadlineMs: clock.monotonicMs() + step.inMs, caller };
          model.add(operation);
        } else if (step.type === 'end') {
          const operation = [...model][step.which % Math.max(1, model.size)];
          if (operation === undefined) continue;
          operation.caller.resolve();
          operation.caller.resolve();
          model.delete(operation);
        } else {
          await clock.advance(step.byMs);
          deadlines.tick(clock.monotonicMs());
          for (const { deadlineMs } of model)
            expect(deadlineMs).toBeGreaterThan(clock.monotonicMs() - 2 * tickMs);
        }
      }
    }),
  );
});

test('a finished operation leaves nothing behind', () => {
  const deadlines = new DeadlineTracker({ defaultMs: 30_000 }, new FakeClock());
  const leave = (): TangaroaError => expect.fail('it was given up');
  for (let i = 0; i < 10_000; i++)
    deadlines.begin(undefined, { resolve: nothing, reject: nothing, leave }).resolve(undefined);
  deadlines.tick(25);
  expect(deadlines.size).toBe(0);
  deadlines.tick(60_000);
});
