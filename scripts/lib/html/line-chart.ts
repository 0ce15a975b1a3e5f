/** Lines over an axis, each with the band between its lowest and highest round. */
import { formatNumber, formatTick } from '../text/format.ts';
import { linearTicks, logTicks, makeAxisScale } from './scale.ts';
import { PAGE_CSS } from './style.ts';
import { element, htmlLegend, svgPathData, svgText, type Markup } from './svg.ts';

export interface ChartPoint {
  x: number;
  y: number;
  min?: number;
  max?: number;
}

/** The points are ordered from left to right. */
export interface ChartSeries {
  name: string;
  color: number;
  dashed?: boolean;
  points: readonly ChartPoint[];
}

interface Span {
  name: string;
  from: number;
  to: number;
  shaded: boolean;
}

export interface LineChart {
  /** Describes the chart for screen readers. */
  title: string;
  x: { title: string; log?: boolean; ticks?: readonly number[] };
  y: { title: string; log?: boolean; max?: number };
  series: readonly ChartSeries[];
  /** Whether to draw a dot at each point. The default is true. */
  dots?: boolean;
  /** Labelled ranges of the x axis. */
  spans?: readonly Span[];
  /** The height of the plot area, without the axes' labels. */
  height?: number;
}

const WIDTH = 760;
const LEFT = 64;
const TOP = 40;
const RIGHT = WIDTH - 24;
const PLOT_HEIGHT = 288;
const BELOW = 52;
const LEGEND_ROW = 20;

interface Plot {
  top: number;
  bottom: number;
}

function axes({ x, y, series }: LineChart, { top, bottom }: Plot) {
  const points = series.flatMap((one) => one.points);
  const tops = points.map((point) => point.max ?? point.y);
  const xs = points.map((point) => point.x);
  const yTicks = y.log
    ? logTicks(Math.min(...points.map((point) => point.min ?? point.y)), Math.max(...tops))
    : linearTicks(y.max ?? Math.max(...tops));
  const xTicks = x.ticks ?? linearTicks(Math.max(...xs));
  // A narrow margin keeps the first dot off the axis.
  const margin = x.log ? 1.12 : 0;
  const [xFrom, xTo] = [Math.min(...xTicks), Math.max(...xTicks)];
  const xRange = x.log
    ? { type: 'log' as const, from: xFrom / margin, to: xTo * margin }
    : { type: 'linear' as const, from: xFrom, to: xTo };
  const [yFrom, yTo] = [yTicks[0] ?? 0, yTicks.at(-1) ?? 1];
  return {
    xTicks,
    yTicks,
    toX: makeAxisScale(xRange, LEFT, RIGHT),
    toY: makeAxisScale({ type: y.log ? 'log' : 'linear', from: yFrom, to: yTo }, bottom, top),
  };
}

function frame(
  { x, y }: LineChart,
  { xTicks, yTicks, toX, toY }: ReturnType<typeof axes>,
  { top, bottom }: Plot,
) {
  return [
    ...yTicks.flatMap((tick) => [
      element('line', {
        class: 'grid',
        x1: LEFT,
        x2: RIGHT,
        y1: toY(tick),
        y2: toY(tick),
      }),
      svgText(LEFT - 10, toY(tick) + 4, formatTick(tick), { class: 'tick end' }),
    ]),
    ...xTicks.map((tick) =>
      svgText(toX(tick), bottom + 20, formatTick(tick), { class: 'tick middle' }),
    ),
    element('line', {
      class: 'axis',
      x1: LEFT,
      x2: RIGHT,
      y1: bottom,
      y2: bottom,
    }),
    svgText(LEFT - 10, top - 22, y.title, { class: 'axis-title' }),
    svgText(RIGHT, bottom + 42, x.title, { class: 'axis-title end' }),
  ];
}

function line(
  { name, color, dashed, points }: ChartSeries,
  { toX, toY }: ReturnType<typeof axes>,
  dots: boolean,
  xTitle: string,
) {
  const upper = points.map(({ x, y, max = y }) => [toX(x), toY(max)] as const);
  const lower = points.map(({ x, y, min = y }) => [toX(x), toY(min)] as const);
  const band = `${svgPathData([...upper, ...lower.reverse()])}Z`;
  const kind = `series-${color}${dashed === true ? ' dashed' : ''}`;
  return [
    element('path', { class: `band series-${color}`, d: band }),
    element('path', {
      class: `line ${kind}`,
      d: svgPathData(points.map(({ x, y }) => [toX(x), toY(y)])),
    }),
    ...(dots ? points : []).map(({ x, y }) =>
      element(
        'circle',
        { class: `dot series-${color}`, cx: toX(x), cy: toY(y), r: 4.5 },
        element('title', {}, `${name}: ${formatNumber(y)} at ${formatTick(x)} ${xTitle}`),
      ),
    ),
  ];
}

function background(
  spans: readonly Span[],
  { toX }: ReturnType<typeof axes>,
  { top, bottom }: Plot,
) {
  return spans.flatMap(({ name, from, to, shaded }) => {
    const [x, end] = [toX(from), toX(to)];
    const size = { x, y: top, width: end - x, height: bottom - top };
    return [
      ...(shaded ? [element('rect', { class: 'span', ...size })] : []),
      svgText((x + end) / 2, top - 7, name, { class: 'span-name middle' }),
    ];
  });
}

/** The content of the SVG element, and its size. A series without points is left out. */
function draw(chart: LineChart) {
  const { title, dots = true, x, spans = [], height = PLOT_HEIGHT } = chart;
  const series = chart.series.filter(({ points }) => points.length > 0);
  const plot = { top: TOP, bottom: TOP + height };
  const placed = axes(chart, plot);
  const content: Markup[] = [
    element('title', {}, title),
    ...background(spans, placed, plot),
    ...frame(chart, placed, plot),
    ...series.flatMap((one) => line(one, placed, dots, x.title)),
  ];
  const attributes = {
    viewBox: `0 0 ${WIDTH} ${plot.bottom + BELOW}`,
    role: 'img',
    'aria-label': title,
  };
  return { series, content, attributes };
}

/** Returns HTML. The chart needs at least one point. */
export function lineChart(chart: LineChart): string {
  const { series, content, attributes } = draw(chart);
  return htmlLegend(series) + element('svg', attributes, content).markup;
}

/** The chart as an SVG file, with its styles. Its legend is in the top left corner, where rising lines leave space. */
export function lineChartFile(chart: LineChart): string {
  const { series, content, attributes } = draw(chart);
  const legend = series.flatMap(({ name, color }, at) => {
    const y = TOP + LEGEND_ROW * (at + 1);
    const d = svgPathData([
      [LEFT + 12, y - 4],
      [LEFT + 34, y - 4],
    ]);
    return [element('path', { class: `line series-${color}`, d }), svgText(LEFT + 42, y, name)];
  });
  const style = element(
    'style',
    {},
    `${PAGE_CSS}svg{margin:0;font-family:sans-serif;background:var(--card)}`,
  );
  const file = { xmlns: 'http://www.w3.org/2000/svg', width: WIDTH, ...attributes };
  return `${element('svg', file, [style, ...content, ...legend]).markup}\n`;
}
