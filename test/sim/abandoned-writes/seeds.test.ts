import { expect, test } from 'vitest';
import { Random } from '../../../src/base/random.ts';
import { lowerLimit } from '../../support/limits.ts';
import { sized } from '../../support/size.ts';
import { AbandonedWritesRun } from './run.ts';

/** Returns what has happened in these seeds. */
async function playSeeds(first: number, last: number): Promise<readonly string[]> {
  lowerLimit('clientRequestsMax', 3);
  const events = new Set<string>();
  for (let seed = first; seed <= last; seed++) {
    const run = new AbandonedWritesRun(new Random(seed));
    expect(await run.play().catch(String), `seed ${seed}`).toBeUndefined();
    for (const event of run.events) events.add(event);
  }
  return [...events].sort();
}

test('C6: no write is applied after a read has settled it', async () => {
  expect(await playSeeds(1, 3)).toContain('aborted');
});

test('C6: nor in many seeds', { tags: 'long' }, async () => {
  const events = ['aborted', 'closed', 'forged report', 'timeout', 'too-old'];
  expect(await playSeeds(4, sized(80, 500))).toEqual(expect.arrayContaining(events));
});
