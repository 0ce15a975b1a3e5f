/** The measured interval: counts the acknowledged operations, and the resources that all processes used. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterProcess, NodeCounters } from '../contract.ts';
import {
  resetPeakMemory,
  sampleMachineCpu,
  sampleMainThreadCpuUs,
  sampleProcess,
  type ProcessSample,
} from '../../scripts/lib/host/proc.ts';
import type { ProcessUse, WindowMeasurement } from './measurement.ts';
import type { CostSample } from './warm-up.ts';

type Counters = Readonly<Record<string, number>>;
type Counts = Readonly<Record<string, NodeCounters>>;

/** The nodes' counters before and after the load, which begins before the window and ends after it. */
interface CountsAround {
  before: Counts;
  after: Counts;
  /** The nodes that have no process here. */
  external: readonly string[];
  clientsBefore?: Counters | undefined;
  clientsAfter?: Counters | undefined;
}

interface WindowBoundary {
  atMs: number;
  machine: ReturnType<typeof sampleMachineCpu>;
  idleCpuUs: number;
  samples: Map<string, Sample>;
}

type Sample = Partial<ProcessSample & { mainThreadUs: number | undefined }> | null;

/** Node reports the CPU time of its own process on every system, not only on Linux. */
function sampleLoad(): Sample {
  const { user, system } = process.cpuUsage();
  return { ...sampleProcess(process.pid), cpuUs: user + system };
}

const totalCpuUs = (pids: readonly number[]): number =>
  pids.reduce((sum, pid) => sum + (sampleProcess(pid)?.cpuUs ?? 0), 0);

/** The name of the load generator in the list of processes. */
const LOAD = 'load';
const COST_SAMPLE_MS = 25;

export class MeasurementWindow {
  #processes: readonly ClusterProcess[];
  #idle: readonly number[];
  #samplesMainThreads: boolean;
  #from: WindowBoundary | null = null;
  #to: WindowBoundary | null = null;
  #latencies: number[] = [];
  #operations = 0;
  #allOperations = 0;
  #failed = 0;
  #failure: string | null = null;
  #onAcknowledged: (() => void) | null = null;

  /** `idle` are the processes of other subjects that keep running. They do not count as other programs. */
  constructor(
    processes: readonly ClusterProcess[] = [],
    idle: readonly number[] = [],
    samplesMainThreads = false,
  ) {
    this.#processes = processes;
    this.#idle = idle;
    this.#samplesMainThreads = samplesMainThreads;
  }

  get isOpen(): boolean {
    return this.#from !== null && this.#to === null;
  }

  get isOver(): boolean {
    return this.#to !== null;
  }

  /** When the window began, by `performance.now()`. It is Infinity until then. */
  get fromMs(): number {
    return this.#from?.atMs ?? Infinity;
  }

  get toMs(): number {
    return this.#to?.atMs ?? Infinity;
  }

  begin(): void {
    for (const { pid } of this.#processes) resetPeakMemory(pid);
    this.#from = this.#mark();
  }

  end(): void {
    this.#to = this.#mark();
  }

  /** Resolves when the next operation is acknowledged, or after `ms`. */
  async nextAcknowledgement(ms: number): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    await new Promise<void>((resolve) => {
      this.#onAcknowledged = resolve;
      timer = setTimeout(resolve, ms);
    });
    this.#onAcknowledged = null;
    clearTimeout(timer);
  }

  acknowledged(): void {
    this.#allOperations++;
    if (this.isOpen) this.#operations++;
    this.#onAcknowledged?.();
  }

  /**
   * The acknowledged operations so far, also those before the window, and their cost: the CPU time of all processes, or
   * the elapsed time if that of the nodes is unknown.
   */
  async nextCostSample(): Promise<CostSample> {
    await sleep(COST_SAMPLE_MS);
    const nodesUs = totalCpuUs(this.#processes.map(({ pid }) => pid));
    const atMs = performance.now();
    const cost = nodesUs === 0 ? atMs : nodesUs + (sampleLoad()?.cpuUs ?? 0);
    return { atMs, operations: this.#allOperations, cost };
  }

  record(latencyMs: number): void {
    this.#latencies.push(latencyMs);
  }

  /** Drops all latencies, because those of the slowest operations are unknown. */
  discardLatencies(): void {
    this.#latencies = [];
  }

  failed(error: unknown, count = 1): void {
    this.#failed += count;
    this.#failure ??= error instanceof Error ? error.message : String(error);
  }

  #mark(): WindowBoundary {
    const samples = new Map<string, Sample>(
      this.#processes.map(({ name, pid }) => [name, this.#sampleNode(pid)]),
    );
    samples.set(LOAD, sampleLoad());
    const idleCpuUs = totalCpuUs(this.#idle);
    return { samples, idleCpuUs, machine: sampleMachineCpu(), atMs: performance.now() };
  }

  #sampleNode(pid: number): Sample {
    const mainThreadUs = this.#samplesMainThreads ? sampleMainThreadCpuUs(pid) : null;
    return { ...sampleProcess(pid), mainThreadUs: mainThreadUs ?? undefined };
  }

  /** Throws if no operation was acknowledged, unless that is a result: at rest, or under overload. */
  result(
    { before, after, external, clientsBefore, clientsAfter }: CountsAround = {
      before: {},
      after: {},
      external: [],
    },
    mayBeEmpty = false,
  ): WindowMeasurement {
    const [from, to] = [this.#from, this.#to];
    if (from === null || to === null) throw new Error('the window was not opened and closed');
    const seconds = (to.atMs - from.atMs) / 1000;
    if (this.#operations === 0 && !mayBeEmpty) {
      const why = this.#failure === null ? '' : `: ${this.#failure}`;
      throw new Error(`nothing was acknowledged within ${seconds.toFixed(1)} s${why}`);
    }
    const share = this.#allOperations === 0 ? 1 : this.#operations / this.#allOperations;
    const names = [...external, ...from.samples.keys()];
    const processes: ProcessUse[] = names.map((name) => ({
      name,
      role: name === LOAD ? LOAD : 'node',
      leads: after[name]?.leader === name,
      ...usageBetween(from.samples.get(name), to.samples.get(name)),
      loopDelayMs: null,
      counters:
        name === LOAD
          ? countersBetween(clientsBefore, clientsAfter, share)
          : countersBetween(countersOf(before[name]), countersOf(after[name]), share),
    }));
    return {
      seconds,
      operations: this.#operations,
      failed: this.#failed,
      failure: this.#failure,
      latenciesMs: this.#latencies,
      open: null,
      processes,
      terms: termChanges(before, after),
      ...machineCores(from, to, processes, seconds),
    };
  }
}

function usageBetween(from: Sample | undefined, to: Sample | undefined) {
  const between = (key: 'cpuUs' | 'mainThreadUs' | 'writtenBytes' | 'diskBytes') => {
    const [first, last] = [from?.[key], to?.[key]];
    return first === undefined || last === undefined ? null : last - first;
  };
  return {
    cpuUs: between('cpuUs'),
    mainThreadUs: between('mainThreadUs'),
    writtenBytes: between('writtenBytes'),
    diskBytes: between('diskBytes'),
    rssBytes: to?.rssBytes ?? null,
    peakBytes: to?.peakBytes ?? null,
  };
}

const countersOf = (node: NodeCounters | undefined): Counters | undefined =>
  node && { entries: node.applied, ...node.counters };

/** `share` is the window's part of all operations between the two readings. */
function countersBetween(
  before: Counters | undefined,
  after: Counters | undefined,
  share: number,
): Counters | null {
  if (before === undefined || after === undefined) return null;
  return Object.fromEntries(
    Object.entries(after).map(([name, value]) => [name, share * (value - (before[name] ?? 0))]),
  );
}

function termChanges(before: Counts, after: Counts): number {
  const highest = (counts: Counts) => Math.max(0, ...Object.values(counts).map(({ term }) => term));
  return Math.max(0, highest(after) - highest(before));
}

function machineCores(
  from: WindowBoundary,
  to: WindowBoundary,
  processes: readonly ProcessUse[],
  seconds: number,
) {
  if (from.machine === null || to.machine === null) return { othersCores: null, stealCores: null };
  const ours = processes.reduce((sum, { cpuUs }) => sum + (cpuUs ?? 0), 0);
  const busy = to.machine.busyUs - from.machine.busyUs - (to.idleCpuUs - from.idleCpuUs);
  const steal = to.machine.stealUs - from.machine.stealUs;
  // Both figures are multiples of a hundredth of a second, so the difference may be slightly negative.
  return {
    othersCores: Math.max(0, busy - ours) / 1e6 / seconds,
    stealCores: steal / 1e6 / seconds,
  };
}
