/** A closed loop keeps a number of operations in flight, and starts the next one as soon as one is answered. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { DriverClient } from '../contract.ts';
import type { OperationSource } from './sources.ts';
import type { MeasurementWindow } from './window.ts';

/** The pause after a failed operation, so that a cluster that is down is not flooded. */
const RETRY_PAUSE_MS = 50;

/** Runs until the window is over, or the source has no more operations. */
export async function runClosedLoop(
  clients: readonly DriverClient[],
  source: OperationSource,
  inFlight: number,
  window: MeasurementWindow,
): Promise<void> {
  await Promise.all(
    Array.from({ length: inFlight }, async (_, at) => {
      const client = clients[at % clients.length];
      if (client === undefined) throw new Error('no client');
      while (!window.isOver) {
        const call = source.next();
        if (call === null) return;
        const sentMs = performance.now();
        try {
          await call(client);
          // Counts an operation when it ends, so that rate and latency describe the same operations.
          window.acknowledged();
          if (window.isOpen) window.record(performance.now() - sentMs);
        } catch (error) {
          window.failed(error);
          await sleep(RETRY_PAUSE_MS);
        }
      }
    }),
  );
}
