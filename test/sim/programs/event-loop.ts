/**
 * The event loop of a program in simulated time, with the phases of Node.js: timers, sockets, and `setImmediate`. The
 * client's links take their real turns (L2).
 */
import type { ClientClock, Transport } from '../../../src/client/ports.ts';
import { ProgramClock, ReceiveTurns } from '../../../src/network/receive-turns.ts';
import type { SimCluster } from '../../../scripts/sim/simulator/cluster.ts';
import { simulatedClientClock } from '../../../scripts/sim/simulator/clients/library.ts';

/** A program begins its calls at this interval. A busy one computes for all of it. */
export const SLICE_MS = 200;
/** `ws` parses a read whole. Node.js reads a socket up to 32 times in a turn, unless it is paused. */
const READ = { bytes: 65_536, perTurn: 32 };

export type Activity = 'idle' | 'busy in timers' | 'busy in callbacks';

interface Socket {
  isPaused: boolean;
  readonly arrived: { readonly bytes: number; readonly parse: () => void }[];
}

export class SimEventLoop {
  readonly clock: ClientClock;
  /** The program's own work, at the start of each slice. */
  onSlice = (): void => undefined;
  /** The frames that have arrived, and that the client has not got yet. */
  waitingFrames = 0;
  readonly #world: SimCluster;
  readonly #programClock: ProgramClock;
  readonly #timers = new Set<() => void>();
  readonly #sockets: Socket[] = [];
  readonly #immediates: (() => void)[] = [];
  #activity: Activity = 'idle';
  #wake = (): void => undefined;

  constructor(world: SimCluster) {
    this.#world = world;
    const clock = simulatedClientClock(world);
    const defer = (callback: () => void): void => {
      this.#immediates.push(callback);
      this.#wake();
    };
    this.#programClock = new ProgramClock(clock.monotonicMs, defer);
    this.clock = {
      ...clock,
      defer,
      every: (ms, callback) => {
        const stop = clock.every(ms, () => {
          this.#timers.add(callback);
          this.#wake();
        });
        return () => {
          stop();
          this.#timers.delete(callback);
        };
      },
    };
    this.clock.every(SLICE_MS, () => {
      if (this.#activity === 'idle') this.onSlice();
    });
    void this.#run();
  }

  begin(activity: Activity, onSlice: () => void): void {
    this.#activity = activity;
    this.onSlice = onSlice;
  }

  /** Lets the events of a transport wait for this loop. */
  wrap(transport: Transport): Transport {
    return (address, events, ...rest) => {
      const socket: Socket = { isPaused: false, arrived: [] };
      this.#sockets.push(socket);
      const turns = new ReceiveTurns(
        { pause: () => (socket.isPaused = true), resume: () => (socket.isPaused = false) },
        this.#programClock,
      );
      const arrive = (bytes: number, parse: () => void): void => {
        socket.arrived.push({ bytes, parse });
        this.#wake();
      };
      const received = (frame: Uint8Array): void => {
        this.waitingFrames++;
        arrive(frame.length, () =>
          turns.run(frame.length, () => {
            this.waitingFrames--;
            events.received(frame);
          }),
        );
      };
      const opened = (): void => arrive(0, () => events.opened());
      const closed = (reason: string): void =>
        arrive(0, () => turns.afterWaiting(() => events.closed(reason)));
      const connection = transport(address, { opened, received, closed }, ...rest);
      const send = (frame: Uint8Array): void => {
        turns.onSent();
        connection.send(frame);
      };
      return { ...connection, send };
    };
  }

  async #run(): Promise<void> {
    for (;;) {
      for (const timer of [...this.#timers])
        if (this.#timers.delete(timer)) await this.#call(timer);
      if (this.#activity === 'busy in timers') await this.#compute();
      for (const socket of this.#sockets)
        for (let reads = 0; reads < READ.perTurn && isReadable(socket); reads++)
          await this.#call(() => read(socket));
      for (const immediate of this.#immediates.splice(0)) await this.#call(immediate);
      if (this.#activity === 'busy in callbacks') await this.#compute();
      const hasWork =
        this.#timers.size + this.#immediates.length > 0 || this.#sockets.some(isReadable);
      if (this.#activity === 'idle' && !hasWork)
        await new Promise<void>((wake) => (this.#wake = wake));
    }
  }

  #compute(): Promise<void> {
    return this.#call(this.onSlice, SLICE_MS);
  }

  /** The scheduler settles all promises before its next event, as Node.js does before the next callback. */
  #call(callback: () => void, ms = 0): Promise<void> {
    callback();
    return new Promise((next) => this.#world.scheduler.after(ms, next));
  }
}

function isReadable({ isPaused, arrived }: Socket): boolean {
  return !isPaused && arrived.length > 0;
}

function read({ arrived }: Socket): void {
  for (let bytes = 0; bytes < READ.bytes;) {
    const next = arrived.shift();
    if (next === undefined) return;
    bytes += next.bytes;
    next.parse();
  }
}
