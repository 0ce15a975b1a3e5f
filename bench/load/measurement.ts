/** What a window has measured, and how the windows of a row add up to its round. */
import { summarizeLatency, type LatencySummary } from '../../scripts/lib/figures/statistics.ts';

/** The resources that one process used. A value is null if the system does not report it. */
export interface ProcessUse {
  name: string;
  role: 'node' | 'load';
  /** Whether the process was the leader at the end. */
  leads: boolean;
  cpuUs: number | null;
  /** The part of `cpuUs` on a node's main thread. Null for nodes that spread their work; earlier releases lack it. */
  mainThreadUs?: number | null;
  writtenBytes: number | null;
  diskBytes: number | null;
  rssBytes: number | null;
  peakBytes: number | null;
  loopDelayMs: number | null;
  counters: Readonly<Record<string, number>> | null;
}

export interface WindowMeasurement {
  seconds: number;
  /** The operations that were acknowledged within the window. */
  operations: number;
  failed: number;
  /** The error message of the first failed operation. */
  failure: string | null;
  latenciesMs: readonly number[];
  open: { unanswered: number; due: number; latenessP99Ms: number } | null;
  processes: readonly ProcessUse[];
  /** How often the term changed. */
  terms: number;
  othersCores: number | null;
  stealCores: number | null;
}

/** The result of one row in one round. */
export interface RoundMeasurement extends Omit<WindowMeasurement, 'latenciesMs'> {
  /** The number of the round, which pairs the measurements of two rows. The first round has number 1. */
  round?: number;
  /** False if the cost of an operation was still falling when the warm-up ended. */
  isWarm?: boolean;
  perSecond: number;
  /** Null if no operation was sent, or if an open loop could not finish all that were due. */
  latency: LatencySummary | null;
  /** Each pair of successive windows. Only a row with a single round keeps them, for its confidence intervals. */
  blocks?: readonly RoundMeasurement[];
}

type Values = readonly (number | null | undefined)[];

const isKnown = (values: Values): values is readonly number[] =>
  values.every((value) => typeof value === 'number');
const total = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0);
const totalIfKnown = (values: Values) => (isKnown(values) ? total(values) : null);
const highestIfKnown = (values: Values) => (isKnown(values) ? Math.max(...values) : null);

function mergeProcess(last: ProcessUse, windows: readonly WindowMeasurement[]): ProcessUse {
  const uses = windows.map(({ processes }) => processes.find(({ name }) => name === last.name));
  const counters = Object.keys(last.counters ?? {}).map(
    (name) => [name, total(uses.map((use) => use?.counters?.[name] ?? 0))] as const,
  );
  return {
    ...last,
    cpuUs: totalIfKnown(uses.map((use) => use?.cpuUs)),
    mainThreadUs: totalIfKnown(uses.map((use) => use?.mainThreadUs)),
    writtenBytes: totalIfKnown(uses.map((use) => use?.writtenBytes)),
    diskBytes: totalIfKnown(uses.map((use) => use?.diskBytes)),
    peakBytes: highestIfKnown(uses.map((use) => use?.peakBytes)),
    loopDelayMs: highestIfKnown(uses.map((use) => use?.loopDelayMs)),
    counters: uses.every((use) => use?.counters) ? Object.fromEntries(counters) : null,
  };
}

/** Adds windows up as if they were one. There must be at least one, and an open loop must have no more. */
export function mergeWindows(windows: readonly WindowMeasurement[]): RoundMeasurement {
  const { open, processes } = windows.at(-1) as WindowMeasurement;
  const sum = (key: 'seconds' | 'operations' | 'failed' | 'terms') =>
    total(windows.map((one) => one[key]));
  const seconds = sum('seconds');
  const mean = (key: 'othersCores' | 'stealCores') =>
    totalIfKnown(windows.map((one) => one[key] && (one[key] * one.seconds) / seconds));
  const latenciesMs = windows.flatMap((one) => one.latenciesMs);
  return {
    seconds,
    operations: sum('operations'),
    perSecond: sum('operations') / seconds,
    failed: sum('failed'),
    failure: windows.find(({ failure }) => failure !== null)?.failure ?? null,
    latency: latenciesMs.length === 0 ? null : summarizeLatency(latenciesMs),
    open,
    processes: processes.map((last) => mergeProcess(last, windows)),
    terms: sum('terms'),
    othersCores: mean('othersCores'),
    stealCores: mean('stealCores'),
  };
}
