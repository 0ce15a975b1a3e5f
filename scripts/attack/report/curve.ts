/** A chart of the throughput before, during and after an attack. */
import { median } from '../../lib/figures/statistics.ts';
import { lineChart, type ChartSeries } from '../../lib/html/line-chart.ts';
import { roundTickStep } from '../../lib/html/scale.ts';
import { SERIES_COLOR_COUNT } from '../../lib/html/style.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import type { BuildVariant } from '../arguments.ts';
import type { LinkKind } from '../attack.ts';
import { timedRounds, type AttackResult, type RoundResult } from '../result.ts';
import { clusterLabel } from './words.ts';

export interface VariantResult {
  readonly options: BuildVariant;
  readonly result: AttackResult;
}

interface Point {
  readonly x: number;
  readonly y: number;
  readonly min: number;
  readonly max: number;
}

const COLORS: Readonly<Record<LinkKind, Record<ProtocolName, number>>> = {
  plain: { tangaroa: 0, raft: 1 },
  encrypted: { tangaroa: 2, raft: 3 },
};
/** More points than this cannot be told apart, and show only noise. */
const POINTS = 40;
const TICKS = 12;
const HEIGHT = 200;
/**
 * An attack counts as targeting the victim if the victim's relative throughput falls below this fraction of the other
 * clients'.
 */
const TARGETED_RATIO = 0.7;

/** Null if no round was played, or if nothing was acknowledged before the attack. */
export function throughputChart(name: string, outcomes: readonly VariantResult[]): string | null {
  const series = outcomes.flatMap((one) =>
    seriesOf(one, colorOf(one, outcomes), outcomes.length > 1),
  );
  const first = outcomes.find(({ result }) => result.rounds.length > 0)?.result.rounds;
  if (first === undefined || series.every(({ points }) => points.length === 0)) return null;
  const spans = spansOf(timedRounds(first));
  const ends = series.flatMap(({ points }) => points.map(({ x }) => x));
  return lineChart({
    title: `Throughput under ${name}`,
    x: {
      title: 'seconds since the attack began',
      ticks: ticksWithin(Math.min(...ends), Math.max(...ends)),
    },
    y: { title: 'throughput, % of before' },
    series: series.filter(({ points }) => points.length > 0),
    dots: false,
    spans,
    height: HEIGHT,
  });
}

/** The real builds have fixed colours. Weakened ones take the others in turn. */
function colorOf(one: VariantResult, all: readonly VariantResult[]): number {
  const fixed = ({ options, result }: VariantResult): number =>
    COLORS[result.links][options.protocol];
  const weakened = all.filter(({ options }) => options.without !== undefined);
  if (!weakened.includes(one)) return fixed(one);
  const taken = all.filter((other) => !weakened.includes(other)).map(fixed);
  const free = [...Array<void>(SERIES_COLOR_COUNT).keys()].filter(
    (color) => !taken.includes(color),
  );
  return free[weakened.indexOf(one) % free.length] as number;
}

function seriesOf(
  { options, result }: VariantResult,
  color: number,
  isBeside: boolean,
): readonly ChartSeries[] {
  const rounds = timedRounds(result.rounds);
  const label = clusterLabel(options, result.links);
  const all = pointsOf(
    rounds.map((round) => ({ round, curve: round.curve })),
    medianBefore(rounds, 'all'),
  );
  if (!isVictimTargeted(rounds)) return [{ name: label, color, points: all }];
  const victim = pointsOf(
    rounds.map((round) => ({ round, curve: round.victimCurve })),
    medianBefore(rounds, 'victim'),
  );
  const whose = isBeside ? ` (${label})` : '';
  return [
    { name: isBeside ? label : 'everybody else', color, points: all },
    { name: `the targeted client${whose}`, color, dashed: true, points: victim },
  ];
}

function medianBefore(rounds: readonly RoundResult[], who: 'all' | 'victim'): number {
  return rounds.length === 0 ? 0 : median(rounds.map(({ phases }) => phases.before[who].perSecond));
}

/** Whether the attack harmed one client more than all others. */
function isVictimTargeted(rounds: readonly RoundResult[]): boolean {
  const shares = rounds.flatMap(({ phases: { before, during } }) => {
    const left = (who: 'all' | 'victim'): number =>
      during[who].perSecond / Math.max(before[who].perSecond, 1e-9);
    return left('all') === 0 ? [] : [left('victim') / left('all')];
  });
  return shares.length > 0 && median(shares) < TARGETED_RATIO;
}

/**
 * The throughput in percent of the usual one before. For several rounds, the median with the lowest and highest value.
 */
function pointsOf(
  curves: readonly { readonly round: RoundResult; readonly curve: readonly number[] }[],
  usual: number,
): readonly Point[] {
  const length = Math.min(...curves.map(({ curve }) => curve.length));
  const [first] = curves;
  if (first === undefined || length === 0 || usual <= 0) return [];
  const bins = Math.ceil(length / POINTS);
  const stepS = (bins * first.round.stepMs) / 1_000;
  const beganS = median(curves.map(({ round }) => round.phases.before.seconds));
  return Array.from({ length: Math.floor(length / bins) }, (_, at) => {
    const values = curves.map(({ curve }) => {
      const within = curve.slice(at * bins, (at + 1) * bins);
      return (100 * within.reduce((sum, value) => sum + value, 0)) / bins / usual;
    });
    const x = (at + 0.5) * stepS - beganS;
    return { x, y: median(values), min: Math.min(...values), max: Math.max(...values) };
  });
}

function spansOf(rounds: readonly RoundResult[]) {
  const lasted = (phase: 'before' | 'during' | 'after'): number =>
    median(rounds.map(({ phases }) => phases[phase].seconds));
  const during = lasted('during');
  return [
    { name: 'before', from: -lasted('before'), to: 0, shaded: false },
    { name: 'attacked', from: 0, to: during, shaded: true },
    { name: 'after', from: during, to: during + lasted('after'), shaded: false },
  ];
}

/** Round numbers that cover `from` to `to`, including 0. */
function ticksWithin(from: number, to: number): readonly number[] {
  const step = roundTickStep(Math.max(to - from, 1e-3) / TICKS);
  const [first, last] = [Math.floor(from / step), Math.ceil(to / step)];
  return Array.from({ length: last - first + 1 }, (_, at) =>
    Number(((first + at) * step).toPrecision(6)),
  );
}
