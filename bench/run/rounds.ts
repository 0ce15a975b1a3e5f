/**
 * Each round measures every row once, subject after subject, so a change of the machine's speed affects every row
 * alike. Every other round goes backwards, so that a drift within a round cancels out. In each round, every subject has
 * a new cluster in a new directory.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Children } from '../cluster/children.ts';
import type { Cluster, Pace, Row, Subject, Workload } from '../contract.ts';
import { Load } from '../load/process.ts';
import type { Preparation } from '../load/run.ts';
import { KEYS } from '../load/sources.ts';
import type { Measurement } from '../load/window.ts';
import { measureYardsticks } from '../machine/yardsticks.ts';
import type { Yardsticks } from '../machine/yardsticks.ts';
import { clientsOf } from '../workloads.ts';

export interface RunContext {
  stop: AbortSignal;
  children: Children;
  /** on the disk that is measured */
  directory: string;
  /** whether the time that was given is over */
  isLate: () => boolean;
  /** progress, for a person */
  say: (text: string) => void;
}

type Wish = { clients: number; name: string } & Preparation;

export interface Failure {
  where: string;
  round: number;
  message: string;
}

export interface Rounds {
  /** by row */
  measured: Map<string, Measurement[]>;
  /** one of each round */
  yardsticks: Yardsticks[];
  failures: Failure[];
}

/**
 * How much longer a new cluster is warmed up than a row. V8 compiles a program as it runs: of the first thousand writes, the
 * first ones take three times the processor time of the last ones.
 */
const PREPARE_FACTOR = 20;

/** Groups the rows by subject, in the order in which the subjects first appear. */
export function bySubject(rows: readonly Row[]): { subject: Subject; rows: Row[] }[] {
  const groups: Map<string, { subject: Subject; rows: Row[] }> = new Map();
  for (const row of rows) {
    const group = groups.get(row.subject.id) ?? { subject: row.subject, rows: [] };
    group.rows.push(row);
    groups.set(row.subject.id, group);
  }
  return [...groups.values()];
}

/** Runs a cluster with a connected and prepared load until `use` has finished. */
export async function withCluster<T>(
  subject: Subject,
  { clients, name, ...preparation }: Wish,
  context: RunContext,
  use: (cluster: Cluster, load: Load) => Promise<T>,
): Promise<T> {
  const { children, stop } = context;
  const directory = join(context.directory, name);
  mkdirSync(directory);
  let cluster: Cluster | null = null;
  let load: Load | null = null;
  try {
    cluster = await subject.start(directory, subject.nodes, {
      stop,
      children,
      clientKeys: clients,
    });
    load = new Load(children, join(directory, 'load.log'));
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
 * Runs `act`. A failure is reported beside the figures, and the other measurements go on. Only a stop ends the run.
 */
export async function attempt(
  failures: Failure[],
  { round, where }: { round: number; where: () => string },
  context: RunContext,
  act: () => Promise<unknown>,
): Promise<void> {
  try {
    await act();
  } catch (error) {
    context.stop.throwIfAborted();
    const message = error instanceof Error ? error.message : String(error);
    context.say(`${where()}: ${message}`);
    failures.push({ where: where(), round, message });
  }
}

/** @param round from 1 */
export function inOrder<T>(items: readonly T[], round: number): readonly T[] {
  return round % 2 === 1 ? items : items.toReversed();
}

export async function runRounds(
  rows: readonly Row[],
  pace: Pace,
  context: RunContext,
): Promise<Rounds> {
  const result: Rounds = { measured: new Map(), yardsticks: [], failures: [] };
  const groups = bySubject(rows);
  for (let round = 1; round <= pace.rounds && !context.isLate(); round++) {
    result.yardsticks.push(measureYardsticks(context.directory));
    for (const group of inOrder(groups, round)) {
      if (context.isLate()) break;
      await runSubject(group, { ...pace, round }, context, result);
    }
  }
  return result;
}

const reads = ({ operation }: Workload) => ['get', 'get-local', 'mixed'].includes(operation);

/** @param workloads at least one */
export function wishFor(
  workloads: readonly Workload[],
  name: string,
  { warmUpSeconds }: Pace,
): Wish {
  const reading = workloads.find(reads);
  return {
    name,
    clients: clientsOf(workloads),
    valueBytes: (reading ?? workloads[0])?.valueBytes ?? 0,
    keys: workloads.find(({ keys }) => keys)?.keys ?? (reading === undefined ? null : KEYS),
    seconds: PREPARE_FACTOR * warmUpSeconds,
  };
}

/** Measures the rows of one subject in one round. */
async function runSubject(
  { subject, rows }: ReturnType<typeof bySubject>[number],
  pace: Pace & { round: number },
  context: RunContext,
  result: Rounds,
): Promise<void> {
  const { round, seconds, warmUpSeconds } = pace;
  const workloads = rows.map(({ workload }) => workload);
  const name = `round${round}-${subject.id.replaceAll(/[^a-z0-9]+/gu, '-')}`;
  const wish = wishFor(workloads, name, pace);
  let where = subject.label;
  await attempt(result.failures, { round, where: () => where }, context, () =>
    withCluster(subject, wish, context, async (cluster, load) => {
      for (const { id, workload } of inOrder(rows, round)) {
        if (context.isLate()) return;
        where = `${subject.label}: ${workload.label}`;
        context.say(`round ${round} of ${pace.rounds}: ${where} …`);
        const measurement = await load.measure(cluster, { workload, warmUpSeconds, seconds });
        result.measured.set(id, [...(result.measured.get(id) ?? []), measurement]);
      }
    }),
  );
}
