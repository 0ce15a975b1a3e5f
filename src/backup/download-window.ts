/** B2: downloads that share a slow link each take longer. So the first one measures the link, and sets the timeouts. */
import { limits } from '../base/limits.ts';

/** The number is small, because the nodes have other work as well. */
export const DOWNLOADS_MAX = 4;
/** The timeout for a part of the largest size that has the link to itself. */
export const PART_TIMEOUT_MS = 10_000;
/** The rate of a link varies. */
const MARGIN = 1.25;

/** Runs one download at a time until a part has shown the rate. Then it runs several, with the time to share one link. */
export class DownloadWindow {
  #size = 1;
  #timeoutMs = PART_TIMEOUT_MS;
  readonly #running = new Set<Promise<unknown>>();

  async run(
    download: (timeoutMs: number) => Promise<Uint8Array | null>,
  ): Promise<Uint8Array | null> {
    // The caller that started a download gets its error.
    while (this.#running.size >= this.#size) await Promise.race(this.#running).catch(() => null);
    const sinceMs = performance.now();
    const running = download(this.#timeoutMs).finally(() => this.#running.delete(running));
    this.#running.add(running);
    const part = await running;
    // The time of a small part shows only the round trip.
    if (part === null || part.length < limits.snapshotPartBytesMin) return part;
    const largestMs = ((performance.now() - sinceMs) * limits.snapshotPartBytesMax) / part.length;
    const sharedMs = DOWNLOADS_MAX * Math.min(MARGIN * largestMs, PART_TIMEOUT_MS);
    this.#timeoutMs = Math.max(PART_TIMEOUT_MS, sharedMs);
    this.#size = DOWNLOADS_MAX;
    return part;
  }
}
