/** One node's link, on which the frames of all its peers queue. Its own frames, and those of clients, do not. */
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import type { SimCluster } from '../cluster.ts';
import type { FrameInFlight, LatencyModel } from '../network.ts';
import type { SimCatchUpPlan } from '../plan.ts';

type LinkSettings = Pick<SimCatchUpPlan, 'linkBytesPerMs' | 'distanceMs'>;

export class NarrowLink implements LatencyModel {
  carriedBytes = 0;
  readonly #world: SimCluster;
  readonly #node: NodeId;
  readonly #settings: LinkSettings;
  #freeAtMs = 0;

  constructor(world: SimCluster, node: NodeId, settings: LinkSettings) {
    this.#world = world;
    this.#node = node;
    this.#settings = settings;
  }

  delayMs({ from, to, frame }: Pick<FrameInFlight, 'from' | 'to' | 'frame'>): number {
    const { scheduler, nodeIds } = this.#world;
    const distanceMs = this.roundTripMs(from, to) / 2;
    if (to !== this.#node || !nodeIds.includes(from as NodeId)) return distanceMs;
    this.carriedBytes += frame.length;
    const startMs = Math.max(this.#freeAtMs, scheduler.nowMs);
    this.#freeAtMs = startMs + frame.length / this.#settings.linkBytesPerMs;
    return Math.ceil(this.#freeAtMs - scheduler.nowMs) + distanceMs;
  }

  roundTripMs(from: string, to: string): number {
    return 2 * (from === this.#node || to === this.#node ? this.#settings.distanceMs : 1);
  }
}
