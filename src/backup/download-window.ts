/** B2: limits the downloads in flight, because on a slow link they would share the rate, and all time out. */
import { limits } from '../base/limits.ts';

/** The number is small, because the nodes have other work as well. */
export const DOWNLOADS_MAX = 4;
/** A part of the largest size should arrive in this time, which is a little less than its first timeout. */
const PART_MS_MAX = 8_000;

/** Begins with one download. After each part, it admits as many as would arrive in time if they all shared one link. */
export class DownloadWindow {
  #size = 1;
  readonly #running = new Set<Promise<unknown>>();

  async run(download: () => Promise<Uint8Array | null>): Promise<Uint8Array | null> {
    // The caller that started a download gets its error.
    while (this.#running.size >= this.#size) await Promise.race(this.#running).catch(() => null);
    const [sinceMs, size] = [performance.now(), this.#size];
    const running = download().finally(() => this.#running.delete(running));
    this.#running.add(running);
    const part = await running;
    if (part === null) return null;
    const ms = ((performance.now() - sinceMs) * limits.snapshotPartBytesMax) / part.length;
    const fitting = Math.floor((size * PART_MS_MAX) / ms);
    this.#size = fitting >= 1 ? Math.min(fitting, DOWNLOADS_MAX) : 1;
    return part;
  }
}
