/** B2: limits the downloads in flight, because on a slow link they would share the rate, and all time out. */
import { limits } from '../base/limits.ts';

/** The number is small, because the nodes have other work as well. */
export const DOWNLOADS_MAX = 4;
/** A part of the largest size should arrive in this time, which is half of its first timeout. */
const PART_MS_MAX = 5_000;

/** Begins with one download, and admits one more or one fewer after each part, by its speed. */
export class DownloadWindow {
  #size = 1;
  readonly #running = new Set<Promise<unknown>>();

  async run(download: () => Promise<Uint8Array | null>): Promise<Uint8Array | null> {
    // The caller that started a download gets its error.
    while (this.#running.size >= this.#size) await Promise.race(this.#running).catch(() => null);
    const sinceMs = performance.now();
    const running = download().finally(() => this.#running.delete(running));
    this.#running.add(running);
    const part = await running;
    if (part === null) return null;
    const ms = ((performance.now() - sinceMs) * limits.snapshotPartBytesMax) / part.length;
    if (2 * ms < PART_MS_MAX) this.#size = Math.min(this.#size + 1, DOWNLOADS_MAX);
    else if (ms > PART_MS_MAX) this.#size = Math.max(this.#size - 1, 1);
    return part;
  }
}
