/**
 * C4, C5, C11: clients recover when an overload ends.
 *
 * @module-tag long
 */
import * as fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { ReadRepeatPolicy } from '../../../src/client/reads/repeat-policy.ts';
import { sampled, sized } from '../../support/size.ts';
import { drawDisturbedLoad, runDisturbed, type DisturbedLoad } from './disturbed-load.ts';

const PUTS: DisturbedLoad = {
  clients: 16,
  kinds: ['put'],
  valueBytes: 5_000,
  perSecond: 12,
  timeoutMs: 30_000,
  distanceMs: 0,
  bottleneck: 'link',
  share: 0.5,
  disturbance: 'burst',
  disturbanceMs: 10_000,
};
const LOCAL_READS: DisturbedLoad = { ...PUTS, clients: 4, kinds: ['local get'] };
const PEAK: DisturbedLoad = {
  ...LOCAL_READS,
  clients: 32,
  valueBytes: 10_000,
  perSecond: 6,
  share: 0.3,
  disturbance: 'peak',
};

async function expectToRecover(load: DisturbedLoad): Promise<void> {
  const report = await runDisturbed(load);
  const { before, after } = report;
  const message = `no recovery of ${JSON.stringify({ load, ...report })}`;
  expect([before.failures, after.failures], message).toEqual([0, 0]);
  expect(after.frames, message).toBeLessThan(1.25 * before.frames);
  expect(after.medianMs, message).toBeLessThan(2 * before.medianMs);
}

describe('a minute after a burst, a pause or a peak, no call fails, and calls cost as much as before', () => {
  test('drawn loads', { timeout: 3_600_000 }, async () => {
    const loads = fc.noShrink(fc.noBias(fc.nat())).map(drawDisturbedLoad);
    await fc.assert(fc.property(loads, expectToRecover), { numRuns: sized(4, 40) });
  });

  test.each<[string, DisturbedLoad]>([
    ['puts', PUTS],
    ['local reads', LOCAL_READS],
    ['local reads after a peak', PEAK],
    [
      'many clients with one local read each',
      {
        ...LOCAL_READS,
        clients: 32,
        valueBytes: 20_000,
        perSecond: 11,
        timeoutMs: 3_000,
        disturbanceMs: 6_000,
      },
    ],
    ['gets behind a long queue', { ...PUTS, kinds: ['get'], clients: 32 }],
    ...sampled<[string, DisturbedLoad]>(1, [
      ['distant puts', { ...PUTS, distanceMs: 150 }],
      [
        'puts at busy nodes',
        { ...PUTS, valueBytes: 100, bottleneck: 'nodes', disturbance: 'pause' },
      ],
      ['local reads of many clients', { ...LOCAL_READS, clients: 32 }],
      ['local reads with short timeouts', { ...LOCAL_READS, clients: 16, timeoutMs: 3_000 }],
    ]),
  ])('%s', (_, load) => expectToRecover(load));

  test('writers without the reserve do not, as the manual states', async () => {
    await expect(expectToRecover({ ...PUTS, lacksReserve: true })).rejects.toThrow('no recovery');
  });

  test('at 40 % of the capacity, local reads may not, as the manual states', async () => {
    await expect(expectToRecover({ ...PEAK, share: 0.4 })).rejects.toThrow('no recovery');
  });

  test('the check reports a client that repeats every read on a timer', async () => {
    vi.spyOn(ReadRepeatPolicy.prototype, 'isLate').mockReturnValue(true);
    vi.spyOn(ReadRepeatPolicy.prototype, 'admit').mockReturnValue(true);
    await expect(expectToRecover(LOCAL_READS)).rejects.toThrow('no recovery');
  });
});
