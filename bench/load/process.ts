/** Starts the load generator in its own process, and sends it tasks. */
import type { ProcessSupervisor } from '../cluster/supervisor.ts';
import { WorkerProcess } from '../cluster/worker.ts';
import type { RunningCluster } from '../contract.ts';
import { compiledModuleUrl } from '../paths.ts';
import type { LoadRequest, LoadTasks } from './main.ts';
import type { ClusterPreparation, MeasurementTask } from './run.ts';

const PROGRAM = compiledModuleUrl('load/main');
/** How long a new cluster may take until it has acknowledged a first write of each of hundreds of clients. */
const CONNECT_MS = 180_000;
/** Time allowed for a task beyond its own length: for the last operations, a drain, or an outage. */
const SLACK_MS = 90_000;
/** Time allowed for writing one key before the measurement, in addition to the time for its value. */
const KEY_MS = 2;
const BYTES_PER_MS = 2_000;

export class LoadGenerator extends WorkerProcess<LoadRequest> {
  constructor(children: ProcessSupervisor, logFile: string) {
    super(children, 'load', PROGRAM, logFile);
  }

  /** Connects the clients. Resolves when each has written something. */
  async connect({ driver, target, failure }: RunningCluster, clients: number): Promise<void> {
    await this.call({ type: 'connect', driver, target, clients }, CONNECT_MS, failure);
  }

  /** Runs a task in the load generator. `expectedMs` is the task's expected or longest duration. */
  async do<Type extends keyof LoadTasks>(
    { failure }: RunningCluster,
    type: Type,
    task: Parameters<LoadTasks[Type]>[1],
    expectedMs = 0,
  ): Promise<Awaited<ReturnType<LoadTasks[Type]>>> {
    const value = await this.call({ type, task }, expectedMs + SLACK_MS, failure);
    return value as Awaited<ReturnType<LoadTasks[Type]>>;
  }

  async prepare(cluster: RunningCluster, preparation: ClusterPreparation): Promise<void> {
    const { keys, valueBytes } = preparation;
    const writingMs = (keys ?? 0) * (KEY_MS + valueBytes / BYTES_PER_MS);
    await this.do(cluster, 'prepareCluster', preparation, writingMs);
  }

  async measure(cluster: RunningCluster, task: Omit<MeasurementTask, 'processes'>) {
    await cluster.loopDelays();
    const expectedMs = (task.warmUpSeconds + task.seconds) * 1000;
    const whole = { ...task, processes: cluster.processes() };
    const measured = await this.do(cluster, 'measureWorkload', whole, expectedMs);
    const delays = await cluster.loopDelays();
    const processes = measured.processes.map((one) => ({
      ...one,
      loopDelayMs: delays[one.name] ?? null,
    }));
    return { ...measured, processes };
  }
}
