import { expect, test } from 'vitest';
import { SnapshotBuilderFixture } from './builder-fixture.ts';

const KEYS = Array.from({ length: 12 }, (_, i) => `\u0002${String(i).padStart(2, '0')}`);

/** The pauses of a node after each round, if it applies entries in the pauses with these numbers. */
async function restsOf(
  node: SnapshotBuilderFixture,
  applied: readonly number[],
): Promise<readonly number[]> {
  const rests: number[] = [];
  node.onRest = (ms) => {
    if (applied.includes(rests.push(ms))) node.apply();
  };
  await node.takeSnapshot();
  return rests;
}

test('K1: while entries are applied, a snapshot takes a tenth of the time', async () => {
  const node = new SnapshotBuilderFixture();
  for (const key of KEYS) node.write(key, 'v'.repeat(100));
  expect(await restsOf(node, [2, 3])).toEqual([5, 5, 18, 18]);
  // Now it reads a few ranges, in one round each.
  for (const key of [KEYS[0], KEYS[5], KEYS[10]]) node.write(key ?? '', 'changed');
  expect(await restsOf(node, [1])).toEqual([5, 18, 5]);
});

test('after a round that took hours because the host was suspended, the pause is one second', async () => {
  const node = new SnapshotBuilderFixture();
  node.roundMs = 3_600_000;
  for (const key of KEYS) node.write(key, 'a value');
  expect(await restsOf(node, [1])).toEqual([5, 1_000, 5, 5]);
});
