/** K1: tests that a snapshot for a backup reads only changed data, and equals one that reads everything. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { SnapshotChunker } from '../../../src/replica/snapshots/parts.ts';
import { SnapshotBuilderFixture, sizes } from './builder-fixture.ts';

/** Keys, every third of which may end a part. */
const KEYS = ((): readonly string[] => {
  const [ending, others]: [string[], string[]] = [[], []];
  for (let i = 0; ending.length < 8 || others.length < 16; i++) {
    const key = `\u0002${i}`;
    const ends =
      new SnapshotChunker({ ...sizes, partBytesMin: 1 }).add([utf8(key), utf8('')]).length > 0;
    const kind = ends ? ending : others;
    if (kind.length < (ends ? 8 : 16)) kind.push(key);
  }
  return [...ending, ...others];
})();

const write = fc.record({
  key: fc.constantFrom(...KEYS),
  value: fc.option(fc.nat({ max: 300 }).map((length) => 'v'.repeat(length))),
});
const writes = fc.array(write, { maxLength: 8 });

test('nodes agree on snapshots, whatever is written between them, during one, or while one waits', async () => {
  const step = fc.record({ before: writes, whileWaiting: fc.option(writes), during: writes });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 6 }), async (steps) => {
      const node = new SnapshotBuilderFixture();
      for (const { before, whileWaiting, during } of steps) {
        for (const { key, value } of before) node.write(key, value);
        if (whileWaiting !== null) {
          void node.takeSnapshot();
          for (const { key, value } of whileWaiting) node.write(key, value);
        }
        const expected = node.takeFreshSnapshot();
        const cut = node.takeSnapshot();
        for (const { key, value } of during) node.write(key, value);
        expect(await cut).toBe(await expected);
      }
    }),
    { numRuns: 400 },
  );
});

/** A node that has written each key and made a snapshot. */
async function filled(): Promise<SnapshotBuilderFixture> {
  const node = new SnapshotBuilderFixture();
  for (const key of KEYS) node.write(key, 'v'.repeat(70));
  await node.takeSnapshot();
  return node;
}

test('a snapshot reads only the changed parts again', async () => {
  const node = await filled();
  expect(node.read).toHaveLength(KEYS.length);
  node.read = [];
  const [key = ''] = KEYS;
  node.write(key, 'new');
  await node.takeSnapshot();
  expect(node.read).toContain(key);
  expect(node.read.length).toBeLessThan(8);
  node.read = [];
  await node.takeSnapshot();
  expect(node.read).toEqual([]);
});

test('K6: after another state has replaced it, a snapshot reads the whole state', async () => {
  const node = await filled();
  const cut = node.takeSnapshot();
  node.layout.invalidate();
  await cut;
  node.read = [];
  await node.takeSnapshot();
  expect(node.read).toHaveLength(KEYS.length);
});

test('K7: a regular snapshot reads everything', async () => {
  const node = await filled();
  const [first = ''] = KEYS;
  node.state.set(first, 'a flipped bit');
  const expected = node.takeFreshSnapshot();
  expect(await node.takeSnapshot(false)).toBe(await expected);
});
