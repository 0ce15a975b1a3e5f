/** A result as CSV (RFC 4180). Each line has all its conditions, so lines of several runs can be put together. */
import { FIGURE_KINDS, figureOfRound } from '../figures/figures.ts';
import type { BenchResult, FailoverResult, MeasuredRow } from '../run/result.ts';
import { DEFAULT_KEY_COUNT, distributionOf, readPercentOf } from '../workloads.ts';

type Cell = string | number | boolean | null | undefined;

/** Spreadsheets run text that begins with one of these characters as a formula. */
const FORMULA = /^[=+\-@\t\r]/u;

function formatCell(cell: Cell): string {
  if (typeof cell !== 'string') return String(cell ?? '');
  const text = FORMULA.test(cell) ? `'${cell}` : cell;
  return /[",\r\n]/u.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

function roundRecords({ subject, workload, rounds }: MeasuredRow): Record<string, Cell>[] {
  const { loop } = workload;
  const usesKeys = loop.type !== 'rest' && workload.operation !== 'import';
  return rounds.map((measurement, at) => ({
    subject: subject.id,
    nodes: subject.nodes,
    version: subject.version,
    workload: workload.id,
    operation: workload.operation,
    inFlight: loop.type === 'closed' ? loop.inFlight : null,
    duePerSecond: loop.type === 'open' ? loop.perSecond : null,
    clients: workload.clients,
    valueBytes: usesKeys ? workload.valueBytes : null,
    keys: usesKeys ? (workload.keys ?? DEFAULT_KEY_COUNT) : null,
    distribution: usesKeys ? distributionOf(workload) : null,
    readPercent: readPercentOf(workload),
    delayMs: workload.delayMs ?? 0,
    round: measurement.round ?? at + 1,
    isWarm: measurement.isWarm,
    seconds: measurement.seconds,
    operations: measurement.operations,
    failed: measurement.failed,
    ...Object.fromEntries(
      FIGURE_KINDS.filter(({ key }) => key !== 'threadUs').map(({ key }) => [
        key,
        figureOfRound(measurement, key),
      ]),
    ),
    // New columns come last, so that the released ones keep their places.
    isEncrypted: subject.isEncrypted,
    threadUs: figureOfRound(measurement, 'threadUs'),
  }));
}

function killRecords({ subject, workload, kills, hangs }: FailoverResult): Record<string, Cell>[] {
  return kills.map((kill, at) => ({
    subject: subject.id,
    nodes: subject.nodes,
    version: subject.version,
    workload: workload?.id,
    round: kill.round,
    kill: at + 1,
    node: kill.node,
    outageMs: kill.outageMs,
    catchUpMs: kill.catchUpMs,
    hungNode: hangs?.[at]?.node,
    hangOutageMs: hangs?.[at]?.outageMs,
    hangCatchUpMs: hangs?.[at]?.catchUpMs,
  }));
}

export function formatCsv({ report, machine, rows, outages }: BenchResult): string {
  const run = { report, commit: machine.commit, date: machine.date };
  const records = [...rows.flatMap(roundRecords), ...outages.flatMap(killRecords)];
  const lines = [
    Object.keys({ ...run, ...records[0] }),
    ...records.map((record) => Object.values({ ...run, ...record })),
  ];
  return lines.map((cells) => `${cells.map(formatCell).join(',')}\r\n`).join('');
}
