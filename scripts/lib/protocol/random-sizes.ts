/** Draws sizes and counts that span orders of magnitude. */
import type { Random } from '../../../src/base/random.ts';

/** Each order of magnitude is equally likely. */
export function logUniform(random: Random, low: number, high: number): number {
  return Math.round(low * (high / low) ** (random.below(1_000) / 1_000));
}

/** A size of up to `bytesMax`. A third of the sizes are the largest, and most others are small. */
export function randomSize(random: Random, bytesMax: number): number {
  return random.chance(1, 3) ? bytesMax : logUniform(random, 1, bytesMax);
}
