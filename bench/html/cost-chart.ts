/** A standalone SVG file with stacked bars, which show what each step adds to the cost of an operation. */
import { formatNumber } from '../../scripts/lib/text/format.ts';
import { element, svgText } from '../../scripts/lib/html/svg.ts';

/** The value of each step includes that of the previous one. */
interface CostGroup {
  name: string;
  /** `isSignificant`: whether the step differs from the previous one beyond chance. */
  steps: readonly { name: string; value: number; isSignificant: boolean }[];
}

const [WIDTH, NAMES, VALUES, ROW, BAR, MARGIN] = [880, 330, 170, 24, 16, 20];
const COLORS = { paper: '#ffffff', ink: '#1b1f24', before: '#a9c7d8', added: '#d9622b' };

function groupOf({ name, steps }: CostGroup, top: number) {
  const scale = (WIDTH - NAMES - VALUES) / Math.max(...steps.map(({ value }) => value));
  const rows = steps.flatMap((step, at) => {
    const y = top + ROW * (at + 1);
    const previous = steps[at - 1]?.value ?? step.value;
    const kept = step.isSignificant ? Math.min(previous, step.value) : step.value;
    const bar = (from: number, to: number, fill: string) =>
      element('rect', {
        x: NAMES + from * scale,
        y: y - 13,
        width: (to - from) * scale,
        height: BAR,
        fill,
      });
    const change = step.value - previous;
    const signed = `${change < 0 ? '−' : '+'}${formatNumber(Math.abs(change))}`;
    const added = at === 0 ? '' : ` (${step.isSignificant ? signed : 'not significant'})`;
    return [
      svgText(NAMES - 10, y, step.name, { 'text-anchor': 'end' }),
      bar(0, kept, COLORS.before),
      bar(kept, step.value, COLORS.added),
      svgText(NAMES + step.value * scale + 8, y, `${formatNumber(step.value)}${added}`),
    ];
  });
  return [svgText(MARGIN, top, name, { 'font-weight': 'bold' }), ...rows];
}

/** Each group has its own scale. */
export function costChart(title: string, groups: readonly CostGroup[]): string {
  let top = MARGIN + 2 * ROW;
  const drawn = groups.flatMap((group) => {
    const parts = groupOf(group, top);
    top += ROW * (group.steps.length + 1.5);
    return parts;
  });
  const height = top - ROW;
  const attributes = {
    xmlns: 'http://www.w3.org/2000/svg',
    viewBox: `0 0 ${WIDTH} ${height}`,
    width: WIDTH,
    'font-family': 'sans-serif',
    'font-size': 13,
    fill: COLORS.ink,
  };
  const content = [
    element('title', {}, title),
    element('rect', { width: WIDTH, height, fill: COLORS.paper }),
    svgText(MARGIN, MARGIN + 10, title, { 'font-size': 15, 'font-weight': 'bold' }),
    ...drawn,
  ];
  return `${element('svg', attributes, content).markup}\n`;
}
