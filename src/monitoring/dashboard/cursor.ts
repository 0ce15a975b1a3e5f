/**
 * A vertical cursor across all plots, which the pointer or the arrow keys move. It shows the values of the sample under
 * it.
 */
import { grouped } from '../../base/text.ts';
import type { Sample } from '../health/history.ts';
import { place } from './elements.ts';
import { clock, shareAt } from './time-axis.ts';
import type { TimeAxis } from './time-axis.ts';

interface Drawn {
  readonly axis: TimeAxis;
  readonly samples: readonly Sample[];
}

let drawn: Drawn = { axis: { fromMs: 0, toMs: 1 }, samples: [] };
/** The sample under the cursor. */
let shown: Sample | undefined;

/** Called when the plots have been redrawn. */
export function follow(next: Drawn): void {
  drawn = next;
  show(shown);
}

export function listen(): void {
  const plots = place('plots');
  plots.addEventListener('pointermove', ({ clientX }) => {
    const { left, width } = plots.getBoundingClientRect();
    const { fromMs, toMs } = drawn.axis;
    const timeMs = fromMs + ((clientX - left) / width) * (toMs - fromMs);
    const distance = (sample: Sample): number => Math.abs(sample.timeMs - timeMs);
    show(drawn.samples.toSorted((a, b) => distance(a) - distance(b))[0]);
  });
  plots.addEventListener('pointerleave', () => show(undefined));
  plots.addEventListener('blur', () => show(undefined));
  plots.addEventListener('keydown', (event) => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    const { samples } = drawn;
    const next = shown === undefined ? samples.length - 1 : samples.indexOf(shown) + step;
    show(samples[Math.min(samples.length - 1, Math.max(0, next))]);
  });
}

function show(sample: Sample | undefined): void {
  shown = sample && drawn.samples.includes(sample) ? sample : undefined;
  const line = place('cursor');
  line.hidden = shown === undefined;
  if (shown !== undefined) line.style.left = `${100 * shareAt(drawn.axis, shown.timeMs)}%`;
  place('readout').textContent = shown === undefined ? '' : textOf(shown);
}

function textOf({ timeMs, commandsPerSecond, medianMs, slowMs }: Sample): string {
  const took =
    medianMs === null || slowMs === null
      ? ''
      : `, median ${grouped(medianMs)} ms, p99 ${grouped(slowMs)} ms`;
  return `${clock(timeMs)}: ${grouped(commandsPerSecond)} commands${took}`;
}
