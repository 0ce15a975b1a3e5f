/** The environment of a run: a Node process, or a page in a browser. */
import type { Digest } from '../../consensus/model/ids.ts';
import type { ScriptKinds } from './adversary/script.ts';
import type { World } from './world.ts';

export interface Programs {
  /** How many calls were answered. */
  readonly answered: number;
  /** Describes what the clients still wait for; empty once everything was answered. */
  readonly missing: readonly string[];
  resume(): void;
  pause(): void;
}

export interface Runtime {
  /** The fastest available SHA-256. */
  readonly digest: Digest;
  /** Resolves after all microtasks, including those that they start. */
  readonly settled: () => Promise<void>;
  /** Opens the etcd servers and clients; null if the plan has none. A browser cannot run them. */
  readonly openPrograms: (world: World) => Programs | null;
  /** Attack scripts, by the paths with which the plan names them. */
  readonly scripts?: ReadonlyMap<string, ScriptKinds>;
}
