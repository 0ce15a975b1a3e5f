/** The sizes of long tests. `npm run check -- --full` selects the full ones. */
import process from 'node:process';
import { Random } from '../../src/base/random.ts';

export const IS_FULL_SIZE: boolean = process.env['TEST_FULL_SIZE'] === '1';

/** In `npm test` the seed is fixed, so that a new failure comes from a change of the code. `npm run check` draws one. */
export const TEST_SEED: number = Number(process.env['TEST_PROPERTY_SEED'] ?? 20_261);

export function sized<T>(usual: T, full: T): T {
  return IS_FULL_SIZE ? full : usual;
}

/** Draws `count` of the cases, and keeps their order. Each check draws others, and one of full size takes all. */
export function sampled<T>(count: number, cases: readonly T[]): T[] {
  const [random, kept] = [new Random(TEST_SEED), [...cases]];
  while (kept.length > sized(count, Infinity)) kept.splice(random.below(kept.length), 1);
  return kept;
}
