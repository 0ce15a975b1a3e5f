import { expect, test } from 'vitest';
import { formatMetrics, histogramSamples } from '../../../src/monitoring/port/exposition.ts';
import { PrometheusMetrics } from '../../../src/monitoring/port/metrics.ts';
import { skipWithout } from '../../support/capabilities.ts';

test('labels are escaped, and the buckets of a histogram are cumulative', () => {
  const samples = histogramSamples([0.5, 2], { counts: [1, 0, 3], sum: Infinity });
  const text = formatMetrics([{ name: 'a', help: 'b\n"c"', type: 'histogram', samples }], {
    of: '"\\\n',
  });
  expect(text.split('\n')).toEqual([
    String.raw`# HELP a b\n"c"`,
    '# TYPE a histogram',
    String.raw`a_bucket{le="0.5",of="\"\\\n"} 1`,
    String.raw`a_bucket{le="2",of="\"\\\n"} 1`,
    String.raw`a_bucket{le="+Inf",of="\"\\\n"} 4`,
    String.raw`a_sum{of="\"\\\n"} Inf`,
    String.raw`a_count{of="\"\\\n"} 4`,
    '',
  ]);
});

test('the process has all metrics of 0.3.0, with values', async ({ skip }) => {
  skipWithout(skip, "Linux's /proc");
  const metrics = new PrometheusMetrics({ node: 'n1', cluster: 'c' });
  const scrapeAfterGarbage = (): Promise<string> => {
    Array.from({ length: 200_000 }, (_, n) => [n]);
    return metrics.scrape(null);
  };
  await expect
    .poll(scrapeAfterGarbage, { timeout: 60_000 })
    .toMatch(/^nodejs_gc_duration_seconds_count\{kind="minor".* [1-9]/mu);
  const text = await metrics.scrape(null);
  metrics.close();
  const positive = `process_cpu_user_seconds_total process_cpu_seconds_total process_start_time_seconds
    process_resident_memory_bytes process_virtual_memory_bytes process_heap_bytes process_open_fds process_max_fds
    nodejs_eventloop_lag_seconds nodejs_heap_size_total_bytes nodejs_heap_size_used_bytes nodejs_external_memory_bytes
    nodejs_heap_space_size_total_bytes nodejs_heap_space_size_used_bytes nodejs_heap_space_size_available_bytes
    nodejs_version_info`;
  for (const name of positive.split(/\s+/u))
    expect(text).toMatch(new RegExp(`^${name}\\{.*\\} [\\d.]*[1-9]`, 'mu'));
  const active = ['resources', 'handles', 'requests'].map((kind) => `nodejs_active_${kind}`);
  for (const name of [
    'process_cpu_system_seconds_total',
    ...active,
    ...active.map((each) => `${each}_total`),
  ])
    expect(text).toContain(`# TYPE ${name} `);
});
