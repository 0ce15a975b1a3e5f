/**
 * A simulation that the user watches and changes. Each action is applied to both clusters at the same time. If the user
 * acts at an earlier moment, the simulation is replayed from its start to that moment, and later actions are discarded.
 */
import type { SimRuntime } from '../../sim/simulator/runtime.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import { PlaygroundCluster } from './cluster.ts';
import type {
  PlaygroundAction,
  StartAttackAction,
  PlaygroundSetup,
  TimedPlaygroundAction,
} from './setup.ts';

export interface PlaygroundRunOptions {
  readonly setup: PlaygroundSetup;
  readonly protocols: readonly ProtocolName[];
  readonly runtime: SimRuntime;
  /** The actions that are known in advance. An attack that is not listed here forces a replay from the start. */
  readonly planned?: readonly PlaygroundAction[];
}

export class PlaygroundRun {
  readonly #options: PlaygroundRunOptions;
  #clusters: readonly PlaygroundCluster[] = [];
  #actions: readonly TimedPlaygroundAction[] = [];
  #nowMs = 0;

  constructor(options: PlaygroundRunOptions) {
    this.#options = options;
    this.#begin(options.planned ?? []);
  }

  #begin(planned: readonly PlaygroundAction[]): void {
    const { setup, protocols, runtime } = this.#options;
    const lies = planned.filter((action): action is StartAttackAction => action.type === 'lie');
    this.#clusters = protocols.map(
      (protocol) => new PlaygroundCluster(setup, protocol, lies, runtime),
    );
    this.#nowMs = 0;
  }

  get setup(): PlaygroundSetup {
    return this.#options.setup;
  }

  get clusters(): readonly PlaygroundCluster[] {
    return this.#clusters;
  }

  get actions(): readonly TimedPlaygroundAction[] {
    return this.#actions;
  }

  /** The time up to which the run was simulated. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** Simulates up to `toMs`, or until `isEnough` returns true. Returns whether `isEnough` stopped it. */
  async advance(toMs: number, isEnough: () => boolean = () => false): Promise<boolean> {
    // At the start, let the nodes finish reading their disks before any event runs.
    if (this.#nowMs === 0) await this.#options.runtime.settled();
    for (;;) {
      const nextMs = Math.min(...this.#clusters.map((cluster) => cluster.nextMs));
      if (nextMs > toMs) {
        this.#nowMs = Math.max(this.#nowMs, toMs);
        return false;
      }
      for (const cluster of this.#clusters)
        if (cluster.nextMs === nextMs) await cluster.runTo(nextMs);
      this.#nowMs = nextMs;
      if (isEnough()) return true;
    }
  }

  /** Applies an action at a time that was already simulated. */
  async act(action: PlaygroundAction, atMs: number = this.#nowMs): Promise<void> {
    const before = this.#actions.filter((earlier) => earlier.atMs <= atMs);
    const isNow = atMs === this.#nowMs && before.length === this.#actions.length;
    if (!isNow || !this.#clusters.every((cluster) => cluster.supports(action)))
      await this.#replay(before, action, atMs);
    this.#actions = [...before, { atMs, action }];
    for (const cluster of this.#clusters) await cluster.act(action, atMs);
  }

  async #replay(
    before: readonly TimedPlaygroundAction[],
    next: PlaygroundAction,
    atMs: number,
  ): Promise<void> {
    this.#begin([...before.map(({ action }) => action), next]);
    for (const earlier of before) {
      await this.advance(earlier.atMs);
      for (const cluster of this.#clusters) await cluster.act(earlier.action, earlier.atMs);
    }
    await this.advance(atMs);
  }
}
