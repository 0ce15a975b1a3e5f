/** The benchmark's side of the load's process. */
import type { Children } from '../cluster/children.ts';
import { Worker } from '../cluster/worker.ts';
import type { Cluster } from '../contract.ts';
import { compiledModuleUrl } from '../paths.ts';
import type { Request, Tasks } from './main.ts';
import type { Preparation, Task } from './run.ts';

const PROGRAM = compiledModuleUrl('load/main');
/** How long a new cluster may take until it has acknowledged a first write of each of hundreds of clients. */
const CONNECT_MS = 180_000;
/** Time allowed for a task beyond its own length: for the last operations, a drain, or an outage. */
const SLACK_MS = 90_000;
/** Time allowed for writing one key before the measurement, in addition to the time for its value. */
const KEY_MS = 2;
const BYTES_PER_MS = 2_000;

export class Load extends Worker<Request> {
  constructor(children: Children, logFile: string) {
    super(children, 'load', PROGRAM, logFile);
  }

  /** Connects the clients. Resolves when each has written something. */
  async connect({ driver, target, failure }: Cluster, clients: number): Promise<void> {
    await this.ask({ type: 'connect', driver, target, clients }, CONNECT_MS, failure);
  }

  /**
   * Performs one of the tasks of the load's process.
   *
   * @param ownMs the expected or longest time of the task
   */
  async do<Type extends keyof Tasks>(
    { failure }: Cluster,
    type: Type,
    task: Parameters<Tasks[Type]>[1],
    ownMs = 0,
  ): Promise<Awaited<ReturnType<Tasks[Type]>>> {
    const value = await this.ask({ type, task }, ownMs + SLACK_MS, failure);
    return value as Awaited<ReturnType<Tasks[Type]>>;
  }

  async prepare(cluster: Cluster, preparation: Preparation): Promise<void> {
    const { keys, valueBytes } = preparation;
    const writingMs = (keys ?? 0) * (KEY_MS + valueBytes / BYTES_PER_MS);
    await this.do(cluster, 'prepare', preparation, writingMs);
  }

  async measure(cluster: Cluster, task: Omit<Task, 'processes'>) {
    await cluster.loopDelays();
    const ownMs = (task.warmUpSeconds + task.seconds) * 1000;
    const whole = { ...task, processes: cluster.processes() };
    const measured = await this.do(cluster, 'measure', whole, ownMs);
    const delays = await cluster.loopDelays();
    const processes = measured.processes.map((one) => ({
      ...one,
      loopDelayMs: delays[one.name] ?? null,
    }));
    return { ...measured, processes };
  }
}
