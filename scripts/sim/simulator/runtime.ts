/** The environment of a run: a Node process, or a page in a browser. */
import type { SimCluster, SimClusterDeps } from './cluster.ts';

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
