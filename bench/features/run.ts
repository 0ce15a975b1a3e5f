/** Runs rows on one cluster, and checks the result of every run. */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../scripts/lib/flags.ts';
import { raceWithTimeout, REAL_SERVER_CLOCK } from '../../src/etcd/api/state/clock.ts';
import type { BenchRunContext, SubjectInfo } from '../contract.ts';
import type { MeasurementFailure } from '../run/rounds.ts';
import { entriesOf, mapInFlight, type Job, type JobContext, type Store } from './job.ts';
import { CpuMeter, type JobSample } from './meter.ts';
import type { FeatureInterface, FeatureRow } from './rows.ts';
import type { FeatureTarget, TargetStarter } from './targets.ts';

/** The runs of one row on one subject. */
export interface FeatureTiming extends Pick<FeatureRow, 'id' | 'unit' | 'size'> {
  readonly subject: SubjectInfo;
  /** At a tenth of the size, and at the size. */
  readonly samples: readonly [small: readonly JobSample[], large: readonly JobSample[]];
}

export interface FeatureRun {
  readonly subject: SubjectInfo;
  readonly start: TargetStarter;
  readonly rows: readonly FeatureRow[];
  readonly jobOf: (row: FeatureRow) => Job<never>;
  readonly rounds: number;
}

export const SIZE_FACTOR = 10;
const RUN_TIMEOUT_MS = 120_000;
const DIALS_IN_FLIGHT = 8;
/** V8 compiles a node's code during its first puts, once in its life. That takes up to half of their CPU time. */
export const WARM_UP_PUTS = 2_000;

/** Gives each run of a job its own keys, file and clients. */
export class JobRunner {
  readonly #target: FeatureTarget;
  readonly #directory: string;
  readonly #stores = new Map<FeatureInterface, Store>();
  readonly #filled = new Set<string>();
  #runs = 0;

  constructor(target: FeatureTarget, directory: string) {
    this.#target = target;
    this.#directory = directory;
  }

  async storeOf(via: FeatureInterface): Promise<Store> {
    const store = this.#stores.get(via) ?? (await this.#target.open(via));
    this.#stores.set(via, store);
    return store;
  }

  /** `time` gets the timed part. @throws if the result is wrong */
  async run<T>(
    { id, via }: FeatureRow,
    job: Job<never>,
    size: number,
    time: (run: () => Promise<unknown>) => Promise<T>,
  ): Promise<T> {
    const { open, command, cluster } = this.#target;
    const store = await this.storeOf(via);
    const further: Store[] = [];
    const file = join(this.#directory, `file-${++this.#runs}`);
    const connect = (count: number) =>
      mapInFlight(Array.from({ length: count }), DIALS_IN_FLIGHT, async () => {
        const client = await open(via);
        further.push(client);
        return client;
      });
    const filled = async (valueBytes?: number) => {
      const prefix = `filled/${size}-${valueBytes ?? 'usual'}/`;
      if (!this.#filled.has(prefix)) await store.fill(entriesOf(prefix, size, valueBytes));
      this.#filled.add(prefix);
      return prefix;
    };
    const context: JobContext = {
      size,
      prefix: `${id}/${this.#runs}/`,
      store,
      connect,
      filled,
      command,
      file,
    };
    const work = async () => {
      const { run, check } = await job(context as JobContext<never>);
      const sample = await time(run);
      await check();
      return sample;
    };
    try {
      const late = () => new Error(`the job did not end within ${RUN_TIMEOUT_MS / 1_000} s`);
      const ended = Promise.race([work(), cluster.failure]);
      return await raceWithTimeout(REAL_SERVER_CLOCK, RUN_TIMEOUT_MS, ended, late);
    } finally {
      await Promise.all(further.map(async (client) => client.close()));
      rmSync(file, { recursive: true, force: true });
    }
  }

  async close(): Promise<void> {
    await Promise.all([...this.#stores.values()].map(async (store) => store.close()));
  }
}

async function sampleRow(
  row: FeatureRow,
  { jobOf, rounds }: FeatureRun,
  runner: JobRunner,
  meter: CpuMeter,
): Promise<FeatureTiming['samples']> {
  // Node compiles a program as it runs, so the first run only warms up.
  if (!row.isSlow) await runner.run(row, jobOf(row), row.size / SIZE_FACTOR, (run) => run());
  const sampleAt = (size: number) =>
    mapInFlight(Array.from({ length: row.isSlow ? 1 : rounds }), 1, () =>
      runner.run(row, jobOf(row), size, (run) => meter.measure(run)),
    );
  return [await sampleAt(row.size / SIZE_FACTOR), await sampleAt(row.size)];
}

/** A row that fails has no timing. */
export async function measureFeatures(
  run: FeatureRun,
  context: BenchRunContext,
): Promise<{ timings: FeatureTiming[]; failures: MeasurementFailure[] }> {
  const { subject, start, rows } = run;
  const [timings, failures]: [FeatureTiming[], MeasurementFailure[]] = [[], []];
  if (rows.length === 0 || context.isLate()) return { timings, failures };
  const directory = mkdtempSync(join(context.directory, 'features-'));
  const target = await start(directory, subject.nodes, { ...context, clientKeys: 1 });
  const runner = new JobRunner(target, directory);
  const measure = async (part: readonly FeatureRow[], warmUpPuts: number): Promise<void> => {
    const meters = new Map<string, CpuMeter>();
    for (const { via } of part) {
      const store = await runner.storeOf(via);
      const pids = target.pids(via);
      if (meters.has(pids.join())) continue;
      for (let left = warmUpPuts; left > 0 && !context.stop.aborted; left--)
        await store.put('warm-up', '');
      meters.set(pids.join(), await CpuMeter.open(pids));
    }
    for (const row of part) {
      if (context.isLate()) break;
      const { id, unit, size, via } = row;
      const where = `${subject.label}, ${id}`;
      context.log(where);
      try {
        const meter = meters.get(target.pids(via).join()) as CpuMeter;
        const samples = await sampleRow(row, run, runner, meter);
        timings.push({ id, unit, size, subject, samples });
      } catch (error) {
        if (!context.stop.aborted) failures.push({ where, round: 1, message: messageOf(error) });
      }
    }
  };
  const [cold, warm] = [rows.filter(({ isCold }) => isCold), rows.filter(({ isCold }) => !isCold)];
  try {
    await measure(cold, 0);
    await measure(warm, WARM_UP_PUTS);
  } finally {
    await runner.close();
    await target.cluster.stop();
  }
  return { timings, failures };
}
