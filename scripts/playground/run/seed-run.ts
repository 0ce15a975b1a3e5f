/**
 * Reproduces a seed of `npm run sim` in the page, with the same plan, faults and traitors. A browser cannot run the
 * etcd servers, so they are left out.
 */
import type { ClientId } from '../../../src/consensus/model/ids.ts';
import { nodeIdOfAddress } from '../../sim/simulator/network.ts';
import type { SimPlanOverrides } from '../../sim/simulator/plan.ts';
import { randomSimPlan } from '../../sim/simulator/random-plan.ts';
import {
  formatReplayCommand,
  runSeed,
  SimFailure,
  type SimRunResult,
} from '../../sim/simulator/run.ts';
import type { SimRuntime } from '../../sim/simulator/runtime.ts';
import type { SimCluster } from '../../sim/simulator/cluster.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import { ClusterRecorder } from './recorder.ts';

export class RecordedSeedRun {
  readonly protocol: ProtocolName;
  /** The command that reproduces this run. */
  readonly replay: string;
  readonly recorder: ClusterRecorder;
  readonly #world: SimCluster;
  readonly outcome: Promise<SimRunResult | SimFailure>;
  isOver = false;

  /** The run starts at once, and continues in the background. */
  constructor(seed: number, overrides: SimPlanOverrides, runtime: SimRuntime) {
    const hasEtcd = randomSimPlan(seed, overrides).etcd !== null;
    const fixed = hasEtcd ? { ...overrides, without: [...overrides.without, 'etcd'] } : overrides;
    this.replay = formatReplayCommand(seed, fixed);
    const begun: { world?: SimCluster; recorder?: ClusterRecorder } = {};
    this.outcome = runSeed(seed, runtime, fixed, (world) => {
      begun.world = world;
      begun.recorder = watch(world);
    }).catch((error: unknown) => {
      if (!(error instanceof SimFailure)) throw error;
      const text = `${error.broken.split('\n')[0]}.`;
      this.recorder.record.failure = {
        atMs: this.nowMs,
        name: `the check “${error.checker}”`,
        text,
      };
      return error;
    });
    this.protocol = fixed.protocol;
    this.#world = begun.world as SimCluster;
    this.recorder = begun.recorder as ClusterRecorder;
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

function watch(world: SimCluster): ClusterRecorder {
  const traitors = new Map(
    world.plan.traitors.map(({ node, attacks }) => [
      world.nodeIds[node],
      // A twin, or a node that only loses its disk, has no attack of its own.
      attacks.length === 0 ? ['no attack'] : attacks.map(({ name }) => name),
    ]),
  );
  return new ClusterRecorder(world, {
    nameOf: (id) => world.history.client(id as ClientId)?.name ?? nodeIdOfAddress(id),
    clients: () => [],
    attacksOf: (node) => traitors.get(node) ?? [],
    hasLied: (node) => traitors.has(node),
    links: () => ({ cut: [], slow: [] }),
  });
}
