/**
 * S1: the clock of a core. It stands still while the process does not run, as during SIGSTOP, a long garbage collection
 * or the migration of a virtual machine. A node that reads nothing cannot know whether its peers were silent, so none
 * of the core's timers may count that time.
 */
import type { ClockReadings, PeerActivity } from '../consensus/core.ts';
import type { ProtocolParameters } from '../consensus/model/configuration.ts';
import type { NodeId } from '../consensus/model/ids.ts';

export class RunningClock {
  /** Two ticks. A longer time between two inputs shows a pause, and the shortest timeout is four times as long. */
  readonly #gapMsMax: number;
  #lastMs: number | null = null;
  #pausedMs = 0;
  /** The free work since the last input. */
  #workedMs = 0;
  /** When each peer was last heard, by the system's clock and by this one. */
  readonly #heard = new Map<NodeId, { readonly systemMs: number; readonly runningMs: number }>();

  constructor({ heartbeatIntervalMs }: ProtocolParameters) {
    this.#gapMsMax = Math.max(1, heartbeatIntervalMs / 2);
  }

  /** L2: work that is charged to nobody is no pause. Otherwise a leader could slow all timers with costly entries. */
  worked(ms: number): void {
    this.#workedMs += ms;
  }

  /** Converts the system's time. Must be called for every input of the core. */
  read({ monotonicMs, wallMs }: ClockReadings): ClockReadings {
    const gapMs = monotonicMs - (this.#lastMs ?? monotonicMs) - this.#workedMs;
    this.#pausedMs += Math.max(0, gapMs - this.#gapMsMax);
    this.#workedMs = 0;
    this.#lastMs = monotonicMs;
    return { monotonicMs: monotonicMs - this.#pausedMs, wallMs };
  }

  /** G7, G9: converts the times at which peers were last heard. Must be called at each tick, before `read`. */
  convert(activity: PeerActivity): PeerActivity {
    const converted = [...activity].map(([peer, link]) => {
      const { lastHeardMs } = link;
      return [
        peer,
        { ...link, lastHeardMs: lastHeardMs && this.#heardMs(peer, lastHeardMs) },
      ] as const;
    });
    return new Map(converted);
  }

  #heardMs(peer: NodeId, systemMs: number): number {
    const known = this.#heard.get(peer);
    if (known?.systemMs === systemMs) return known.runningMs;
    // A pause may lie before or after a frame since the last tick, so assume that it arrived as late as possible.
    const latestMs = (this.#lastMs ?? systemMs) + this.#gapMsMax;
    const runningMs = (known === undefined ? systemMs : latestMs) - this.#pausedMs;
    this.#heard.set(peer, { systemMs, runningMs });
    return runningMs;
  }
}
