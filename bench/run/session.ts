/** A run from start to end, with its own directory, a stop signal for every process, and a time limit. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { Children } from '../cluster/children.ts';
import { describeMachine, loadNow } from '../machine/machine.ts';
import type { Plan } from '../reports/plan.ts';
import { makeResult } from './result.ts';
import type { Result } from './result.ts';

const MINUTES = 60;
/** `--quick` promises to end in time on a slow machine, too. */
const QUICK_MINUTES = 1.5;

export class Stopped extends Error {}

/** Aborts at the first signal. */
function stopOnSignals(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => controller.abort(new Stopped(`stopped by ${signal}`)));
  return controller.signal;
}

/**
 * @param report its name
 * @throws Stopped after a signal, when all processes and the directory are gone
 */
export async function runSession(
  report: string,
  { pace, measure }: Plan,
  {
    directory,
    minutes,
    quick,
  }: { directory: string | null; minutes: number | null; quick: boolean },
): Promise<Result> {
  const stop = stopOnSignals();
  const machine = describeMachine();
  const children = new Children(stop);
  const own = mkdtempSync(join(directory ?? tmpdir(), 'tangaroa-bench-'));
  const endMs = performance.now() + (minutes ?? (quick ? QUICK_MINUTES : MINUTES)) * 60_000;
  const isLate = () => performance.now() > endMs;
  try {
    const findings = await measure({
      stop,
      children,
      directory: own,
      isLate,
      say: (text) => void process.stderr.write(`${text}\n`),
    });
    const ended = new Date().toISOString();
    const run = { report, machine, loadAtEnd: loadNow(), ended, pace, isLate: isLate() };
    return makeResult(findings, run);
  } catch (error) {
    stop.throwIfAborted();
    throw error;
  } finally {
    await children.end();
    rmSync(own, { recursive: true, force: true, maxRetries: 20 });
  }
}
