/**
 * Controls playback. Time passes slowly while new messages are in flight, and quickly while the nodes are idle. The
 * user can seek to any time that was already simulated.
 */
import type { RecordedCluster, PlayableSimulation } from './playback-run.ts';

/** Simulated milliseconds per real second. At this pace, a message is in flight for about a second. */
const PACE = 24;
/** How much faster time passes while there are no new messages. */
const IDLE_SPEEDUP = 9;
/**
 * The most real time that one animation frame may advance playback by. Browsers deliver no animation frames to a
 * background tab, and without this limit playback would jump when the user returns.
 */
const FRAME_MS_MAX = 500;

export const PLAYBACK_SPEEDS: readonly number[] = [0.25, 0.5, 1, 2, 4];
/**
 * One manual step advances by `STEP_MS`. If no new message is in flight, it skips ahead to the next one, by at most
 * `STEP_MS_MAX`.
 */
const STEP_MS = 8;
const STEP_MS_MAX = 5_000;

export class SimulationPlayer {
  #playback: PlayableSimulation;
  #shownMs = 0;
  /** Counts seeks, so that `goTo` can detect one that happened while it waited. */
  #seeks = 0;
  isPlaying = false;
  speed = 1;

  constructor(playback: PlayableSimulation) {
    this.#playback = playback;
  }

  get playback(): PlayableSimulation {
    return this.#playback;
  }

  show(playback: PlayableSimulation, atMs: number): void {
    this.#playback = playback;
    this.seek(atMs);
  }

  get shownMs(): number {
    return this.#shownMs;
  }

  /** Whether the shown time has reached the end of the simulated time. */
  get isAtEnd(): boolean {
    return this.#shownMs >= this.#playback.nowMs();
  }

  get isQuiet(): boolean {
    return !this.#playback.parts().some((part) => hasNewMessages(part, this.#shownMs));
  }

  seek(ms: number): void {
    this.#seeks++;
    this.#shownMs = Math.max(0, Math.min(ms, this.#playback.nowMs()));
  }

  /** Advances playback by `elapsedMs` of real time. */
  async play(elapsedMs: number): Promise<void> {
    const seconds = Math.min(elapsedMs, FRAME_MS_MAX) / 1_000;
    const pace = PACE * this.speed * (this.isQuiet ? IDLE_SPEEDUP : 1);
    await this.goTo(this.#shownMs + seconds * pace);
  }

  async goTo(ms: number): Promise<void> {
    const [playback, seeks] = [this.#playback, this.#seeks];
    if (ms > playback.nowMs()) await playback.advance(ms);
    // Do not seek if the user chose another moment or another run during the simulation above.
    if (playback === this.#playback && seeks === this.#seeks) this.seek(ms);
  }

  /** Advances by one step. If the cluster is idle, it skips to the next moment with a new message in flight. */
  async stepForward(): Promise<void> {
    const untilMs = this.#shownMs + STEP_MS_MAX;
    const isWaiting = this.isQuiet;
    do {
      const before = this.#shownMs;
      await this.goTo(before + STEP_MS);
      if (this.#shownMs === before) return;
    } while (isWaiting && this.isQuiet && this.#shownMs < untilMs);
  }

  stepBack(): void {
    const untilMs = this.#shownMs - STEP_MS_MAX;
    const isWaiting = this.isQuiet;
    do {
      this.seek(this.#shownMs - STEP_MS);
    } while (isWaiting && this.isQuiet && this.#shownMs > Math.max(0, untilMs));
  }
}

function hasNewMessages({ recorder }: RecordedCluster, ms: number): boolean {
  return recorder.record.flightsAt(ms).some(({ isNew }) => isNew);
}
