import { describe, expect, test } from 'vitest';
import type { LoadClient } from '../../scripts/attack/load/client.ts';
import {
  THROUGHPUT_BIN_MS,
  throughputCurve,
  computePhaseStatistics,
} from '../../scripts/attack/load/figures.ts';

type Operations = Pick<LoadClient, 'done' | 'failedAtMs' | 'liedToAtMs'>;

function client(done: readonly (readonly [number, number])[], change: Partial<Operations> = {}) {
  return {
    done: done.map(([atMs, tookMs]) => ({ atMs, tookMs, isWrite: true, loop: 0 })),
    failedAtMs: [],
    liedToAtMs: [],
    ...change,
  };
}

const stretch = { fromMs: 1_000, toMs: 3_000 };

describe('figures of an interval', () => {
  test('figures count the operations that ended within the interval, including its start but not its end', () => {
    const one = client(
      [
        [999, 5],
        [1_000, 10],
        [2_999, 20],
        [3_000, 5],
      ],
      { failedAtMs: [500, 1_500], liedToAtMs: [1_000, 3_000] },
    );
    expect(computePhaseStatistics([one], stretch)).toEqual({
      acknowledged: 2,
      perSecond: 1,
      p50Ms: 10,
      p99Ms: 20,
      failed: 1,
      lies: 1,
      gapMs: 1_999,
    });
  });

  test('without an acknowledged operation, the interval is one gap, and has no latency', () => {
    expect(computePhaseStatistics([client([])], stretch)).toMatchObject({
      acknowledged: 0,
      perSecond: 0,
      p50Ms: null,
      p99Ms: null,
      gapMs: 2_000,
    });
  });

  test('gaps are counted over all clients together, up to both ends', () => {
    const [a, b] = [client([[1_400, 1]]), client([[2_600, 1]])];
    expect(computePhaseStatistics([a, b], stretch).gapMs).toBe(1_200);
    expect(computePhaseStatistics([a], stretch).gapMs).toBe(1_600);
    expect(computePhaseStatistics([b], stretch).gapMs).toBe(1_600);
  });

  test('a gap that began before the interval counts from its beginning', () => {
    expect(computePhaseStatistics([client([[100, 1]]), client([[1_400, 1]])], stretch).gapMs).toBe(
      1_600,
    );
    expect(computePhaseStatistics([client([[100, 1]]), client([[1_900, 1]])], stretch).gapMs).toBe(
      1_800,
    );
  });
});

test('a curve has a bin for each tenth of a second, in operations a second', () => {
  const ends = [900, 1_000, 1_099, 1_100, 1_399, 1_400].map((atMs) => [atMs, 1] as const);
  expect(THROUGHPUT_BIN_MS).toBe(100);
  expect(throughputCurve([client(ends.slice(0, 3)), client(ends.slice(3))], 1_000, 1_450)).toEqual([
    20, 10, 0, 10,
  ]);
});
