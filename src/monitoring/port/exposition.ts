/** The text format in which Prometheus reads metrics. */

export const METRICS_CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

export type MetricLabels = Readonly<Record<string, string>>;

/** One line of a metric. `suffix` is appended to the metric's name, such as `_sum` for a histogram. */
export type MetricSample = readonly [labels: MetricLabels, value: number, suffix?: string];

export interface Metric {
  readonly name: string;
  readonly help: string;
  readonly type: 'gauge' | 'counter' | 'histogram';
  readonly samples: readonly MetricSample[];
}

export function unlabeledSample(value: number): readonly MetricSample[] {
  return [[{}, value]];
}

/**
 * Builds the samples of a histogram. `counts` has the observations in each bucket, and is not cumulative. Its last item
 * counts the observations above all bounds.
 */
export function histogramSamples(
  bounds: readonly number[],
  { counts, sum }: { readonly counts: readonly number[]; readonly sum: number },
  labels: MetricLabels = {},
): readonly MetricSample[] {
  let total = 0;
  const buckets = counts.map((count, at): MetricSample => {
    total += count;
    return [{ le: String(bounds[at] ?? '+Inf'), ...labels }, total, '_bucket'];
  });
  return [...buckets, [labels, sum, '_sum'], [labels, total, '_count']];
}

/** Formats metrics for Prometheus, and adds the labels in `common` to every sample. */
export function formatMetrics(metrics: readonly Metric[], common: MetricLabels): string {
  const blocks = metrics.map(({ name, help, type, samples }) => {
    const lines = samples.map(([labels, value, suffix = '']) => {
      const pairs = Object.entries({ ...labels, ...common }).map(
        ([label, text]) => `${label}="${escape(text).replaceAll('"', '\\"')}"`,
      );
      return `${name}${suffix}{${pairs.join(',')}} ${String(value).replace('Infinity', 'Inf')}\n`;
    });
    return `# HELP ${name} ${escape(help)}\n# TYPE ${name} ${type}\n${lines.join('')}`;
  });
  return blocks.join('\n');
}

function escape(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}
