/** The measured stretch of time: counts the acknowledged operations, and the resources that all processes used. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Driver, NodeCounts, Proc } from '../contract.ts';
import { summarizeLatency } from '../figures/statistics.ts';
import type { Latency } from '../figures/statistics.ts';
import { resetPeak, sampleMachine, sampleProcess } from '../machine/proc.ts';
import type { ProcSample } from '../machine/proc.ts';

type Counts = Readonly<Record<string, NodeCounts>>;

/** what one process used; null where nobody tells */
interface ProcessUse {
  name: string;
  role: 'node' | 'load';
  /** at the end */
  leads: boolean;
  cpuUs: number | null;
  writtenBytes: number | null;
  diskBytes: number | null;
  rssBytes: number | null;
  peakBytes: number | null;
  loopDelayMs: number | null;
  counters: Readonly<Record<string, number>> | null;
}

/** one row in one round */
export interface Measurement {
  seconds: number;
  /** acknowledged in them */
  operations: number;
  perSecond: number;
  failed: number;
  /** what the first that failed said */
  failure: string | null;
  /** null where nothing was asked for */
  latency: Latency | null;
  open: { unanswered: number; due: number; latenessP99Ms: number } | null;
  processes: readonly ProcessUse[];
  /** how often the term changed */
  terms: number;
  othersCores: number | null;
  stealCores: number | null;
}

interface Mark {
  atMs: number;
  machine: ReturnType<typeof sampleMachine>;
  counts: Promise<Counts>;
  samples: Map<string, Sample>;
}

type Sample = Partial<ProcSample> | null;

/** Node reports the CPU time of its own process on every system, not only on Linux. */
function sampleLoad(): Sample {
  const { user, system } = process.cpuUsage();
  return { ...sampleProcess(process.pid), cpuUs: user + system };
}

/** The name of the load generator in the list of processes. */
const LOAD = 'load';

export class Window {
  #driver: Driver;
  #processes: readonly Proc[];
  #from: Mark | null = null;
  #to: Mark | null = null;
  #latencies: number[] = [];
  #operations = 0;
  #failed = 0;
  #failure: string | null = null;
  #isRest = false;

  constructor(driver: Driver, processes: readonly Proc[]) {
    this.#driver = driver;
    this.#processes = processes;
  }

  get isOpen(): boolean {
    return this.#from !== null && this.#to === null;
  }

  get isOver(): boolean {
    return this.#to !== null;
  }

  /** When the window began, by `performance.now()`; Infinity before. */
  get fromMs(): number {
    return this.#from?.atMs ?? Infinity;
  }

  get toMs(): number {
    return this.#to?.atMs ?? Infinity;
  }

  begin(): void {
    for (const { pid } of this.#processes) resetPeak(pid);
    this.#from = this.#mark();
  }

  end(): void {
    this.#to = this.#mark();
  }

  /** Accepts a window without operations. */
  expectNothing(): void {
    this.#isRest = true;
  }

  /** Resolves when at least one operation was acknowledged, or after `ms`. */
  async something(ms: number): Promise<void> {
    const untilMs = performance.now() + ms;
    while (this.#operations === 0 && !this.#isRest && performance.now() < untilMs) await sleep(10);
  }

  /** Counts an operation that was acknowledged within the window. */
  acknowledged(): void {
    this.#operations++;
  }

  record(latencyMs: number): void {
    this.#latencies.push(latencyMs);
  }

  failed(error: unknown): void {
    this.#failed++;
    this.#failure ??= error instanceof Error ? error.message : String(error);
  }

  #mark(): Mark {
    const samples = new Map<string, Sample>(
      this.#processes.map(({ name, pid }) => [name, sampleProcess(pid)]),
    );
    samples.set(LOAD, sampleLoad());
    const counts = this.#driver.counts();
    return { samples, counts, machine: sampleMachine(), atMs: performance.now() };
  }

  /** @throws where nothing was acknowledged */
  async result(open: Measurement['open'] = null): Promise<Measurement> {
    const [from, to] = [this.#from, this.#to];
    if (from === null || to === null) throw new Error('the window was not opened and closed');
    const seconds = (to.atMs - from.atMs) / 1000;
    if (this.#operations === 0 && !this.#isRest) {
      const why = this.#failure === null ? '' : `: ${this.#failure}`;
      throw new Error(`nothing was acknowledged within ${seconds.toFixed(1)} s${why}`);
    }
    const [before, after] = [await from.counts, await to.counts];
    const processes: ProcessUse[] = [...from.samples.keys()].map((name) => ({
      name,
      role: name === LOAD ? LOAD : 'node',
      leads: after[name]?.leader === name,
      ...used(from.samples.get(name), to.samples.get(name)),
      loopDelayMs: null,
      counters: countersBetween(before[name], after[name]),
    }));
    const cores = machineCores(from, to, processes, seconds);
    return {
      seconds,
      operations: this.#operations,
      perSecond: this.#operations / seconds,
      failed: this.#failed,
      failure: this.#failure,
      latency: this.#latencies.length === 0 ? null : summarizeLatency(this.#latencies),
      open,
      processes,
      terms: termChanges(before, after),
      ...cores,
    };
  }
}

function used(from: Sample | undefined, to: Sample | undefined) {
  const between = (key: 'cpuUs' | 'writtenBytes' | 'diskBytes') => {
    const [first, last] = [from?.[key], to?.[key]];
    return first === undefined || last === undefined ? null : last - first;
  };
  return {
    cpuUs: between('cpuUs'),
    writtenBytes: between('writtenBytes'),
    diskBytes: between('diskBytes'),
    rssBytes: to?.rssBytes ?? null,
    peakBytes: to?.peakBytes ?? null,
  };
}

function countersBetween(
  before: NodeCounts | undefined,
  after: NodeCounts | undefined,
): Record<string, number> | null {
  if (before === undefined || after === undefined) return null;
  const counters: Record<string, number> = { entries: after.applied - before.applied };
  for (const [name, value] of Object.entries(after.counters))
    counters[name] = value - (before.counters[name] ?? 0);
  return counters;
}

function termChanges(before: Counts, after: Counts): number {
  const highest = (counts: Counts) => Math.max(0, ...Object.values(counts).map(({ term }) => term));
  return Math.max(0, highest(after) - highest(before));
}

function machineCores(from: Mark, to: Mark, processes: readonly ProcessUse[], seconds: number) {
  if (from.machine === null || to.machine === null) return { othersCores: null, stealCores: null };
  const ours = processes.reduce((sum, { cpuUs }) => sum + (cpuUs ?? 0), 0);
  const busy = to.machine.busyUs - from.machine.busyUs;
  const steal = to.machine.stealUs - from.machine.stealUs;
  // Both figures are multiples of a hundredth of a second, so the difference may be slightly negative.
  return {
    othersCores: Math.max(0, busy - ours) / 1e6 / seconds,
    stealCores: steal / 1e6 / seconds,
  };
}
