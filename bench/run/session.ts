/** A run from start to end, with its own directory, a stop signal for every process, and a time limit. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import process from 'node:process';
import type { BenchOptions } from '../arguments.ts';
import { ProcessSupervisor } from '../../scripts/lib/processes/supervisor.ts';
import { messageOf, UsageError } from '../../scripts/lib/flags.ts';
import { readHostInfo, readLoadAverage } from '../../scripts/lib/host/info.ts';
import type { MeasurementPlan } from '../reports/plan.ts';
import { EMPTY_REPORT_DATA, makeBenchResult, type BenchResult } from './result.ts';

const MINUTES = 60;

/** The returned signal aborts when the process is first asked to end. */
function stopOnSignals(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => controller.abort(new Error(`stopped by ${signal}`)));
  return controller.signal;
}

function makeRunDirectory(parent: string): string {
  try {
    return mkdtempSync(join(parent, 'tangaroa-bench-'));
  } catch (error) {
    throw new UsageError(`--directory: cannot write in ${parent}: ${messageOf(error)}`);
  }
}

/**
 * Runs the plan of a report. After a signal, it ends all processes, and returns the measurements that were complete.
 */
export async function runBenchmark(
  report: string,
  { pace, measure, notes: planNotes, minutes: planMinutes = MINUTES }: MeasurementPlan,
  { directory, minutes }: Pick<BenchOptions, 'directory' | 'minutes'>,
): Promise<BenchResult> {
  const stop = stopOnSignals();
  const machine = readHostInfo();
  const children = new ProcessSupervisor(stop);
  const own = makeRunDirectory(directory ?? tmpdir());
  const endMs = performance.now() + (minutes ?? planMinutes) * 60_000;
  const notes = new Set(planNotes);
  let wasLate = false;
  try {
    const findings = await measure({
      stop,
      children,
      directory: own,
      isLate: () => (wasLate ||= stop.aborted || performance.now() > endMs),
      msLeft: () => Math.max(0, endMs - performance.now()),
      note: (text) => void notes.add(text),
      log: (text) => void process.stderr.write(`${text}\n`),
    }).catch((error: unknown) => {
      if (stop.aborted) return EMPTY_REPORT_DATA;
      throw error;
    });
    const incomplete = stop.aborted ? 'interrupted' : wasLate ? 'time limit' : null;
    const ended = new Date().toISOString();
    const run = {
      report,
      machine,
      loadAtEnd: readLoadAverage(),
      directory: dirname(own),
      ended,
      pace,
      incomplete,
    } as const;
    return makeBenchResult({ ...findings, notes: [...notes, ...findings.notes] }, run);
  } finally {
    await children.end();
    rmSync(own, { recursive: true, force: true, maxRetries: 20 });
  }
}
