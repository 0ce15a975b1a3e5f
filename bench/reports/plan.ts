/** Plans the measurements of a report from the arguments and the report's defaults. */
import type { Options } from '../arguments.ts';
import { parseSubject } from '../cluster/subjects.ts';
import type { Operation, Pace, Row, Subject, Workload } from '../contract.ts';
import { findingsOf } from '../run/result.ts';
import type { Findings, Result } from '../run/result.ts';
import { runRounds } from '../run/rounds.ts';
import type { RunContext } from '../run/rounds.ts';
import { closed } from '../workloads.ts';
import type { Section } from './sections.ts';

export interface Report {
  name: string;
  /** one line of the help */
  summary: string;
  /** of the page */
  title: string;
  /** the finding, in one sentence */
  lead: (result: Result) => string;
  /** an SVG file, for `--chart` */
  chart?: (result: Result) => string;
  /** a RangeError for arguments that do not fit; `unavailable` says what this machine lacks and how to get it */
  plan: (options: Options) => Plan | Unavailable | Promise<Plan | Unavailable>;
  /** of a result in which something is */
  sections: (result: Result) => Section[];
}

interface Unavailable {
  unavailable: string;
}

export interface Plan {
  pace: Pace;
  measure: (context: RunContext) => Promise<Findings>;
}

export const VALUE_BYTES = 200;
const PACE = { rounds: 3, seconds: 5, warmUpSeconds: 1 };
const QUICK = { rounds: 2, seconds: 3, warmUpSeconds: 0.2 };

export function paceOf(options: Options): Pace {
  const base = options.quick ? QUICK : PACE;
  return {
    rounds: options.rounds ?? base.rounds,
    seconds: options.seconds ?? base.seconds,
    warmUpSeconds: options.warmUpSeconds ?? base.warmUpSeconds,
  };
}

/** @param names the report's own */
export function subjectsFor(options: Options, names: readonly string[]): Subject[] {
  return (options.subjects ?? names).map(parseSubject);
}

/**
 * The workloads for each operation and each number in flight.
 *
 * @param inFlight the report's own
 */
export function loadsFor(
  options: Options,
  inFlight: readonly number[],
  operations: readonly Operation[] = ['put'],
): Workload[] {
  const bytes = options.valueBytes ?? VALUE_BYTES;
  return (options.inFlight ?? inFlight).flatMap((many) =>
    operations.map((operation) => closed(operation, many, bytes)),
  );
}

/** @throws RangeError */
export function refuseSubjects({ subjects }: Options, report: string): void {
  if (subjects !== null)
    throw new RangeError(`${report} has subjects of its own: leave --subjects out`);
}

/** A row for every workload on every subject. */
export function rowsOf(subjects: readonly Subject[], workloads: readonly Workload[]): Row[] {
  return subjects.flatMap((subject) =>
    workloads.map((workload) => ({ id: `${subject.id} ${workload.id}`, subject, workload })),
  );
}

/** Rows for each operation on each subject, with each number in flight. */
export function planLoads(
  options: Options,
  names: readonly string[],
  inFlight: readonly number[],
  operations?: readonly Operation[],
): Plan {
  const loads = loadsFor(options, inFlight, operations);
  return planRows(rowsOf(subjectsFor(options, names), loads), options);
}

export function planRows(
  rows: readonly Row[],
  options: Options,
  run: typeof runRounds = runRounds,
): Plan {
  const { clients } = options;
  const chosen = rows.map((row) =>
    clients === null ? row : { ...row, workload: { ...row.workload, clients } },
  );
  const pace = paceOf(options);
  return {
    pace,
    measure: async (context) => findingsOf(chosen, await run(chosen, pace, context)),
  };
}
