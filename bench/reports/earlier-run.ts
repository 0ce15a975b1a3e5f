/** Compares a run with an earlier one (`--compare`). */
import { figureOfRound, findFigureKind } from '../figures/figures.ts';
import { isSignificant, unpairedRatio, type Ratio } from '../../scripts/lib/figures/ratio.ts';
import {
  describeRounds,
  programVersions,
  rowName,
  type BenchResult,
  type MeasuredRow,
} from '../run/result.ts';
import { formatFigure, formatRatio, RATIO_LEGEND } from '../../scripts/lib/text/format.ts';
import type { ReportSection } from './sections.ts';

/** The figures to compare for every row. The JSON has all others. */
const COMPARED = ['perSecond', 'p50Ms', 'p99Ms', 'cpuUs', 'writtenKib', 'syncs', 'rssMib'];

function verdictOf(ratio: Ratio | null, key: string): string {
  if (ratio === null || !isSignificant(ratio)) return '';
  return ratio.value > 1 === (findFigureKind(key).better === 'higher') ? 'better' : 'WORSE';
}

function comparisonLines(before: MeasuredRow, now: MeasuredRow): string[][] {
  const keys = COMPARED.filter((key) => key in before.figures && key in now.figures);
  const lines = keys.map((key) => {
    const valuesOf = ({ rounds }: MeasuredRow) =>
      rounds.flatMap((round) => figureOfRound(round, key) ?? []);
    const ratio = unpairedRatio(valuesOf(before), valuesOf(now));
    const figures = [before, now].map((row) => formatFigure(row.figures[key]));
    return [findFigureKind(key).title, ...figures, formatRatio(ratio), verdictOf(ratio, key)];
  });
  return [[`${rowName(now)}:`], ...lines];
}

/** Releases before 0.5.0 did not wait for the cost of an operation to settle. */
const hasFixedWarmUp = ({ rows }: BenchResult): boolean =>
  rows.every(({ rounds }) => rounds.every(({ isWarm }) => isWarm === undefined));

/** Pairs only rows with the same id, which have the same subject and conditions. */
export function earlierRunSection(earlier: BenchResult, result: BenchResult): ReportSection {
  const { commit, date, cpu, cores, node } = earlier.machine;
  const before = new Map(earlier.rows.map((row) => [row.id, row]));
  const unpaired = result.rows.filter(({ id }) => !before.has(id)).map(rowName);
  const timing = earlier.rows.length === 0 ? '' : `, ${describeRounds(earlier.rows, earlier.pace)}`;
  const text = [
    `Commit ${commit} of ${date.slice(0, 16).replace('T', ' ')} on ${cpu}, ${cores} cores, ${[`Node ${node}`, ...programVersions(earlier)].join(', ')}${timing}.`,
    RATIO_LEGEND,
    'The machine’s speed may also have changed between the runs; the report builds excludes that.',
    ...(hasFixedWarmUp(earlier) && !hasFixedWarmUp(result)
      ? ['The earlier run had a fixed warm-up, so its nodes may have been cold.']
      : []),
    ...(unpaired.length === 0 ? [] : [`The earlier run lacks these rows: ${unpaired.join('; ')}.`]),
  ];
  return {
    title: 'Beside the earlier run',
    text: text.join(' '),
    table: {
      columns: [
        { title: 'figure', left: true },
        { title: 'before' },
        { title: 'now' },
        { title: '× before' },
        { title: '', left: true },
      ],
      rows: result.rows.flatMap((row) => {
        const match = before.get(row.id);
        return match === undefined ? [] : comparisonLines(match, row);
      }),
    },
  };
}
