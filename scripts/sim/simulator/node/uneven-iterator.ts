/**
 * An iterator that uses the freedom of a real database: it returns fewer rows than requested, and answers after a
 * delay, so that concurrent reads overtake each other.
 */
import type { Random } from '../../../../src/base/random.ts';
import type { SeekingIterator } from '../../../../src/storage/restore-state.ts';

const MICROTASKS_MAX = 32;

/** A delay that takes no simulated time. */
export async function waitForMicrotasks(random: Random): Promise<void> {
  for (let left = random.below(MICROTASKS_MAX); left > 0; left--) await Promise.resolve();
}

export function unevenIterator(
  inner: SeekingIterator,
  random: Random,
  delay: (random: Random) => Promise<void> = waitForMicrotasks,
): SeekingIterator {
  return {
    seek: (key) => inner.seek(key),
    nextv: async (size) => {
      const sizeMax = Math.min(size, random.pick([4, 64, size]));
      const rows = await inner.nextv(random.between(1, sizeMax));
      await delay(random);
      return rows;
    },
    close: async () => {
      await inner.close();
      await delay(random);
    },
  };
}
