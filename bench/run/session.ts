/** A run from start to end, with its own directory, a stop signal for every process, and a time limit. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { ProcessSupervisor } from '../cluster/supervisor.ts';
import { readHostInfo, readLoadAverage } from '../machine/machine.ts';
import type { MeasurementPlan } from '../reports/plan.ts';
import { makeBenchResult } from './result.ts';
import type { BenchResult } from './result.ts';

const MINUTES = 60;
/** `--quick` must end within two minutes on a slow machine, too. */
const QUICK_MINUTES = 1.5;

export class InterruptedError extends Error {}

/** The returned signal aborts when the process is first asked to end. */
function stopOnSignals(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => controller.abort(new InterruptedError(`stopped by ${signal}`)));
  return controller.signal;
}

/**
 * Runs the plan of a report. After a signal, it ends all processes, deletes its directory, and throws
 * `InterruptedError`.
 */
export async function runBenchmark(
  report: string,
  { pace, measure }: MeasurementPlan,
  {
    directory,
    minutes,
    quick,
  }: { directory: string | null; minutes: number | null; quick: boolean },
): Promise<BenchResult> {
  const stop = stopOnSignals();
  const machine = readHostInfo();
  const children = new ProcessSupervisor(stop);
  const own = mkdtempSync(join(directory ?? tmpdir(), 'tangaroa-bench-'));
  const endMs = performance.now() + (minutes ?? (quick ? QUICK_MINUTES : MINUTES)) * 60_000;
  const isLate = () => performance.now() > endMs;
  try {
    const findings = await measure({
      stop,
      children,
      directory: own,
      isLate,
      log: (text) => void process.stderr.write(`${text}\n`),
    });
    const ended = new Date().toISOString();
    const run = { report, machine, loadAtEnd: readLoadAverage(), ended, pace, isLate: isLate() };
    return makeBenchResult(findings, run);
  } catch (error) {
    stop.throwIfAborted();
    throw error;
  } finally {
    await children.end();
    rmSync(own, { recursive: true, force: true, maxRetries: 20 });
  }
}
