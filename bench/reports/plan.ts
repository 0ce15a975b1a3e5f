/** Plans the measurements of a report from the arguments and the report's defaults. */
import { resolve } from 'node:path';
import type { BenchFlag, BenchOptions } from '../arguments.ts';
import { externalSubject } from '../cluster/external.ts';
import { clientKindOf, parseSubject, refuseSystems, systemOf } from '../cluster/subjects.ts';
import type {
  BenchRow,
  BenchRunContext,
  BenchSubject,
  RoundTiming,
  Workload,
  WorkloadOperation,
} from '../contract.ts';
import { summarizeRounds, type BenchResult, type ReportData } from '../run/result.ts';
import { runRounds, type RoundObserver } from '../run/rounds.ts';
import {
  closedLoopWorkload,
  DEFAULT_VALUE_BYTES,
  hasReads,
  makeWorkload,
  SESSION_WINDOW,
  withClients,
} from '../workloads.ts';
import type { ReportSection } from './sections.ts';

export interface BenchReport {
  name: string;
  /** The report's line in the help. */
  summary: string;
  title: string;
  /** The flags that it accepts, beyond those of all reports. Each must take effect. */
  flags: readonly BenchFlag[];
  /** Throws a `RangeError` for unsuitable arguments, and another error if a program is missing. */
  plan: (options: BenchOptions) => MeasurementPlan | Promise<MeasurementPlan>;
  /** The conclusion. Like `sections`, it is called only for a result that has measurements. */
  lead: (result: BenchResult) => string;
  sections: (result: BenchResult) => ReportSection[];
  /** Returns the SVG file for `--chart`. */
  chart?: (result: BenchResult) => string;
}

export interface MeasurementPlan {
  pace: RoundTiming;
  rows: readonly BenchRow[];
  /** What else `measure` depends on, such as the number of kills. */
  settings?: object;
  /** The report's own default of `--minutes`. */
  minutes?: number;
  /** Warnings for the report. */
  notes: readonly string[];
  measure: (context: BenchRunContext & RoundObserver) => Promise<ReportData>;
}

export const TIMING_FLAGS: readonly BenchFlag[] = [
  'seconds',
  'warm-up',
  'rounds',
  'minutes',
  'quick',
];
/** The flags that show more of a report's rows. */
export const ROW_OUTPUT_FLAGS: readonly BenchFlag[] = ['csv', 'compare', 'verbose', 'processes'];
/** The flags of every report that uses `selectWorkloads` and `planRows`. */
export const ROW_FLAGS: readonly BenchFlag[] = [
  ...TIMING_FLAGS,
  ...ROW_OUTPUT_FLAGS,
  ...(['windows', 'in-flight', 'value-bytes', 'clients', 'keys', 'distribution'] as const),
];
/** The flags of every report that uses `selectSubjects`. */
export const SUBJECT_FLAGS: readonly BenchFlag[] = ['subjects', 'before'];
/** The flags of every report that measures rows on subjects of the user's choice. */
export const COMPARISON_FLAGS: readonly BenchFlag[] = [...ROW_FLAGS, ...SUBJECT_FLAGS];

const PACE = { rounds: 5, seconds: 5, windowSeconds: 0.4, warmUpSeconds: 1 };
/**
 * A cluster needs longer to warm up than to be measured, so a quick run starts each one once. That start must settle
 * on a slow machine, too, so the warm-up's limit is higher.
 */
const QUICK = { rounds: 1, seconds: 4, warmUpSeconds: 2 };

/** `defaults` are the report's own, which `--quick` overrides. */
export function selectTiming(
  options: BenchOptions,
  defaults: Partial<typeof PACE> = {},
): RoundTiming {
  const base = { ...PACE, ...defaults, ...(options.quick && QUICK) };
  const seconds = options.seconds ?? base.seconds;
  return {
    rounds: options.rounds ?? base.rounds,
    seconds,
    // With an even number, each row goes first as often as last.
    windows: options.windows ?? Math.max(1, 2 * Math.round(seconds / base.windowSeconds / 2)),
    warmUpSeconds: options.warmUpSeconds ?? base.warmUpSeconds,
  };
}

/** `names` are the report's default subjects. `own` are further subjects that only the report knows. */
export function selectSubjects(
  { subjects, before }: BenchOptions,
  names: readonly string[],
  own: readonly BenchSubject[] = [],
): BenchSubject[] {
  const chosen = (subjects ?? names).map(
    (name) => own.find(({ id }) => id === name) ?? parseSubject(name, before),
  );
  if (before !== null && !chosen.some((subject) => systemOf(subject).startsWith('before')))
    throw new RangeError('--before needs its subject, as in --subjects before:4,tangaroa:4');
  return chosen;
}

/** Like `selectSubjects`, but `--cluster` replaces the subjects with running clusters. */
export async function selectSubjectsOrClusters(
  options: BenchOptions,
  names: readonly string[],
): Promise<BenchSubject[]> {
  const { clusters, subjects } = options;
  if (clusters === null) return selectSubjects(options, names);
  const unused = options.given.find((flag) => flag === 'before' || flag === 'directory');
  if (unused !== undefined)
    throw new RangeError(`--cluster starts no nodes, so it has no use for --${unused}`);
  if (new Set(clusters.map((directory) => resolve(directory))).size < clusters.length)
    throw new RangeError('--cluster names one directory twice');
  const found = await Promise.all(clusters.map(externalSubject));
  const running = found.map((subject) => `${systemOf(subject)}:${subject.nodes}`).join(',');
  if (subjects !== null && subjects.join(',') !== running)
    throw new RangeError(
      `--subjects names ${subjects.join(',')}, but --cluster names ${running}: give --cluster once for each subject, or leave --subjects out`,
    );
  return found;
}

/** Applies `--clients`, `--keys`, `--distribution` and `--reads`. */
function withOptions(
  workload: Workload,
  { clients, keys, distribution, readPercent }: BenchOptions,
): Workload {
  if (workload.operation === 'none') return workload;
  const spread = clients === null ? workload : withClients(workload, clients);
  if (workload.operation === 'import') return spread;
  const isMixed = workload.operation === 'put' && readPercent !== null && readPercent > 0;
  return makeWorkload({
    ...spread,
    ...(keys !== null && { keys }),
    ...(distribution !== null && { distribution }),
    ...(isMixed && { operation: 'mixed', readPercent }),
  });
}

/** Applies the options to a report's workloads, and drops those that have become equal. */
export function adjustWorkloads(options: BenchOptions, workloads: readonly Workload[]): Workload[] {
  const adjusted = workloads.map((workload) => withOptions(workload, options));
  const { clients } = options;
  if (clients !== null && !adjusted.some((workload) => workload.clients === clients))
    throw new RangeError(
      `--clients ${clients} needs at least ${clients} operations in flight: raise --in-flight`,
    );
  return [...new Map(adjusted.map((workload) => [workload.id, workload])).values()];
}

/** Returns a workload for each operation and each number in flight. `inFlight` is the report's default. */
export function selectWorkloads(
  options: BenchOptions,
  inFlight: readonly number[],
  operations: readonly WorkloadOperation[] = ['put'],
): Workload[] {
  const bytes = options.valueBytes ?? DEFAULT_VALUE_BYTES;
  const workloads = (options.inFlight ?? inFlight).flatMap((many) =>
    operations.map((operation) => closedLoopWorkload(operation, many, bytes)),
  );
  return adjustWorkloads(options, workloads);
}

/** So many operations in flight are also measured with a client for each, so that no two share a request. */
export const MANY_CLIENTS = 64;

/** Like `selectWorkloads`, with a further workload of many clients unless `--clients` is given. */
export function selectWorkloadsWithManyClients(
  options: BenchOptions,
  inFlight: readonly number[],
): Workload[] {
  return selectWorkloads(options, inFlight).flatMap((load) =>
    options.clients === null && load.loop.type === 'closed' && load.loop.inFlight === MANY_CLIENTS
      ? [load, withClients(load, MANY_CLIENTS)]
      : [load],
  );
}

/** A row for every workload on every subject. Throws a `RangeError` if a subject lacks an operation. */
export function makeRows(
  subjects: readonly BenchSubject[],
  workloads: readonly Workload[],
): BenchRow[] {
  if (workloads.some((workload) => hasReads(workload) || workload.operation === 'import'))
    refuseSystems(subjects, ['cometbft'], 'is measured only with the benchmark’s own puts');
  return subjects.flatMap((subject) =>
    workloads.map((workload) => ({ id: `${subject.id} ${workload.id}`, subject, workload })),
  );
}

/** `timing` has the report's own defaults. */
export function planRows(
  options: BenchOptions,
  rows: readonly BenchRow[],
  timing: Partial<typeof PACE> = {},
): MeasurementPlan {
  const pace = selectTiming(options, timing);
  const exceedsWindow = ({ subject, workload: { loop, clients } }: BenchRow) =>
    clientKindOf(subject) === 'library' &&
    loop.type === 'closed' &&
    loop.inFlight > clients * SESSION_WINDOW;
  const queued = `the client library sends at most ${SESSION_WINDOW} writes of a client at a time, and queues the others; raise --clients`;
  return {
    pace,
    rows,
    notes: rows.some(exceedsWindow) ? [queued] : [],
    measure: async (context) => summarizeRounds(rows, await runRounds(rows, pace, context)),
  };
}
