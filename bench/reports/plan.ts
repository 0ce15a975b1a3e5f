/** Plans the measurements of a report from the arguments and the report's defaults. */
import type { BenchOptions } from '../arguments.ts';
import { parseSubject } from '../cluster/subjects.ts';
import type {
  BenchRow,
  BenchSubject,
  RoundTiming,
  Workload,
  WorkloadOperation,
} from '../contract.ts';
import { summarizeRounds } from '../run/result.ts';
import type { BenchResult, ReportData } from '../run/result.ts';
import { runRounds } from '../run/rounds.ts';
import type { BenchRunContext } from '../run/rounds.ts';
import { closedLoopWorkload } from '../workloads.ts';
import type { ReportSection } from './sections.ts';

export interface BenchReport {
  name: string;
  /** The report's line in the help. */
  summary: string;
  title: string;
  /** Summarizes the result for the top of the report. */
  lead: (result: BenchResult) => string;
  /** Returns the SVG file for `--chart`. */
  chart?: (result: BenchResult) => string;
  /**
   * Throws a `RangeError` for unsuitable arguments. `unavailable` names a missing program, and says how to install it.
   */
  plan: (
    options: BenchOptions,
  ) => MeasurementPlan | Unavailable | Promise<MeasurementPlan | Unavailable>;
  /** Is called only for a result that has measurements. */
  sections: (result: BenchResult) => ReportSection[];
}

interface Unavailable {
  unavailable: string;
}

export interface MeasurementPlan {
  pace: RoundTiming;
  measure: (context: BenchRunContext) => Promise<ReportData>;
}

export const DEFAULT_VALUE_BYTES = 200;
const PACE = { rounds: 3, seconds: 5, warmUpSeconds: 1 };
const QUICK = { rounds: 2, seconds: 3, warmUpSeconds: 0.2 };

export function selectTiming(options: BenchOptions): RoundTiming {
  const base = options.quick ? QUICK : PACE;
  return {
    rounds: options.rounds ?? base.rounds,
    seconds: options.seconds ?? base.seconds,
    warmUpSeconds: options.warmUpSeconds ?? base.warmUpSeconds,
  };
}

/** `names` are the report's default subjects. */
export function selectSubjects(options: BenchOptions, names: readonly string[]): BenchSubject[] {
  return (options.subjects ?? names).map(parseSubject);
}

/** Returns a workload for each operation and each number in flight. `inFlight` is the report's default. */
export function selectWorkloads(
  options: BenchOptions,
  inFlight: readonly number[],
  operations: readonly WorkloadOperation[] = ['put'],
): Workload[] {
  const bytes = options.valueBytes ?? DEFAULT_VALUE_BYTES;
  return (options.inFlight ?? inFlight).flatMap((many) =>
    operations.map((operation) => closedLoopWorkload(operation, many, bytes)),
  );
}

export function refuseSubjectsFlag({ subjects }: BenchOptions, report: string): void {
  if (subjects !== null)
    throw new RangeError(`${report} has subjects of its own: leave --subjects out`);
}

/** A row for every workload on every subject. */
export function makeRows(
  subjects: readonly BenchSubject[],
  workloads: readonly Workload[],
): BenchRow[] {
  return subjects.flatMap((subject) =>
    workloads.map((workload) => ({ id: `${subject.id} ${workload.id}`, subject, workload })),
  );
}

/** Rows for each operation on each subject, with each number in flight. */
export function planWorkloads(
  options: BenchOptions,
  names: readonly string[],
  inFlight: readonly number[],
  operations?: readonly WorkloadOperation[],
): MeasurementPlan {
  const loads = selectWorkloads(options, inFlight, operations);
  return planRows(makeRows(selectSubjects(options, names), loads), options);
}

export function planRows(
  rows: readonly BenchRow[],
  options: BenchOptions,
  run: typeof runRounds = runRounds,
): MeasurementPlan {
  const { clients } = options;
  const chosen = rows.map((row) =>
    clients === null ? row : { ...row, workload: { ...row.workload, clients } },
  );
  const pace = selectTiming(options);
  return {
    pace,
    measure: async (context) => summarizeRounds(chosen, await run(chosen, pace, context)),
  };
}
