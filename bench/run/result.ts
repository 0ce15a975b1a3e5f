/** The result of a run, which the table, the page and later comparisons are made from. */
import { pluralize } from '../../src/base/text.ts';
import { subjectInfo } from '../cluster/subjects.ts';
import type { BenchRow, RoundTiming, SubjectInfo, Workload } from '../contract.ts';
import type { CostGrowth } from '../costs/growth.ts';
import type { FeatureTiming } from '../features/run.ts';
import { computeFigures } from '../figures/figures.ts';
import type { MeasuredBurst } from '../frames/bursts.ts';
import type { MeasuredFrame } from '../frames/rows.ts';
import { medianAndRange, type MedianAndRange } from '../../scripts/lib/figures/statistics.ts';
import { readResultJson } from '../../scripts/lib/flags.ts';
import { busyHostWarning, type HostInfo } from '../../scripts/lib/host/info.ts';
import type { RoundMeasurement } from '../load/measurement.ts';
import type { ThrottleResult } from '../load/throttle.ts';
import { withClients } from '../workloads.ts';
import type { BackupRestoreResult } from './backups.ts';
import type { NodeDowntimeResult } from './downtime.ts';
import type { MeasurementFailure, RoundResults } from './rounds.ts';

export const BENCH_RESULT_FORMAT = 'tangaroa-bench 1';

export interface MeasuredRow {
  id: string;
  subject: SubjectInfo;
  workload: Omit<Workload, 'dataFile'>;
  figures: Record<string, MedianAndRange>;
  rounds: readonly RoundMeasurement[];
}

export interface LeaderKillResult {
  round?: number;
  node: string;
  outageMs: number;
  catchUpMs: number;
  /** The cores that other programs and the hypervisor took just before. Results of earlier releases lack them. */
  othersCores?: number | null;
  stealCores?: number | null;
}

export interface FailoverResult {
  subject: SubjectInfo;
  /** Results of earlier releases lack it. */
  workload?: Workload;
  kills: readonly LeaderKillResult[];
  /** A leader that hangs, one for each kill. Results of earlier releases lack it. */
  hangs?: readonly LeaderKillResult[];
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
  /** For the report `publish`: its part, and the measured release. A result of an earlier release lacks both. */
  part?: string;
  release?: string;
  machine: HostInfo;
  loadAtEnd: number;
  /** Where the nodes kept their data. Results of earlier releases lack it. */
  directory?: string;
  /** The end of the run, in ISO 8601. */
  ended: string;
  /** `rounds` is the number of rounds that were begun. */
  pace: RoundTiming;
  /** Why the run left measurements out. Results of earlier releases lack it. */
  incomplete?: 'interrupted' | 'time limit' | null;
  /** Warnings that are printed before the figures. */
  notes: readonly string[];
  yardsticks: { syncsPerSecond: MedianAndRange; hashMibPerSecond: MedianAndRange } | null;
  rows: readonly MeasuredRow[];
  outages: readonly FailoverResult[];
  absences?: readonly NodeDowntimeResult[];
  copies?: readonly BackupRestoreResult[];
  features?: readonly FeatureTiming[];
  growths?: readonly CostGrowth[];
  frames?: readonly MeasuredFrame[];
  bursts?: readonly MeasuredBurst[];
  links?: LinkLatency;
  failures: readonly MeasurementFailure[];
}

/** The part of a result that a report's plan measures. */
export type ReportData = Pick<
  BenchResult,
  | 'part'
  | 'release'
  | 'rows'
  | 'outages'
  | 'absences'
  | 'copies'
  | 'features'
  | 'growths'
  | 'frames'
  | 'bursts'
  | 'links'
  | 'failures'
  | 'yardsticks'
  | 'notes'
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
export const OTHERS_CORES_MAX = 0.25;
const NAMED_ROWS_MAX = 2;

export const rowName = ({ subject, workload }: MeasuredRow): string =>
  `${subject.label}, ${workload.label}`;

function measuredRows(rows: readonly BenchRow[], { measured }: RoundResults): MeasuredRow[] {
  return rows.flatMap(({ id, subject, workload }) => {
    const of = measured.get(id);
    if (of === undefined) return [];
    const { dataFile: _, ...shown } = workload;
    const rounds = of.length === 1 ? of : of.map(({ blocks: __, ...round }) => round);
    const figures = computeFigures(rounds);
    return [{ id, subject: subjectInfo(subject), workload: shown, figures, rounds }];
  });
}

function rowNotes(rows: readonly MeasuredRow[]): string[] {
  const exceeding = (key: string, above: number) =>
    rows.filter(({ figures }) => (figures[key]?.median ?? 0) > above).map(rowName);
  const counting = (of: (measurement: RoundMeasurement) => number) =>
    rows.flatMap((row) => {
      const count = row.rounds.reduce((sum, measurement) => sum + of(measurement), 0);
      return count === 0 ? [] : [`${rowName(row)}: ${count}`];
    });
  const note = (text: string, names: readonly string[]) => {
    const others =
      names.length > NAMED_ROWS_MAX
        ? [`and ${pluralize(names.length - NAMED_ROWS_MAX, 'other row')}`]
        : [];
    const shown = [...names.slice(0, NAMED_ROWS_MAX), ...others];
    return names.length === 0 ? [] : [`${text}: ${shown.join('; ')}`];
  };
  const cold = rows.filter(({ rounds }) => rounds.some(({ isWarm }) => isWarm === false));
  const saturated = rows.filter(({ rounds }) => rounds.some((one) => one.open && !one.latency));
  const silent = rows.flatMap(({ subject, rounds }) =>
    rounds
      .flatMap(({ processes }) => processes)
      .filter(({ role, counters }) => role === 'node' && counters === null)
      .map(({ name }) => `${name} of ${subject.label}`),
  );
  return [
    ...note('these nodes did not answer, so sums of all nodes are left out', [...new Set(silent)]),
    ...note(
      'these rows could not finish all operations that were due, so their latency is left out',
      saturated.map(rowName),
    ),
    ...note(
      'these rows began before the cost of an operation had settled; raise --warm-up',
      cold.map(rowName),
    ),
    ...note(
      'the load generator kept its core busy, and may be the bottleneck',
      exceeding('loadCores', LOAD_CORES_MAX),
    ),
    ...note(
      'other programs used the CPU during these rows',
      exceeding('othersCores', OTHERS_CORES_MAX),
    ),
    ...note(
      'the hypervisor withheld CPU time during these rows',
      exceeding('stealCores', OTHERS_CORES_MAX),
    ),
    ...note(
      'leaders were elected during these rows',
      counting(({ terms }) => terms),
    ),
    ...note(
      'operations failed in these rows',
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

export function hasMeasurements(data: ReportData): boolean {
  const {
    rows,
    outages,
    absences = [],
    copies = [],
    growths = [],
    frames = [],
    features = [],
  } = data;
  return [rows, outages, absences, copies, growths, frames, features].some(
    (found) => found.length > 0,
  );
}

/** The versions of the measured programs other than this build. */
export function programVersions({ rows, outages, features = [] }: ReportData): string[] {
  return [
    ...new Set([...rows, ...outages, ...features].flatMap(({ subject }) => subject.version ?? [])),
  ];
}

/** How often each row, or each subject of a failover, was measured. */
const roundCounts = ({ rows, outages, features = [] }: ReportData): number[] => [
  ...features.map(({ samples: [small] }) => small.length),
  ...rows.map(({ rounds }) => rounds.length),
  ...outages.map(({ throttles = [] }) => throttles.length),
];

/** Returns, for example, `medians of 3 rounds of 5 s in 12 windows`. `rows` must not be empty. */
export function describeRounds(rows: readonly MeasuredRow[], pace: RoundTiming): string {
  const { seconds, windows = 1 } = pace;
  const counts = rows.map(({ rounds }) => rounds.length);
  const [fewest, most] = [Math.min(...counts), Math.max(...counts)];
  const length = `${seconds} s${windows === 1 ? '' : ` in ${windows} windows`}`;
  if (most === 1) return `one round of ${length}`;
  return `medians of ${fewest === most ? most : `${fewest} to ${most}`} rounds of ${length}`;
}

export function makeBenchResult(
  findings: ReportData,
  run: Pick<
    BenchResult,
    'report' | 'machine' | 'loadAtEnd' | 'directory' | 'ended' | 'pace' | 'incomplete'
  >,
): BenchResult {
  const { machine, pace, incomplete = null } = run;
  const rounds = Math.max(1, ...roundCounts(findings));
  const cause = incomplete === 'interrupted' ? 'a signal' : 'the time limit (--minutes)';
  const warnings = [
    incomplete &&
      `the run is incomplete: ${cause} ended it, and ${pluralize(pace.rounds, 'round')} had been planned`,
    busyHostWarning(machine),
  ].filter((warning) => warning !== null);
  const notes = [...warnings, ...findings.notes];
  return { format: BENCH_RESULT_FORMAT, ...run, pace: { ...pace, rounds }, ...findings, notes };
}

/** Derives the names and figures of a stored row again, because those of earlier releases left conditions out. */
function renewRow({ subject, workload, rounds }: MeasuredRow, { links }: BenchResult): MeasuredRow {
  const renewed = withClients(
    { ...workload, ...(links && { delayMs: links.delayMs }) },
    workload.clients,
  );
  const id = `${subject.id} ${renewed.id}`;
  return { id, subject, workload: renewed, rounds, figures: computeFigures(rounds) };
}

/** Throws a `RangeError` if the file holds no result of the benchmark. */
export function readBenchResult(file: string): BenchResult {
  const result = readResultJson(file, BENCH_RESULT_FORMAT) as BenchResult;
  try {
    return { ...result, rows: result.rows.map((row) => renewRow(row, result)) };
  } catch (error) {
    throw new RangeError(`${file} is damaged: its rows are not what --json wrote`, {
      cause: error,
    });
  }
}
