import { expect, onTestFinished, test, vi } from 'vitest';
import {
  DOWNLOADS_MAX,
  DownloadWindow,
  PART_TIMEOUT_MS,
} from '../../src/backup/download-window.ts';
import { limits } from '../../src/base/limits.ts';

const SIZES: readonly number[] = [
  limits.snapshotPartBytesMin,
  limits.snapshotPartBytesMax,
  limits.snapshotPartBytesMax,
];

/** Downloads a manifest and 30 parts over one link, or over a link each. Nothing ends a download that is late. */
async function download(bytesPerMs: number, isShared = true) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const window = new DownloadWindow();
  const beganMs = performance.now();
  let [running, late, left, longestTimeoutMs] = [0, 0, 30, 0];
  const fetchPart = async (size: number, timeoutMs: number): Promise<Uint8Array> => {
    const sinceMs = performance.now();
    running++;
    for (let bytes = 0; bytes < size; bytes += (100 * bytesPerMs) / (isShared ? running : 1))
      await new Promise((resolve) => setTimeout(resolve, 100));
    running--;
    if (performance.now() - sinceMs >= timeoutMs) late++;
    longestTimeoutMs = Math.max(longestTimeoutMs, timeoutMs);
    return new Uint8Array(size);
  };
  const work = async (): Promise<void> => {
    while (left > 0) {
      const size = SIZES[--left % SIZES.length] ?? 1;
      await window.run((timeoutMs) => fetchPart(size, timeoutMs));
    }
  };
  const backUp = async (): Promise<void> => {
    await window.run((timeoutMs) => fetchPart(1_000, timeoutMs));
    await Promise.all(Array.from({ length: 8 }, work));
  };
  await Promise.all([backUp(), vi.runAllTimersAsync()]);
  return { late, longestTimeoutMs, ms: performance.now() - beganMs };
}

const RATES = [1, 1.5, 2, 2.5, 3, 3.3, 4, 8];

test.for(RATES)('B2: on a shared link of %d Mbit/s, no part reaches its timeout', async (rate) => {
  expect((await download(125 * rate)).late).toBe(0);
});

test.for(RATES)('B2: parts travel side by side if each connection has %d Mbit/s', async (rate) => {
  const oneByOneMs = (10 * SIZES.reduce((sum, size) => sum + size)) / (125 * rate);
  expect((await download(125 * rate, false)).ms).toBeLessThan(oneByOneMs / (DOWNLOADS_MAX - 1));
});

test('F6, B2: on a fast link, a silent node gets the shortest timeout', async () => {
  expect((await download(12_500)).longestTimeoutMs).toBe(PART_TIMEOUT_MS);
});

test('F6, B2: a slow part raises the timeout only so far, and only until a quick one', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const window = new DownloadWindow();
  const timeoutsMs: number[] = [];
  for (const ms of [9_900, 20, 20])
    await window.run(async (timeoutMs) => {
      timeoutsMs.push(timeoutMs);
      await vi.advanceTimersByTimeAsync(ms);
      return new Uint8Array(limits.snapshotPartBytesMin);
    });
  expect(timeoutsMs).toEqual([10_000, 40_000, 10_000]);
});

test('a failed download reaches its caller, and admits the next', async () => {
  const window = new DownloadWindow();
  const failed = window.run(() => Promise.reject(new Error('no answer')));
  const next = window.run(() => Promise.resolve(null));
  await expect(failed).rejects.toThrow('no answer');
  expect(await next).toBeNull();
});
