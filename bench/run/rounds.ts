/**
 * Each round measures every row once, subject after subject, so a change of the machine's speed affects every row
 * alike. Every other round goes backwards, so that a drift within a round cancels out. In each round, every subject has
 * a new cluster in a new directory.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { ProcessSupervisor } from '../cluster/supervisor.ts';
import type { BenchRow, BenchSubject, RoundTiming, RunningCluster, Workload } from '../contract.ts';
import { LoadGenerator } from '../load/process.ts';
import type { ClusterPreparation } from '../load/run.ts';
import { DEFAULT_KEY_COUNT } from '../load/sources.ts';
import type { RoundMeasurement } from '../load/window.ts';
import { measureHostBaseline } from '../machine/baseline.ts';
import type { HostBaseline } from '../machine/baseline.ts';
import { maxClientCount } from '../workloads.ts';

export interface BenchRunContext {
  stop: AbortSignal;
  children: ProcessSupervisor;
  /** A directory on the disk under test. */
  directory: string;
  /** Whether the time limit (`--minutes`) has passed. */
  isLate: () => boolean;
  /** Prints a line of progress. */
  log: (text: string) => void;
}

type ClusterSetup = { clients: number; name: string } & ClusterPreparation;

export interface MeasurementFailure {
  where: string;
  round: number;
  message: string;
}

export interface RoundResults {
  /** The measurements, by the id of their row. */
  measured: Map<string, RoundMeasurement[]>;
  /** One baseline for each round. */
  yardsticks: HostBaseline[];
  failures: MeasurementFailure[];
}

/**
 * A new cluster warms up this many times as long as a row. V8 optimizes a program as it runs: among the first thousand
 * writes, the early ones take three times the processor time of the late ones.
 */
const PREPARE_FACTOR = 20;

/** Groups the rows by subject, in the order in which the subjects first appear. */
export function groupBySubject(
  rows: readonly BenchRow[],
): { subject: BenchSubject; rows: BenchRow[] }[] {
  const groups: Map<string, { subject: BenchSubject; rows: BenchRow[] }> = new Map();
  for (const row of rows) {
    const group = groups.get(row.subject.id) ?? { subject: row.subject, rows: [] };
    group.rows.push(row);
    groups.set(row.subject.id, group);
  }
  return [...groups.values()];
}

/** Runs a cluster with a connected load generator, prepares it, and stops both when `use` has finished. */
export async function withLoadedCluster<T>(
  subject: BenchSubject,
  { clients, name, ...preparation }: ClusterSetup,
  context: BenchRunContext,
  use: (cluster: RunningCluster, load: LoadGenerator) => Promise<T>,
): Promise<T> {
  const { children, stop } = context;
  const directory = join(context.directory, name);
  mkdirSync(directory);
  let cluster: RunningCluster | null = null;
  let load: LoadGenerator | null = null;
  try {
    cluster = await subject.start(directory, subject.nodes, {
      stop,
      children,
      clientKeys: clients,
    });
    load = new LoadGenerator(children, join(directory, 'load.log'));
    await load.connect(cluster, clients);
    await load.prepare(cluster, preparation);
    return await use(cluster, load);
  } finally {
    await load?.end();
    await cluster?.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

/**
 * Runs `act`, and records its error in `failures`, so that the other measurements continue. Only a stop signal ends the
 * run.
 */
export async function runRecordingFailure(
  failures: MeasurementFailure[],
  { round, where }: { round: number; where: () => string },
  context: BenchRunContext,
  act: () => Promise<unknown>,
): Promise<void> {
  try {
    await act();
  } catch (error) {
    context.stop.throwIfAborted();
    const message = error instanceof Error ? error.message : String(error);
    context.log(`${where()}: ${message}`);
    failures.push({ where: where(), round, message });
  }
}

/** Reverses the items in every other round. The first round has number 1. */
export function orderForRound<T>(items: readonly T[], round: number): readonly T[] {
  return round % 2 === 1 ? items : items.toReversed();
}

export async function runRounds(
  rows: readonly BenchRow[],
  pace: RoundTiming,
  context: BenchRunContext,
): Promise<RoundResults> {
  const result: RoundResults = { measured: new Map(), yardsticks: [], failures: [] };
  const groups = groupBySubject(rows);
  for (let round = 1; round <= pace.rounds && !context.isLate(); round++) {
    result.yardsticks.push(measureHostBaseline(context.directory));
    for (const group of orderForRound(groups, round)) {
      if (context.isLate()) break;
      await runSubject(group, { ...pace, round }, context, result);
    }
  }
  return result;
}

const isReading = ({ operation }: Workload) => ['get', 'get-local', 'mixed'].includes(operation);

/** `workloads` must not be empty. */
export function clusterSetupFor(
  workloads: readonly Workload[],
  name: string,
  { warmUpSeconds }: RoundTiming,
): ClusterSetup {
  const reading = workloads.find(isReading);
  return {
    name,
    clients: maxClientCount(workloads),
    valueBytes: (reading ?? workloads[0])?.valueBytes ?? 0,
    keys:
      workloads.find(({ keys }) => keys)?.keys ??
      (reading === undefined ? null : DEFAULT_KEY_COUNT),
    seconds: PREPARE_FACTOR * warmUpSeconds,
  };
}

/** Measures the rows of one subject in one round. */
async function runSubject(
  { subject, rows }: ReturnType<typeof groupBySubject>[number],
  pace: RoundTiming & { round: number },
  context: BenchRunContext,
  result: RoundResults,
): Promise<void> {
  const { round, seconds, warmUpSeconds } = pace;
  const workloads = rows.map(({ workload }) => workload);
  const name = `round${round}-${subject.id.replaceAll(/[^a-z0-9]+/gu, '-')}`;
  const setup = clusterSetupFor(workloads, name, pace);
  let where = subject.label;
  await runRecordingFailure(result.failures, { round, where: () => where }, context, () =>
    withLoadedCluster(subject, setup, context, async (cluster, load) => {
      for (const { id, workload } of orderForRound(rows, round)) {
        if (context.isLate()) return;
        where = `${subject.label}: ${workload.label}`;
        context.log(`round ${round} of ${pace.rounds}: ${where} …`);
        const measurement = await load.measure(cluster, { workload, warmUpSeconds, seconds });
        result.measured.set(id, [...(result.measured.get(id) ?? []), measurement]);
      }
    }),
  );
}
