import { expect, onTestFinished, test, vi } from 'vitest';
import { DOWNLOADS_MAX, DownloadWindow } from '../../src/backup/download-window.ts';
import { limits } from '../../src/base/limits.ts';

const SIZES = [
  limits.snapshotPartBytesMin,
  limits.snapshotPartBytesMax,
  limits.snapshotPartBytesMax,
];

/** Downloads 30 parts over one link, or over a link each. Returns the most in flight, and the longest time of one. */
async function download(bytesPerMs: number, isShared = true) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const window = new DownloadWindow();
  let [running, most, longestMs, left] = [0, 0, 0, 30];
  const fetchPart = async (size: number): Promise<Uint8Array> => {
    const sinceMs = performance.now();
    most = Math.max(most, ++running);
    for (let bytes = 0; bytes < size; bytes += (50 * bytesPerMs) / (isShared ? running : 1))
      await new Promise((resolve) => setTimeout(resolve, 50));
    running--;
    longestMs = Math.max(longestMs, performance.now() - sinceMs);
    return new Uint8Array(size);
  };
  const work = async (): Promise<void> => {
    while (left-- > 0) await window.run(() => fetchPart(SIZES[left % SIZES.length] ?? 1));
  };
  await Promise.all([...Array.from({ length: 8 }, work), vi.runAllTimersAsync()]);
  return { most, longestMs };
}

test.for([1, 1.5, 2, 2.5, 3, 3.3, 4, 8])(
  'B2: at %i Mbit/s, no part reaches its first timeout',
  async (rate) => {
    expect((await download(125 * rate)).longestMs).toBeLessThan(10_000);
  },
);

test('B2: a fast link carries several parts at once', async () => {
  expect((await download(12_500)).most).toBe(DOWNLOADS_MAX);
});

test('B2: parts travel side by side if each connection has 3 Mbit/s', async () => {
  expect((await download(375, false)).most).toBe(DOWNLOADS_MAX);
});

test('a failed download reaches its caller, and admits the next', async () => {
  const window = new DownloadWindow();
  const failed = window.run(() => Promise.reject(new Error('no answer')));
  const next = window.run(() => Promise.resolve(null));
  await expect(failed).rejects.toThrow('no answer');
  expect(await next).toBeNull();
});
