/** Measures the CPU time of a job: that of the servers, of this process, and of the commands that it starts. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  sampleEndedChildrenCpuUs,
  sampleMachineCpu,
  sampleThreadsCpuUs,
} from '../../scripts/lib/host/proc.ts';

export interface JobSample {
  /** Without what the same processes use at rest. */
  readonly cpuMs: number;
  /** The cores that other programs and the hypervisor took meanwhile. */
  readonly othersCores: number;
  readonly stealCores: number;
}

const REST_WINDOWS = 3;
const REST_WINDOW_MS = 400;
/** How long the processes must be quiet before and after a job. etcd commits its database after 100 ms. */
const QUIET_MS = { before: 40, after: 110 } as const;
/** The processes are quiet if they use at most this much more than at rest. */
const QUIET_CORES = 0.1;
const SETTLE_MS_MAX = 2_000;

export class CpuMeter {
  readonly #pids: readonly number[];
  #restCores = 0;

  private constructor(pids: readonly number[]) {
    this.#pids = pids;
  }

  /** The servers must be idle. */
  static async open(pids: readonly number[]): Promise<CpuMeter> {
    const meter = new CpuMeter(pids);
    let least = Infinity;
    for (let left = REST_WINDOWS; left > 0; left--)
      least = Math.min(least, await meter.#coresDuring(REST_WINDOW_MS));
    meter.#restCores = least;
    return meter;
  }

  #usedUs(): number {
    const { user, system } = process.cpuUsage();
    const others = [sampleEndedChildrenCpuUs(), ...this.#pids.map(sampleThreadsCpuUs)];
    return others.reduce<number>((sum, us) => {
      if (us === null) throw new Error("cannot read a process's CPU time from Linux's /proc");
      return sum + us;
    }, user + system);
  }

  async #coresDuring(ms: number): Promise<number> {
    const [fromUs, fromMs] = [this.#usedUs(), performance.now()];
    await sleep(ms);
    return (this.#usedUs() - fromUs) / 1_000 / (performance.now() - fromMs);
  }

  /** Waits until background work, such as a snapshot, has ended. */
  async #settle(quietMs: number): Promise<void> {
    const endMs = performance.now() + SETTLE_MS_MAX;
    while (performance.now() < endMs)
      if ((await this.#coresDuring(quietMs)) < this.#restCores + QUIET_CORES) return;
  }

  /** Includes the work that the servers do after their answers. */
  async measure(run: () => Promise<unknown>): Promise<JobSample> {
    await this.#settle(QUIET_MS.before);
    const [machine, fromUs, fromMs] = [sampleMachineCpu(), this.#usedUs(), performance.now()];
    await run();
    await this.#settle(QUIET_MS.after);
    const [usedMs, ms] = [(this.#usedUs() - fromUs) / 1_000, performance.now() - fromMs];
    const now = sampleMachineCpu();
    const grownMs = (key: 'busyUs' | 'stealUs') =>
      ((now?.[key] ?? 0) - (machine?.[key] ?? 0)) / 1_000;
    return {
      cpuMs: usedMs - this.#restCores * ms,
      othersCores: Math.max(0, grownMs('busyUs') - usedMs) / ms,
      stealCores: grownMs('stealUs') / ms,
    };
  }
}
