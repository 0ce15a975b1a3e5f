/** A process of the client library that can be paused: it then runs no timer, and reads no frame. */
import type { TangaroaClient } from '../../../../src/client/client.ts';
import type { ClientClock, Transport } from '../../../../src/client/ports.ts';
import type { ClientId, Epoch } from '../../../../src/consensus/model/ids.ts';
import type { SimClientEnvironment } from '../clients/environment.ts';
import {
  openClientInSimulator,
  simulatedClientClock,
  simulatedTransport,
} from '../clients/library.ts';

export class PausableProcess {
  readonly library: TangaroaClient;
  readonly #world: SimClientEnvironment;
  /** What happens once the pause is over; null while the process runs. */
  #backlog: (() => void)[] | null = null;
  /** The time that the monotonic clock has missed. */
  #missedMs = 0;

  constructor(id: ClientId, world: SimClientEnvironment) {
    this.#world = world;
    const real = simulatedClientClock(world);
    const clock: ClientClock = {
      ...real,
      monotonicMs: () => real.monotonicMs() - this.#missedMs,
      defer: (callback) => real.defer(() => this.#whenRunning(callback)),
      every: (intervalMs, callback) =>
        real.every(intervalMs, () => {
          if (this.#backlog === null) callback();
        }),
    };
    const dial = simulatedTransport(id, world);
    const transport: Transport = (address, events, node) =>
      dial(
        address,
        {
          opened: () => this.#whenRunning(() => events.opened()),
          received: (frame) => this.#whenRunning(() => events.received(frame)),
          closed: (reason) => this.#whenRunning(() => events.closed(reason)),
        },
        node,
      );
    const epochs = world.history.proofsAfter(0 as Epoch);
    this.library = openClientInSimulator(id, world, { clock, transport }, epochs);
  }

  /** If `stopsClock`, as in a suspended machine, the process cannot notice the pause, and so goes on renewing its lock. */
  pause(ms: number, stopsClock: boolean): Promise<void> {
    const backlog: (() => void)[] = [];
    this.#backlog = backlog;
    return new Promise((resolve) =>
      this.#world.scheduler.after(ms, () => {
        if (stopsClock) this.#missedMs += ms;
        this.#backlog = null;
        for (const run of backlog) run();
        resolve();
      }),
    );
  }

  #whenRunning(run: () => void): void {
    if (this.#backlog === null) run();
    else this.#backlog.push(run);
  }
}
