/** One node's link, on which the frames of its peers queue. Its own frames, and those of clients, do not. */
import { minOf } from '../../../../src/base/collections.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import type { SimCluster } from '../cluster.ts';
import type { FrameInFlight, LatencyModel } from '../network.ts';
import type { SimCatchUpPlan } from '../plan.ts';

type LinkSettings = Pick<SimCatchUpPlan, 'linkBytesPerMs' | 'distanceMs' | 'isFair'>;
type Frame = Pick<FrameInFlight, 'from' | 'to' | 'frame'>;

/** A real connection reports a frame that has been arriving for this long. */
const SLOW_FRAME_MS = 250;

interface QueuedFrame {
  /** The frame has arrived when each queue has been served this many bytes. */
  readonly end: number;
  readonly arrive: () => void;
}

export class NarrowLink implements LatencyModel {
  carriedBytes = 0;
  readonly #world: SimCluster;
  readonly #node: NodeId;
  readonly #settings: LinkSettings;
  /** The queues that are not empty. They share the bandwidth equally. */
  readonly #queues = new Map<string, QueuedFrame[]>();
  /** When the first frame of each queue began to arrive. */
  readonly #beganAtMs = new Map<string, number>();
  #servedBytes = 0;
  #servedAtMs = 0;
  #wakeAtMs = Infinity;

  constructor(world: SimCluster, node: NodeId, settings: LinkSettings) {
    this.#world = world;
    this.#node = node;
    this.#settings = settings;
  }

  /** A queued frame travels before it waits. Otherwise `isReceiving` would end one delay before the frame arrives. */
  delayMs(frame: Frame): number {
    return this.#isQueued(frame) ? 0 : this.roundTripMs(frame.from, frame.to) / 2;
  }

  #isQueued({ from, to }: Frame): boolean {
    return to === this.#node && this.#world.nodeIds.includes(from as NodeId);
  }

  roundTripMs(from: string, to: string): number {
    return 2 * (from === this.#node || to === this.#node ? this.#settings.distanceMs : 1);
  }

  isReceiving(from: NodeId, to: string): boolean {
    const forMs = this.#world.scheduler.nowMs - (this.#beganAtMs.get(from) ?? Infinity);
    return to === this.#node && this.#queues.has(from) && forMs >= SLOW_FRAME_MS;
  }

  enqueue(frame: Frame, arrive: () => void): void {
    if (!this.#isQueued(frame)) return arrive();
    this.#world.scheduler.after(this.#settings.distanceMs, () => this.#queue(frame, arrive));
  }

  #queue({ from, frame }: Frame, arrive: () => void): void {
    this.carriedBytes += frame.length;
    this.#serve();
    const name = this.#settings.isFair ? from : '';
    const queue = this.#queues.get(name) ?? [];
    if (queue.length === 0) this.#beganAtMs.set(name, this.#servedAtMs);
    queue.push({ end: (queue.at(-1)?.end ?? this.#servedBytes) + frame.length, arrive });
    this.#queues.set(name, queue);
    this.#serve();
  }

  /** Delivers the frames that have crossed the link by now, and sets a timer for the next one. */
  #serve(): void {
    const { nowMs } = this.#world.scheduler;
    while (this.#queues.size > 0) {
      const rate = this.#settings.linkBytesPerMs / this.#queues.size;
      const end = minOf([...this.#queues.values()].map(([first]) => first?.end ?? Infinity));
      const endMs = this.#servedAtMs + (end - this.#servedBytes) / rate;
      if (endMs > nowMs) {
        this.#servedBytes += rate * (nowMs - this.#servedAtMs);
        this.#wakeAt(Math.ceil(endMs));
        break;
      }
      [this.#servedBytes, this.#servedAtMs] = [end, endMs];
      for (const [name, queue] of this.#queues) {
        if (queue[0]?.end !== end) continue;
        queue.shift()?.arrive();
        this.#beganAtMs.set(name, endMs);
        if (queue.length === 0) this.#queues.delete(name);
      }
    }
    this.#servedAtMs = nowMs;
  }

  #wakeAt(atMs: number): void {
    const { scheduler } = this.#world;
    if (this.#wakeAtMs > scheduler.nowMs && this.#wakeAtMs <= atMs) return;
    this.#wakeAtMs = atMs;
    scheduler.after(atMs - scheduler.nowMs, () => this.#serve());
  }
}
