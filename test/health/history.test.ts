import { expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { PerformanceHistory } from '../../src/health/history.ts';
import { NodeMetrics, summarizeMetrics } from '../../src/replica/node-metrics.ts';

const metrics = new NodeMetrics();
const at = (clockMs: number) => ({ clockMs, ...summarizeMetrics(metrics, 0) });

test('each second has its own counts, and old seconds are forgotten', () => {
  const history = new PerformanceHistory();
  history.record(at(0));
  metrics.counters.commands += 30;
  metrics.commits.add(8, 3);
  history.record(at(500));
  expect(history.after(0)).toEqual([]);
  history.record(at(1_500));
  expect(history.after(0)).toMatchObject([{ timeMs: 1_500, commandsPerSecond: 20 }]);
  expect(history.after(0)[0]?.medianMs).toBeCloseTo(8.5);
  history.record(at(2_500));
  expect(history.after(1_500)).toEqual([
    { timeMs: 2_500, commandsPerSecond: 0, medianMs: null, slowMs: null },
  ]);
  for (let second = 4; second < limits.adminSamplesMax + 10; second++)
    history.record(at(1_000 * second));
  expect(history.after(0)).toHaveLength(limits.adminSamplesMax);
});

test('after the clock was set back, the history begins again', () => {
  const history = new PerformanceHistory();
  history.record(at(9_000));
  history.record(at(1_000));
  history.record(at(2_000));
  expect(history.after(0)).toMatchObject([{ timeMs: 2_000 }]);
});
