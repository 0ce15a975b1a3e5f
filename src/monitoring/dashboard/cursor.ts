/**
 * A vertical cursor across all plots, which the pointer or the arrow keys move. It shows the values of the sample under
 * it.
 */
import { groupDigits, pluralize } from '../../base/text.ts';
import type { PerformanceSample } from '../../health/history.ts';
import { elementById } from './elements.ts';
import { formatTimeOfDay, positionOnAxis, type TimeAxis } from './time-axis.ts';

interface PlotData {
  readonly axis: TimeAxis;
  readonly samples: readonly PerformanceSample[];
}

let drawn: PlotData = { axis: { fromMs: 0, toMs: 1 }, samples: [] };
let selected: PerformanceSample | undefined;

/** Called when the plots have been redrawn. */
export function updatePlotCursor(next: PlotData): void {
  drawn = next;
  show(selected);
}

export function installPlotCursor(): void {
  const plots = elementById('plots');
  plots.addEventListener('pointermove', ({ clientX }) => {
    const { left, width } = plots.getBoundingClientRect();
    const { fromMs, toMs } = drawn.axis;
    const timeMs = fromMs + ((clientX - left) / width) * (toMs - fromMs);
    const distance = (sample: PerformanceSample): number => Math.abs(sample.timeMs - timeMs);
    show(drawn.samples.toSorted((a, b) => distance(a) - distance(b))[0]);
  });
  plots.addEventListener('pointerleave', () => show(undefined));
  plots.addEventListener('blur', () => show(undefined));
  plots.addEventListener('keydown', (event) => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    const { samples } = drawn;
    const next = selected === undefined ? samples.length - 1 : samples.indexOf(selected) + step;
    show(samples[Math.min(samples.length - 1, Math.max(0, next))]);
  });
}

function show(sample: PerformanceSample | undefined): void {
  selected = sample && drawn.samples.includes(sample) ? sample : undefined;
  const line = elementById('cursor');
  line.hidden = selected === undefined;
  if (selected !== undefined)
    line.style.left = `${100 * positionOnAxis(drawn.axis, selected.timeMs)}%`;
  elementById('readout').textContent = selected === undefined ? '' : textOf(selected);
}

function textOf({ timeMs, commandsPerSecond, medianMs, slowMs }: PerformanceSample): string {
  const took =
    medianMs === null || slowMs === null
      ? ''
      : `, median ${groupDigits(medianMs)} ms, p99 ${groupDigits(slowMs)} ms`;
  return `${formatTimeOfDay(timeMs)}: ${pluralize(commandsPerSecond, 'command')}${took}`;
}
