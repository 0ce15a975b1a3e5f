/**
 * The order of the measurements. Each round starts a new cluster for every subject, and keeps all of them warm. The
 * rows with the same load then take turns in short windows (A B B A …), so a change of the machine's speed affects them
 * alike. A cluster is paused during the turns of the others.
 */
import { CleanupError } from '../cluster/external.ts';
import type { BenchRow, BenchRunContext, RoundTiming } from '../contract.ts';
import { messageOf } from '../../scripts/lib/flags.ts';
import { measureHostBaseline, type HostBaseline } from '../host/baseline.ts';
import {
  mergeWindows,
  type RoundMeasurement,
  type WindowMeasurement,
} from '../load/measurement.ts';
import { loadName } from '../workloads.ts';
import { clusterSetupFor, startLoadedCluster, type LoadedCluster } from './loaded-cluster.ts';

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

export interface RoundObserver {
  /** Called in each round as soon as `rows`, which have the same load, are measured. */
  onMeasured?: (rows: readonly BenchRow[], results: RoundResults) => void;
}

type RoundContext = BenchRunContext &
  RoundObserver & { results: RoundResults; start: typeof startLoadedCluster };

/** The single puts of one warm-up leave the cores idle during syncs, so two run at once. */
const CONCURRENT_STARTS = 2;
/** A block has a window of each row in both orders, so a steady drift cancels out within it. */
const BLOCK_WINDOWS = 2;
/** What a cluster typically needs to start and warm up, and a row to warm up and take its turns. */
const [START_SECONDS, ROW_EXTRA_SECONDS] = [80, 13];

/** The groups are in the order of their first rows. */
function groupRows(rows: readonly BenchRow[], keyOf: (row: BenchRow) => string): BenchRow[][] {
  return [...new Set(rows.map(keyOf))].map((key) => rows.filter((row) => keyOf(row) === key));
}

const clusterOf = ({ subject }: BenchRow): string => subject.clusterId ?? subject.id;

/** Leaves out the operation, because reports also compare two operations at the same load. */
const loadOf = ({ workload: { loop, clients, valueBytes } }: BenchRow): string =>
  JSON.stringify([loop, clients, valueBytes]);

/** Reverses the items in every other round. The first round has number 1. */
export function orderForRound<T>(items: readonly T[], round: number): readonly T[] {
  return round % 2 === 1 ? items : items.toReversed();
}

/**
 * Runs `act`, and records its error in `failures`, so that the other measurements continue. A stop signal kills all
 * processes, so the errors that follow it are no failures.
 */
export async function runRecordingFailure(
  failures: MeasurementFailure[],
  { round, where }: Omit<MeasurementFailure, 'message'>,
  context: BenchRunContext,
  act: () => Promise<unknown>,
): Promise<void> {
  try {
    await act();
  } catch (error) {
    if (context.stop.aborted && !(error instanceof CleanupError)) return;
    const message = messageOf(error);
    context.log(`${where}: ${message}`);
    failures.push({ where, round, message });
  }
}

/** The clusters that run together in a round. One that fails leaves the round, and the others go on. */
class Round {
  readonly #pace: RoundTiming & { round: number };
  readonly #context: RoundContext;
  readonly #clusters = new Map<string, LoadedCluster & { label: string }>();

  constructor(pace: RoundTiming & { round: number }, context: RoundContext) {
    this.#pace = pace;
    this.#context = context;
  }

  async run(rows: readonly BenchRow[]): Promise<void> {
    const waiting = groupRows(rows, clusterOf);
    const isShared = waiting.length > 1;
    const startWaiting = async () => {
      for (let own = waiting.shift(); own && !this.#context.isLate(); own = waiting.shift())
        await this.#start(own, isShared);
    };
    await Promise.all(Array.from({ length: CONCURRENT_STARTS }, startWaiting));
    for (const same of orderForRound(groupRows(rows, loadOf), this.#pace.round))
      if (this.#clusters.size > 0 && !this.#context.isLate()) await this.#alternate(same);
    for (const id of this.#clusters.keys()) await this.#stop(id);
  }

  #log(text: string): void {
    this.#context.log(`round ${this.#pace.round} of ${this.#pace.rounds}: ${text} …`);
  }

  #attempt(where: string, act: () => Promise<unknown>): Promise<void> {
    const location = { round: this.#pace.round, where };
    return runRecordingFailure(this.#context.results.failures, location, this.#context, act);
  }

  #start(rows: readonly BenchRow[], isShared: boolean): Promise<void> {
    const [first] = rows as [BenchRow];
    const { label } = first.subject;
    const workloads = rows.map(({ workload }) => workload);
    const setup = clusterSetupFor(workloads, this.#pace.warmUpSeconds);
    this.#log(`warming up ${label}`);
    return this.#attempt(label, async () => {
      const started = await this.#context.start(first.subject, setup, this.#context);
      this.#clusters.set(clusterOf(first), { ...started, label });
      if (isShared) await started.load.setPaused(true);
    });
  }

  async #stop(id: string): Promise<void> {
    const own = this.#clusters.get(id);
    this.#clusters.delete(id);
    if (own !== undefined) await this.#attempt(own.label, own.stop);
  }

  /** Runs `act` while the row's cluster has the machine to itself. */
  async #turn(row: BenchRow, act: (own: LoadedCluster, idle: number[]) => Promise<unknown>) {
    const own = this.#clusters.get(clusterOf(row));
    if (own === undefined) return;
    const others = [...this.#clusters.values()].filter((other) => other !== own);
    const unpaused = others.filter(({ load }) => !load.isPaused);
    const idle = unpaused.flatMap(({ cluster }) => cluster.processes().map(({ pid }) => pid));
    let hasFailed = true;
    await this.#attempt(`${row.subject.label}: ${row.workload.label}`, async () => {
      await own.load.setPaused(false);
      await own.cluster.beforeTurn?.(row.subject.id);
      await act(own, idle);
      if (others.length > 0) await own.load.setPaused(true);
      hasFailed = false;
    });
    if (hasFailed) await this.#stop(clusterOf(row));
  }

  /** Measures rows that have the same load. */
  async #alternate(rows: readonly BenchRow[]): Promise<void> {
    const { round, seconds, warmUpSeconds, windows = 1 } = this.#pace;
    const [{ workload: first }] = rows as [BenchRow];
    // The queue of an open loop needs time to build up, and an import runs once through its file.
    const count = first.loop.type === 'closed' && first.operation !== 'import' ? windows : 1;
    const parts = rows.map((row) => ({ row, isWarm: true, windows: [] as WindowMeasurement[] }));
    this.#log(loadName(first) || first.label);
    // A warm-up ends at the time limit. Its rows are then left out, and not measured cold.
    for (const part of parts)
      await this.#turn(part.row, async ({ load }) => {
        part.isWarm = await load.warmUp(part.row.workload, warmUpSeconds, this.#context.msLeft());
      });
    for (let at = 0; at < count; at++) {
      if (at % BLOCK_WINDOWS === 0 && this.#context.isLate()) break;
      for (const { row, windows: own } of orderForRound(parts, round + at))
        await this.#turn(row, async ({ load }, idle) =>
          own.push(await load.measure(row.workload, seconds / count, idle)),
        );
    }
    const { measured } = this.#context.results;
    for (const { row, isWarm, windows: own } of parts) {
      if (own.length === 0 || !this.#clusters.has(clusterOf(row))) continue;
      const blocks = Array.from({ length: Math.floor(own.length / BLOCK_WINDOWS) }, (_, at) =>
        mergeWindows(own.slice(BLOCK_WINDOWS * at, BLOCK_WINDOWS * (at + 1))),
      );
      const whole = { ...mergeWindows(own), round, isWarm, blocks };
      measured.set(row.id, [...(measured.get(row.id) ?? []), whole]);
    }
    this.#context.onMeasured?.(rows, this.#context.results);
  }
}

/** The duration of `runRounds` on two cores. */
export function estimateMinutes(
  rows: readonly BenchRow[],
  { rounds, seconds }: RoundTiming,
): number {
  const starts = Math.ceil(groupRows(rows, clusterOf).length / CONCURRENT_STARTS);
  const roundSeconds = starts * START_SECONDS + rows.length * (ROW_EXTRA_SECONDS + seconds);
  return Math.round((rounds * roundSeconds) / 60);
}

/** Tests replace the machine with a simulated one. */
export async function runRounds(
  rows: readonly BenchRow[],
  pace: RoundTiming,
  context: BenchRunContext & RoundObserver,
  { start, baseline } = { start: startLoadedCluster, baseline: measureHostBaseline },
): Promise<RoundResults> {
  const results: RoundResults = { measured: new Map(), yardsticks: [], failures: [] };
  // With one window there are no turns to take, so one cluster runs at a time, and none is paused.
  const sets = (pace.windows ?? 1) === 1 ? groupRows(rows, clusterOf) : [rows];
  for (let round = 1; round <= pace.rounds && !context.isLate(); round++) {
    results.yardsticks.push(baseline(context.directory));
    for (const set of orderForRound(sets, round))
      await new Round({ ...pace, round }, { ...context, results, start }).run(set);
  }
  return results;
}
