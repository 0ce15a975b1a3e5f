/** The environment of a run: a Node process, or a page in a browser. */
import type { SimCluster, SimClusterDeps } from './cluster.ts';
import type { SimMode, SimPlan } from './plan.ts';

export interface EtcdWorkload {
  readonly answered: number;
  /** Describes what the clients still wait for; empty once everything was answered. */
  readonly missing: readonly string[];
  resume(): void;
  pause(): void;
}

export interface SimRuntime extends SimClusterDeps {
  /** Opens the etcd servers and clients; null if the plan has none. A browser cannot run them. */
  readonly openPrograms: (world: SimCluster) => EtcdWorkload | null;
}

/** The part of a `SimRunResult` that only the mode knows. */
export interface ClusterOutcome {
  readonly faults?: ReadonlyMap<string, number>;
  /** The calls of clients other than `world.clients`. */
  readonly answered?: number;
  readonly healedMs?: number;
  readonly boundMs?: number;
}

/** What a mode gets to run a seed. */
export interface SeedContext {
  readonly seed: number;
  readonly mode: SimMode;
  readonly plan: SimPlan;
  readonly runtime: SimRuntime;
  /**
   * Calls `run` with a new cluster, and adds the outcome to the seed's result. A mode that runs several clusters passes
   * each as a variant, with the mode that replays only this one.
   */
  readonly play: (
    run: (world: SimCluster) => Promise<ClusterOutcome>,
    variant?: { readonly world: SimCluster; readonly mode: SimMode },
  ) => Promise<void>;
}
