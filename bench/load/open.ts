/**
 * An open loop: operations become due at a fixed rate, whether or not earlier ones were answered. Latency counts from
 * then on, so a system that stalls is charged for every operation that had to wait (no coordinated omission).
 * An operation succeeds only if it is answered within its timeout, so beyond the capacity the loop shows the useful
 * throughput.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { DriverClient } from '../contract.ts';
import { percentile } from '../../scripts/lib/figures/statistics.ts';
import type { WindowMeasurement } from './measurement.ts';
import type { OperationSource } from './sources.ts';
import type { MeasurementWindow } from './window.ts';

/** About as long as a web server waits for its store. */
export const OPEN_LOOP_TIMEOUT_MS = 3_000;
/** The most operations in memory. Further ones fail unsent, because sent later they would all miss their timeout. */
const OUTSTANDING_MAX = 65_536;
/** How often the generator wakes up. The report includes its own lateness. */
const WAKE_MS = 1;
/** How long to wait for answers after the end. */
const DRAIN_MS = 10_000;

interface OpenLoad {
  perSecond: number;
  clients: readonly DriverClient[];
  source: OperationSource;
  timeoutMs?: number;
}

/** When operation number `at` is due, in ms since the start. The first operation has number 0. */
export function operationDueMs(perSecond: number, at: number): number {
  return (at * 1000) / perSecond;
}

/** The number of operations that are due within `elapsedMs`, including the one at time 0. */
export function countOperationsDue(perSecond: number, elapsedMs: number): number {
  if (elapsedMs < 0) return 0;
  // Rounding errors can put the quotient slightly below an integer.
  const exact = (elapsedMs * perSecond) / 1000;
  const near = Math.round(exact);
  return (operationDueMs(perSecond, near) <= elapsedMs ? near : Math.floor(exact)) + 1;
}

/** Runs until the window is over and its operations are answered, or `DRAIN_MS` after. */
export async function runOpenLoop(
  { perSecond, clients, source, timeoutMs = OPEN_LOOP_TIMEOUT_MS }: OpenLoad,
  window: MeasurementWindow,
): Promise<WindowMeasurement['open']> {
  const startMs = performance.now();
  /** The due times of the operations that have no response yet. */
  const outstanding = new Set<number>();
  const latenessMs: number[] = [];
  let issued = 0;
  let inTime = 0;
  let hasSentAll = true;

  const answered = (dueMs: number) => {
    if (performance.now() - dueMs > timeoutMs)
      return window.failed(`answered later than ${timeoutMs} ms after it was due`);
    window.acknowledged();
    if (window.isOpen && isWithin(dueMs, window)) inTime++;
  };
  /** Called for successes and failures. A failed operation has waited at least until now. */
  const settle = (dueMs: number) => {
    outstanding.delete(dueMs);
    if (isWithin(dueMs, window)) window.record(performance.now() - dueMs);
  };
  const issue = () => {
    const dueMs = startMs + operationDueMs(perSecond, issued);
    const client = clients[issued++ % clients.length];
    const call = source.next();
    if (client === undefined || call === null) throw new Error('nothing to do');
    outstanding.add(dueMs);
    if (window.isOpen) latenessMs.push(performance.now() - dueMs);
    call(client)
      .then(
        () => answered(dueMs),
        (error) => window.failed(error),
      )
      .finally(() => settle(dueMs));
  };

  const issueDue = () => {
    const due = countOperationsDue(perSecond, Math.min(performance.now(), window.toMs) - startMs);
    while (issued < due && outstanding.size < OUTSTANDING_MAX) issue();
    if (issued >= due) return;
    window.failed(`not sent, because ${OUTSTANDING_MAX} operations were outstanding`, due - issued);
    issued = due;
    hasSentAll = false;
  };

  while (!window.isOver) {
    issueDue();
    await sleep(WAKE_MS);
  }
  issueDue();
  await drain(outstanding);
  if (!hasSentAll || outstanding.size > 0) window.discardLatencies();

  latenessMs.sort((a, b) => a - b);
  const due = dueIn(perSecond, startMs, window);
  return {
    due,
    unanswered: due - inTime,
    latenessP99Ms: latenessMs.length === 0 ? 0 : percentile(latenessMs, 99),
  };
}

function isWithin(dueMs: number, window: MeasurementWindow): boolean {
  return dueMs >= window.fromMs && dueMs < window.toMs;
}

function dueIn(perSecond: number, startMs: number, window: MeasurementWindow): number {
  return (
    countOperationsDue(perSecond, window.toMs - startMs) -
    countOperationsDue(perSecond, window.fromMs - startMs)
  );
}

async function drain(outstanding: ReadonlySet<number>): Promise<void> {
  const untilMs = performance.now() + DRAIN_MS;
  while (outstanding.size > 0 && performance.now() < untilMs) await sleep(10);
}
