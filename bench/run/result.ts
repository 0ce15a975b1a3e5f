/** The result of a run, which the table, the page and later comparisons are made from. */
import type { Pace, Row, Workload } from '../contract.ts';
import { figuresOf } from '../figures/figures.ts';
import { readWritten } from '../flags.ts';
import { spread } from '../figures/statistics.ts';
import type { Figure } from '../figures/statistics.ts';
import type { Throttle } from '../load/throttle.ts';
import type { Measurement } from '../load/window.ts';
import { busyWarning } from '../machine/machine.ts';
import type { Machine } from '../machine/machine.ts';
import type { Absence } from './absence.ts';
import type { Copies } from './copies.ts';
import type { Failure, Rounds } from './rounds.ts';

export const FORMAT = 'tangaroa-bench 1';

export interface MeasuredRow {
  id: string;
  subject: { id: string; label: string; nodes: number };
  workload: Omit<Workload, 'dataFile'>;
  figures: Record<string, Figure>;
  rounds: readonly Measurement[];
}

export interface Kill {
  node: string;
  outageMs: number;
  catchUpMs: number;
}

export interface Outages {
  subject: { id: string; label: string; nodes: number };
  kills: readonly Kill[];
  throttles?: readonly Throttle[];
}

/** The delay of links, and the round trip of a byte. */
export interface Links {
  /** in each direction */
  delayMs: number;
  /** without a relay */
  directMs: number;
  /** through a relay that delays nothing */
  relayMs: number;
  /** through one with the delay */
  distantMs: number;
}

export interface Result {
  format: typeof FORMAT;
  report: string;
  machine: Machine;
  loadAtEnd: number;
  /** ISO 8601 */
  ended: string;
  pace: Pace;
  /** what a reader has to know before the figures */
  notes: readonly string[];
  yardsticks: { syncsPerSecond: Figure; hashMibPerSecond: Figure } | null;
  rows: readonly MeasuredRow[];
  outages: readonly Outages[];
  absences?: readonly Absence[];
  copies?: readonly Copies[];
  links?: Links;
  failures: readonly Failure[];
}

/** what a report found */
export type Findings = Pick<
  Result,
  'rows' | 'outages' | 'absences' | 'copies' | 'links' | 'failures' | 'yardsticks' | 'notes'
>;

export const NOTHING: Findings = {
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

function measuredRows(rows: readonly Row[], { measured }: Rounds): MeasuredRow[] {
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
        figures: figuresOf(of),
        rounds: of,
      },
    ];
  });
}

function rowNotes(rows: readonly MeasuredRow[]): string[] {
  const exceeding = (key: string, above: number) =>
    rows.filter(({ figures }) => (figures[key]?.median ?? 0) > above).map(nameOf);
  const counting = (of: (measurement: Measurement) => number) =>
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

export function findingsOf(rows: readonly Row[], rounds: Rounds): Findings {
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
            syncsPerSecond: spread(yardsticks.map((one) => one.syncsPerSecond)),
            hashMibPerSecond: spread(yardsticks.map((one) => one.hashMibPerSecond)),
          },
  };
}

export function makeResult(
  findings: Findings,
  {
    isLate,
    ...run
  }: Pick<Result, 'report' | 'machine' | 'loadAtEnd' | 'ended' | 'pace'> & { isLate: boolean },
): Result {
  const busy = busyWarning(run.machine);
  const late = isLate ? ['the time limit (--minutes) ended the run before the last round'] : [];
  const notes = [...(busy === null ? [] : [busy]), ...late, ...findings.notes];
  return { format: FORMAT, ...run, ...findings, notes };
}

/** @throws RangeError where it is none */
export function readResult(file: string): Result {
  return readWritten(file, FORMAT) as Result;
}
