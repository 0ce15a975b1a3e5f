/** Runs a steady load against four honest simulated nodes, and measures what a call costs. */
import { Random } from '../../../src/base/random.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import type { Transport } from '../../../src/client/ports.ts';
import type { ClientId, NodeId } from '../../../src/consensus/model/ids.ts';
import {
  openClientInSimulator,
  simulatedClientClock,
  simulatedTransport,
} from '../../../scripts/sim/simulator/clients/library.ts';
import { reconfigurationPlanWith } from '../faultless-cluster.ts';
import { HOP_MS, TimedCluster } from '../timed-cluster.ts';

export interface SteadyLoad {
  readonly clients: number;
  /** The callers of each client; default: one. */
  readonly callers?: number;
  /** A caller begins a call at about this interval, but only after its last one has ended. */
  readonly everyMs: number;
  readonly call: (client: TangaroaClient, key: string, turn: number) => Promise<unknown>;
  /** How long a Response takes between nodes. A long time stands for busy nodes. */
  readonly responseMs?: number;
  /** The one-way delays between the clients and n1 to n4. */
  readonly delaysMs?: readonly number[];
}

export const COST_NAMES = ['frames', 'signatures', 'entries', 'ms', 'failures'] as const;
/** The averages for one call. */
export type CallCosts = Readonly<Record<(typeof COST_NAMES)[number], number>>;

const WARM_UP_MS = 4_000;

export class SteadyRun {
  readonly timed: TimedCluster;
  /** Is added to the delay of each frame between a client and a node. */
  extraDelayMs = 0;
  readonly #load: SteadyLoad;
  #programsResumeMs = 0;
  readonly #totals = { calls: 0, frames: 0, ms: 0, failures: 0 };

  constructor(load: SteadyLoad) {
    this.#load = load;
    this.timed = new TimedCluster({ clients: load.clients, changes: reconfigurationPlanWith() });
    const nodes: readonly string[] = this.timed.world.nodeIds;
    this.timed.delay = (hop) => {
      this.#totals.frames++;
      const [from, to] = [nodes.indexOf(hop.from), nodes.indexOf(hop.to)];
      if (from < 0 || to < 0)
        return (load.delaysMs?.[Math.max(from, to)] ?? HOP_MS) + this.extraDelayMs;
      const isSlow = load.responseMs !== undefined && hop.kind === 'append-entries-response';
      return isSlow ? load.responseMs : HOP_MS;
    };
  }

  /** Starts the nodes, calls `beforePrograms`, starts the programs, and lets them warm up. */
  async start(beforePrograms?: (run: SteadyRun) => void): Promise<this> {
    for (const unused of await this.timed.open()) await unused.close();
    await this.run(500);
    beforePrograms?.(this);
    const random = new Random(1);
    for (const id of this.timed.clientIds) {
      const client = this.#openClient(id as ClientId);
      for (let caller = 0; caller < (this.#load.callers ?? 1); caller++)
        void this.#callRepeatedly(client, id, random.fork());
    }
    await this.run(WARM_UP_MS);
    return this;
  }

  async run(ms: number): Promise<void> {
    await this.timed.world.run(this.timed.nowMs + ms, () => false);
  }

  async pauseNodes(ids: readonly string[], ms: number): Promise<void> {
    const nodes = ids.map((id) => this.timed.world.node(id as NodeId));
    for (const node of nodes) node.pause();
    await this.run(ms);
    for (const node of nodes) node.resume();
  }

  async restartNodes(ids: readonly string[], downMs: number): Promise<void> {
    const nodes = ids.map((id) => this.timed.world.node(id as NodeId));
    for (const node of nodes) node.crash(new Random(1));
    await this.run(downMs);
    for (const node of nodes) node.start();
  }

  /** For this time, the programs read no frame, run no timer, and begin no call. */
  pausePrograms(ms: number): void {
    this.#programsResumeMs = this.timed.nowMs + ms;
  }

  async measure(windowMs: number): Promise<CallCosts> {
    const before = this.#readTotals();
    await this.run(windowMs);
    const after = this.#readTotals();
    const calls = after.calls - before.calls;
    const costs = COST_NAMES.map((name) => [name, (after[name] - before[name]) / calls] as const);
    return Object.fromEntries(costs) as CallCosts;
  }

  #readTotals(): CallCosts & { readonly calls: number } {
    const { world, states } = this.timed;
    const signatures = world.nodes.map((node) => node.poll()?.counters.signatures ?? NaN);
    return {
      ...this.#totals,
      signatures: signatures.reduce((sum, count) => sum + count),
      entries: Math.max(...states.map(({ applied }) => applied)),
    };
  }

  #whenProgramsRun(action: () => void): void {
    const leftMs = this.#programsResumeMs - this.timed.nowMs;
    if (leftMs > 0) this.timed.world.scheduler.after(leftMs, action);
    else action();
  }

  #openClient(id: ClientId): TangaroaClient {
    const { world } = this.timed;
    const [clock, dial] = [simulatedClientClock(world), simulatedTransport(id, world)];
    const transport: Transport = (address, events, ...rest) => {
      const received = (frame: Uint8Array): void =>
        this.#whenProgramsRun(() => events.received(frame));
      return dial(address, { ...events, received }, ...rest);
    };
    const every: typeof clock.every = (ms, tick) =>
      clock.every(ms, () => {
        if (this.timed.nowMs >= this.#programsResumeMs) tick();
      });
    return openClientInSimulator(id, world, { transport, clock: { ...clock, every } });
  }

  async #callRepeatedly(client: TangaroaClient, key: string, random: Random): Promise<never> {
    const { timed } = this;
    const { call, everyMs } = this.#load;
    for (let turn = random.below(100); ; turn++) {
      const beganMs = timed.nowMs;
      await call(client, key, turn).catch(() => this.#totals.failures++);
      this.#totals.calls++;
      this.#totals.ms += timed.nowMs - beganMs;
      const nextMs = beganMs + (everyMs >> 1) + random.below(everyMs + 1);
      await new Promise<void>((resume) =>
        timed.world.scheduler.after(Math.max(0, nextMs - timed.nowMs), () =>
          this.#whenProgramsRun(resume),
        ),
      );
    }
  }
}
