/** Parties in virtual time. A world records all that each party gets, so that another world can replay it. */
import { setImmediate as settled } from 'node:timers/promises';
import type { TangaroaClient } from '../../src/client/client.ts';
import type { Clock } from '../../src/replica/ports.ts';
import { VirtualTimeScheduler } from '../../scripts/sim/simulator/scheduler.ts';
import { ClientParty } from './client-party.ts';
import { CLIENT, isNode, type Cluster, type PartyDeps } from './cluster.ts';
import { NodeParty } from './node-party.ts';

export interface Hop {
  readonly from: string;
  readonly to: string;
  readonly frame: Uint8Array;
  /** When the frame arrives. */
  readonly atMs: number;
}

interface Action {
  readonly atMs: number;
  readonly run: (world: World) => void;
}

/**
 * Within a millisecond, timers run first, then actions, then frames arrive. So a party sees them in the same order,
 * whether other parties run or their frames are replayed.
 */
const ACTION_PHASE_MS = 0.25;
const FRAME_PHASE_MS = 0.5;

export class World {
  readonly cluster: Cluster;
  /** The frames that were sent and not lost, in the order of their arrival. */
  readonly hops: Hop[] = [];
  readonly actions: Action[] = [];
  /** Which frames the network loses. */
  loses: (hop: Hop) => boolean = () => false;
  readonly #scheduler = new VirtualTimeScheduler();
  readonly #parties: (readonly [name: string, party: NodeParty | ClientParty])[] = [];
  readonly #downSinceMs = new Map<string, number>();
  readonly #startWallMs: number;

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.#startWallMs = cluster.epochs.current.header.timestamp + 5_000;
  }

  /** A client's name may occur several times, for processes that share its key. */
  static async of(cluster: Cluster, names: readonly string[]): Promise<World> {
    const world = new World(cluster);
    for (const name of names) await world.start(name);
    return world;
  }

  async start(name: string): Promise<void> {
    const deps: PartyDeps = {
      cluster: this.cluster,
      clock: this.#clock,
      send: (to, frame) => this.send(name, to, frame),
      downSinceMs: this.#downSinceMs,
    };
    const seed = name === CLIENT ? 0 : this.#parties.length;
    const party = isNode(name)
      ? await NodeParty.start(name, deps)
      : new ClientParty(name, seed, deps);
    this.#parties.push([name, party]);
  }

  get nowMs(): number {
    return Math.floor(this.#scheduler.nowMs);
  }

  readonly #clock: Clock = {
    now: () => ({ monotonicMs: this.nowMs, wallMs: this.#startWallMs + this.nowMs }),
    defer: (callback) => this.#scheduler.after(0, callback),
    every: (intervalMs, callback) => {
      let isOver = false;
      const tick = (): void => {
        if (isOver) return;
        this.#at(this.nowMs + intervalMs, tick);
        callback();
      };
      this.#at(this.nowMs + intervalMs, tick);
      return () => (isOver = true);
    },
  };

  #at(atMs: number, run: () => void): void {
    this.#scheduler.after(atMs - this.#scheduler.nowMs, run);
  }

  partiesNamed(name: string): readonly (NodeParty | ClientParty)[] {
    return this.#parties.flatMap(([each, party]) => (each === name ? [party] : []));
  }

  node(name: string): NodeParty | undefined {
    return this.partiesNamed(name).find((party) => party instanceof NodeParty);
  }

  send(from: string, to: string, frame: Uint8Array): void {
    const hop = { from, to, frame, atMs: this.nowMs + 1 };
    if (this.#downSinceMs.has(from) || this.#downSinceMs.has(to) || this.loses(hop)) return;
    this.hops.push(hop);
    this.deliver(hop);
  }

  deliver({ from, to, frame, atMs }: Hop): void {
    for (const party of this.partiesNamed(to))
      this.#at(atMs + FRAME_PHASE_MS, () => party.receive(from, frame));
  }

  /** Does something that is not a frame. A replay repeats it. */
  act(run: Action['run'], atMs: number = this.nowMs + 1): void {
    this.actions.push({ atMs, run });
    this.#at(atMs + ACTION_PHASE_MS, () => run(this));
  }

  /** Begins a call in every process of a client. */
  call(call: (client: TangaroaClient) => Promise<unknown>, name: string = CLIENT): void {
    this.act((world) => {
      for (const party of world.partiesNamed(name))
        if (party instanceof ClientParty) party.call(call);
    });
  }

  crash(node: string): void {
    this.act((world) => world.#downSinceMs.set(node, world.nowMs));
  }

  async run(ms: number): Promise<void> {
    const endMs = this.nowMs + ms;
    this.#at(endMs, () => undefined);
    while ((this.#scheduler.nextMs ?? Infinity) <= endMs) {
      this.#scheduler.step();
      await settled();
    }
  }
}
