/** Starts the load generator in its own process, and sends it tasks. */
import { statSync } from 'node:fs';
import { KEEP_WARM_FLAG, setProcessPaused } from '../cluster/node-cluster.ts';
import type { ProcessSupervisor } from '../../scripts/lib/processes/supervisor.ts';
import { WorkerProcess } from '../../scripts/lib/processes/worker.ts';
import type { RunningCluster, Workload } from '../contract.ts';
import { compiledModuleUrl } from '../paths.ts';
import { closedLoopWorkload } from '../workloads.ts';
import type { LoadRequest, LoadTasks } from './main.ts';
import type { WindowMeasurement } from './measurement.ts';
import { warmUpRule } from './warm-up.ts';

export interface ClusterPreparation {
  valueBytes: number;
  /** The number of keys to write first. */
  keys: number;
  /** `--warm-up`. With 0 there is no warm-up. */
  warmUpSeconds: number;
}

const PROGRAM = compiledModuleUrl('load/main');
/** How long a new cluster may take until it has acknowledged a first write of each of hundreds of clients. */
const CONNECT_MS = 180_000;
/** Time allowed for a task beyond its own length: for the last operations, a drain, or an outage. */
const SLACK_MS = 90_000;
/** Time allowed for writing one key before the measurement, in addition to the time for its value. */
const KEY_MS = 2;
const BYTES_PER_MS = 2_000;
/** The slowest import that is waited for: about 500 short records a second. */
const IMPORT_BYTES_PER_MS = 10;

export class LoadGenerator extends WorkerProcess<LoadRequest> {
  /** False if the warm-up ended before the cost of a put had settled. */
  isClusterWarm = true;
  isPaused = false;
  readonly #cluster: RunningCluster;
  /** The size of the single puts with which the cluster has warmed up. */
  #warmUpValueBytes: number | null = null;

  constructor(cluster: RunningCluster, children: ProcessSupervisor, logFile: string) {
    super(children, 'load', PROGRAM, logFile, [KEEP_WARM_FLAG]);
    this.#cluster = cluster;
  }

  /** Connects the clients. Resolves when each has written something. */
  async connect(clients: number): Promise<void> {
    const { driver, target, failure } = this.#cluster;
    await this.call({ type: 'connect', driver, target, clients }, CONNECT_MS, failure);
  }

  /** Pauses or continues the clients together with their cluster, if that can be paused. */
  async setPaused(isPaused: boolean): Promise<void> {
    const { setPaused } = this.#cluster;
    if (setPaused === undefined || isPaused === this.isPaused) return;
    this.isPaused = isPaused;
    await Promise.all([setPaused(isPaused), setProcessPaused(this.child, isPaused)]);
  }

  /** Runs a task in the load generator. `expectedMs` is the task's expected or longest duration. */
  async do<Type extends keyof LoadTasks>(
    type: Type,
    task: Parameters<LoadTasks[Type]>[1],
    expectedMs = 0,
  ): Promise<Awaited<ReturnType<LoadTasks[Type]>>> {
    const value = await this.call({ type, task }, expectedMs + SLACK_MS, this.#cluster.failure);
    return value as Awaited<ReturnType<LoadTasks[Type]>>;
  }

  /**
   * Writes every key, and warms the nodes up with single puts, because most code runs once for each entry. The cost of
   * many clients settles sooner, but they make fewer entries.
   */
  async prepare({ keys, valueBytes, warmUpSeconds }: ClusterPreparation): Promise<void> {
    if (keys > 0)
      await this.do('writeKeys', { keys, valueBytes }, keys * (KEY_MS + valueBytes / BYTES_PER_MS));
    if (warmUpSeconds === 0) return;
    const puts = { ...closedLoopWorkload('put', 1, valueBytes), ...(keys > 0 && { keys }) };
    this.isClusterWarm = await this.warmUp(puts, warmUpSeconds);
    this.#warmUpValueBytes = valueBytes;
  }

  /** Returns whether the cost of an operation has settled, in this warm-up and in that of the cluster. */
  async warmUp(workload: Workload, seconds: number, msLeft = Infinity): Promise<boolean> {
    if (this.#hasWarmedUpWith(workload)) {
      // The nodes finish the work that the previous row has left, such as a snapshot.
      await this.measure(workload, seconds);
      return this.isClusterWarm;
    }
    const { limitMs } = warmUpRule(seconds, msLeft);
    const task = { workload, seconds, msLeft: limitMs, processes: this.#cluster.processes() };
    return (await this.do('warmUp', task, limitMs)) && this.isClusterWarm;
  }

  #hasWarmedUpWith({ operation, loop, valueBytes }: Workload): boolean {
    const isSingle = loop.type === 'closed' && loop.inFlight === 1;
    return operation === 'put' && isSingle && valueBytes === this.#warmUpValueBytes;
  }

  /** Measures one window. `idle` are the processes of other subjects that keep running. */
  async measure(
    workload: Workload,
    seconds: number,
    idle: readonly number[] = [],
  ): Promise<WindowMeasurement> {
    const { dataFile } = workload;
    const expectedMs =
      dataFile === undefined ? 2_000 * seconds : statSync(dataFile).size / IMPORT_BYTES_PER_MS;
    const task = { workload, seconds, idle, processes: this.#cluster.processes() };
    await this.#cluster.loopDelays();
    const measured = await this.do('measureWorkload', task, expectedMs);
    const delays = await this.#cluster.loopDelays();
    const processes = measured.processes.map((one) => ({
      ...one,
      loopDelayMs: delays[one.name] ?? null,
    }));
    return { ...measured, processes };
  }
}
