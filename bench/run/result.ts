/** The result of a run, which the table, the page and later comparisons are made from. */
import type { BenchRow, RoundTiming, Workload } from '../contract.ts';
import { computeFigures } from '../figures/figures.ts';
import { medianAndRange } from '../figures/statistics.ts';
import type { MedianAndRange } from '../figures/statistics.ts';
import { readResultJson } from '../flags.ts';
import type { ThrottleResult } from '../load/throttle.ts';
import type { RoundMeasurement } from '../load/window.ts';
import { busyHostWarning } from '../machine/machine.ts';
import type { HostInfo } from '../machine/machine.ts';
import type { BackupRestoreResult } from './backups.ts';
import type { NodeDowntimeResult } from './downtime.ts';
import type { MeasurementFailure, RoundResults } from './rounds.ts';

export const BENCH_RESULT_FORMAT = 'tangaroa-bench 1';

export interface MeasuredRow {
  id: string;
  subject: { id: string; label: string; nodes: number };
  workload: Omit<Workload, 'dataFile'>;
  figures: Record<string, MedianAndRange>;
  rounds: readonly RoundMeasurement[];
}

export interface LeaderKillResult {
  node: string;
  outageMs: number;
  catchUpMs: number;
}

export interface FailoverResult {
  subject: { id: string; label: string; nodes: number };
  kills: readonly LeaderKillResult[];
  throttles?: readonly ThrottleResult[];
}

/** The configured delay of links, and the measured round-trip times of one byte. */
export interface LinkLatency {
  /** The delay in each direction. */
  delayMs: number;
  /** The round trip without a relay. */
  directMs: number;
  /** The round trip through a relay that adds no delay. */
  relayMs: number;
  /** The round trip through a relay that adds the delay. */
  distantMs: number;
}

export interface BenchResult {
  format: typeof BENCH_RESULT_FORMAT;
  report: string;
  machine: HostInfo;
  loadAtEnd: number;
  /** The end of the run, in ISO 8601. */
  ended: string;
  pace: RoundTiming;
  /** Warnings that are printed before the figures. */
  notes: readonly string[];
  yardsticks: { syncsPerSecond: MedianAndRange; hashMibPerSecond: MedianAndRange } | null;
  rows: readonly MeasuredRow[];
  outages: readonly FailoverResult[];
  absences?: readonly NodeDowntimeResult[];
  copies?: readonly BackupRestoreResult[];
  links?: LinkLatency;
  failures: readonly MeasurementFailure[];
}

/** The part of a result that a report's plan measures. */
export type ReportData = Pick<
  BenchResult,
  'rows' | 'outages' | 'absences' | 'copies' | 'links' | 'failures' | 'yardsticks' | 'notes'
>;

export const EMPTY_REPORT_DATA: ReportData = {
  rows: [],
  outages: [],
  failures: [],
  yardsticks: null,
  notes: [],
};

/** Above this load, the generator hardly ever waits, and may be the bottleneck. */
const LOAD_CORES_MAX = 0.85;
/** Above this share of one core, other programs affect the figures. */
const OTHERS_CORES_MAX = 0.25;

const nameOf = ({ subject, workload }: MeasuredRow) => `${subject.label}, ${workload.label}`;

function measuredRows(rows: readonly BenchRow[], { measured }: RoundResults): MeasuredRow[] {
  return rows.flatMap(({ id, subject, workload }) => {
    const of = measured.get(id);
    if (of === undefined) return [];
    const { dataFile: _, ...shown } = workload;
    const { id: subjectId, label, nodes } = subject;
    return [
      {
        id,
        subject: { id: subjectId, label, nodes },
        workload: shown,
        figures: computeFigures(of),
        rounds: of,
      },
    ];
  });
}

function rowNotes(rows: readonly MeasuredRow[]): string[] {
  const exceeding = (key: string, above: number) =>
    rows.filter(({ figures }) => (figures[key]?.median ?? 0) > above).map(nameOf);
  const counting = (of: (measurement: RoundMeasurement) => number) =>
    rows.flatMap((row) => {
      const count = row.rounds.reduce((sum, measurement) => sum + of(measurement), 0);
      return count === 0 ? [] : [`${nameOf(row)}: ${count}`];
    });
  const note = (text: string, names: readonly string[]) =>
    names.length === 0 ? [] : [`${text}: ${names.join('; ')}`];
  return [
    ...note(
      'the load generator kept its core busy and may be the bottleneck',
      exceeding('loadCores', LOAD_CORES_MAX),
    ),
    ...note('other work on this machine disturbed', exceeding('othersCores', OTHERS_CORES_MAX)),
    ...note('the hypervisor gave cores to others', exceeding('stealCores', OTHERS_CORES_MAX)),
    ...note(
      'the term changed while it was measured',
      counting(({ terms }) => terms),
    ),
    ...note(
      'operations failed',
      counting(({ failed }) => failed),
    ),
  ];
}

export function summarizeRounds(rows: readonly BenchRow[], rounds: RoundResults): ReportData {
  const measured = measuredRows(rows, rounds);
  const { yardsticks, failures } = rounds;
  return {
    rows: measured,
    outages: [],
    failures,
    notes: rowNotes(measured),
    yardsticks:
      yardsticks.length === 0
        ? null
        : {
            syncsPerSecond: medianAndRange(yardsticks.map((one) => one.syncsPerSecond)),
            hashMibPerSecond: medianAndRange(yardsticks.map((one) => one.hashMibPerSecond)),
          },
  };
}

export function makeBenchResult(
  findings: ReportData,
  {
    isLate,
    ...run
  }: Pick<BenchResult, 'report' | 'machine' | 'loadAtEnd' | 'ended' | 'pace'> & { isLate: boolean },
): BenchResult {
  const busy = busyHostWarning(run.machine);
  const late = isLate ? ['the time limit (--minutes) ended the run before the last round'] : [];
  const notes = [...(busy === null ? [] : [busy]), ...late, ...findings.notes];
  return { format: BENCH_RESULT_FORMAT, ...run, ...findings, notes };
}

/** Throws a `RangeError` if the file holds no result of the benchmark. */
export function readBenchResult(file: string): BenchResult {
  return readResultJson(file, BENCH_RESULT_FORMAT) as BenchResult;
}
