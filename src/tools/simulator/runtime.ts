/** The environment of a run: a Node process, or a page in a browser. */
import type { HashFunction } from '../../consensus/model/ids.ts';
import type { ScriptedAttack } from './adversary/script.ts';
import type { SimCluster } from './cluster.ts';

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
  /** Resolves once the microtask queue is empty. */
  readonly settled: () => Promise<void>;
  /** Opens the etcd servers and clients; null if the plan has none. A browser cannot run them. */
  readonly openPrograms: (world: SimCluster) => EtcdWorkload | null;
  /** The user's attack scripts, keyed by the file path that the plan uses as the attack's name. */
  readonly scripts?: ReadonlyMap<string, ScriptedAttack>;
}
