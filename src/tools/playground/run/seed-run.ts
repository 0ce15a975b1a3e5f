/**
 * Reproduces a seed of `npm run sim` in the page, with the same plan, faults and traitors. A browser cannot run the
 * etcd servers, so they are left out.
 */
import type { ClientId } from '../../../consensus/model/ids.ts';
import { nodeAt } from '../../simulator/network.ts';
import { drawPlan, type Fixed } from '../../simulator/plan.ts';
import { replayOf, runSeed, SimFailure } from '../../simulator/run.ts';
import type { Outcome } from '../../simulator/run.ts';
import type { Runtime } from '../../simulator/runtime.ts';
import type { World } from '../../simulator/world.ts';
import type { ProtocolName } from '../../../wire/protocol.ts';
import { Watcher } from './watcher.ts';

export class SeedRun {
  readonly protocol: ProtocolName;
  /** The command that reproduces this run. */
  readonly replay: string;
  readonly watcher: Watcher;
  readonly #world: World;
  /** Resolves with the result when the run has ended. */
  readonly outcome: Promise<Outcome | SimFailure>;
  isOver = false;

  /** The run starts at once, and continues in the background. */
  constructor(seed: number, wanted: Fixed, runtime: Runtime) {
    const hasEtcd = drawPlan(seed, wanted).etcd !== null;
    const fixed = hasEtcd ? { ...wanted, without: [...wanted.without, 'etcd'] } : wanted;
    this.replay = replayOf(seed, fixed);
    const begun: { world?: World; watcher?: Watcher } = {};
    this.outcome = runSeed(seed, runtime, fixed, (world) => {
      begun.world = world;
      begun.watcher = watch(world);
    }).catch((error: unknown) => {
      if (error instanceof SimFailure) return error;
      throw error;
    });
    this.protocol = fixed.protocol;
    this.#world = begun.world as World;
    this.watcher = begun.watcher as Watcher;
    this.outcome.then(
      () => (this.isOver = true),
      () => (this.isOver = true),
    );
  }

  /** The time up to which the run was simulated. */
  get nowMs(): number {
    return this.#world.scheduler.nowMs;
  }
}

function watch(world: World): Watcher {
  const liars = new Set(world.plan.traitors.map(({ node }) => world.nodeIds[node]));
  return new Watcher(world, {
    nameOf: (id) => world.history.client(id as ClientId)?.name ?? nodeAt(id),
    clients: () => [],
    isLying: (node) => liars.has(node),
    links: () => ({ cut: [], slow: [] }),
  });
}
