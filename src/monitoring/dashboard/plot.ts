/** A plot over time: lines that stretch with the page, and a labelled scale. */
import { maxOf } from '../../base/collections.ts';
import { groupDigits } from '../../base/text.ts';
import type { PerformanceSample } from '../../health/history.ts';
import { htmlElement, svgElement } from './elements.ts';
import { positionOnAxis, type TimeAxis } from './time-axis.ts';

interface Line {
  readonly name: string;
  readonly style: 'strong' | 'faint';
  /** A value of null breaks the line. */
  readonly points: readonly { readonly timeMs: number; readonly value: number | null }[];
}

interface Plot {
  readonly title: string;
  readonly unit: string;
  readonly lines: readonly Line[];
}

const [WIDTH, HEIGHT] = [1_000, 100];
/**
 * A line is broken at a gap longer than this. Samples come every second, so such a gap means that the node was not
 * running.
 */
const GAP_MS = 3_000;

export function renderPlots(
  samples: readonly PerformanceSample[],
  axis: TimeAxis,
): readonly HTMLElement[] {
  const points = (read: (sample: PerformanceSample) => number | null): Line['points'] =>
    samples.map((sample) => ({ timeMs: sample.timeMs, value: read(sample) }));
  const commands = points(({ commandsPerSecond }) => commandsPerSecond);
  const [slow, median] = [points(({ slowMs }) => slowMs), points(({ medianMs }) => medianMs)];
  const plots: readonly Plot[] = [
    {
      title: 'Commands',
      unit: 'per second',
      lines: [{ name: 'executed', style: 'strong', points: commands }],
    },
    {
      title: 'Time to commit',
      unit: 'ms',
      lines: [
        { name: 'median', style: 'strong', points: median },
        { name: 'p99', style: 'faint', points: slow },
      ],
    },
  ];
  return plots.map((plot) => renderPlot(plot, axis));
}

function renderPlot({ title, unit, lines }: Plot, axis: TimeAxis): HTMLElement {
  const values = lines.flatMap(({ points }) => points.flatMap(({ value }) => value ?? []));
  const top = roundUp(maxOf(values, 1));
  const paths = lines.map((line) =>
    svgElement('path', {
      class: line.style,
      d: pathOf(line, axis, top),
      'vector-effect': 'non-scaling-stroke',
    }),
  );
  const picture = svgElement(
    'svg',
    { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
    paths,
  );
  const legend = lines.map((line) => {
    const newest = line.points.at(-1)?.value ?? null;
    const text = newest === null ? '–' : `${groupDigits(newest)} ${unit}`;
    return htmlElement('span', { class: line.style }, `${line.name} `, htmlElement('b', {}, text));
  });
  return htmlElement(
    'figure',
    {},
    htmlElement('figcaption', {}, htmlElement('span', { class: 'title' }, title), legend),
    htmlElement(
      'div',
      { class: 'canvas' },
      picture,
      htmlElement('span', { class: 'top' }, `${groupDigits(top)} ${unit}`),
    ),
  );
}

function pathOf({ points }: Line, axis: TimeAxis, top: number): string {
  let path = '';
  let lastMs = -Infinity;
  for (const { timeMs, value } of points) {
    if (value === null || timeMs < axis.fromMs) continue;
    const x = (WIDTH * positionOnAxis(axis, timeMs)).toFixed(1);
    const y = (HEIGHT * (1 - value / top)).toFixed(1);
    // Each segment starts with a short stroke, so that an isolated sample is visible.
    path += timeMs - lastMs > GAP_MS ? `M${x} ${y}m-1 0h2h-1` : `L${x} ${y}`;
    lastMs = timeMs;
  }
  return path;
}

/** Rounds up to 1, 2 or 5 times a power of ten. */
function roundUp(value: number): number {
  const zeros = 10 ** Math.floor(Math.log10(value));
  return zeros * ([1, 2, 5, 10].find((step) => step * zeros >= value) ?? 10);
}
