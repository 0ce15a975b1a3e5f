/**
 * Controls playback. Time passes slowly while new messages are in flight, and quickly while the nodes are idle. The
 * reader can seek to any time that was already simulated.
 */
import type { RecordedCluster, PlaybackRun } from './playback-run.ts';

/** Simulated milliseconds per real second. At this pace, a message is in flight for about a second. */
const PACE = 24;
/** How much faster time passes while there are no new messages. */
const IDLE_SPEEDUP = 9;
/**
 * The most real time that one animation frame counts for. Browsers deliver no frames to a background tab, so playback
 * must not jump afterwards.
 */
const FRAME_MS_MAX = 500;

export const PLAYBACK_SPEEDS: readonly number[] = [0.25, 0.5, 1, 2, 4];
/** How far one step advances while messages are in flight, and how far it searches for the next message. */
const STEP_MS = 8;
const STEP_MS_MAX = 5_000;

export class RunPlayer {
  #playback: PlaybackRun;
  #shownMs = 0;
  /** Counts seeks, so that `goTo` can detect one that happened while it waited. */
  #seeks = 0;
  isPlaying = false;
  speed = 1;

  constructor(playback: PlaybackRun) {
    this.#playback = playback;
  }

  get playback(): PlaybackRun {
    return this.#playback;
  }

  show(playback: PlaybackRun, atMs: number): void {
    this.#playback = playback;
    this.#shownMs = atMs;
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
    // In the meantime, the reader may have chosen another moment or another run.
    if (playback === this.#playback && seeks === this.#seeks) this.seek(ms);
  }

  /** Moves to the next moment at which something is visible. */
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
