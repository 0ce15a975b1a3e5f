/** The environment of a run: a Node process, or a page in a browser. */
import type { HashFunction } from '../../consensus/model/ids.ts';
import type { ScriptAttacksByProtocol } from './adversary/script.ts';
import type { SimCluster } from './world.ts';

export interface EtcdWorkload {
  readonly answered: number;
  /** Describes what the clients still wait for; empty once everything was answered. */
  readonly missing: readonly string[];
  resume(): void;
  pause(): void;
}

export interface SimRuntime {
  /** The fastest available SHA-256. */
  readonly digest: HashFunction;
  /** Resolves after all microtasks, including those that they start. */
  readonly settled: () => Promise<void>;
  /** Opens the etcd servers and clients; null if the plan has none. A browser cannot run them. */
  readonly openPrograms: (world: SimCluster) => EtcdWorkload | null;
  /** Attack scripts, by the paths with which the plan names them. */
  readonly scripts?: ReadonlyMap<string, ScriptAttacksByProtocol>;
}
