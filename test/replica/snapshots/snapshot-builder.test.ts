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

function nodeWithRecords(): SnapshotBuilderFixture {
  const node = new SnapshotBuilderFixture();
  for (const key of KEYS) node.write(key, 'v'.repeat(100));
  return node;
}

async function builtBy(node: SnapshotBuilderFixture): Promise<readonly number[]> {
  await expect.poll(() => [node.frozen, node.builder.bytes]).toEqual([0, 0]);
  return node.built;
}

test('K1: a snapshot is not throttled once the log has grown by the spacing', async () => {
  const node = nodeWithRecords();
  const rests: number[] = [];
  node.onRest = (ms) => {
    rests.push(ms);
    for (let i = 0; i < 4; i++) node.apply();
  };
  await node.takeSnapshot();
  expect(rests).toEqual([5, 18, 18, 5]);
});

test('K1, B1: due snapshots wait for the one in progress; the newest is next, and an aligned one is last', async () => {
  const node = nodeWithRecords();
  for (const cause of ['mark', 'backup', 'mark', 'aligned'] as const) node.apply(cause);
  expect(await builtBy(node)).toEqual([1, 3, 2, 4]);
});

test('K1: a checkpoint entry abandons the earlier snapshots, and its own is next', async () => {
  const node = nodeWithRecords();
  const [, , third] = [1, 2, 3, 4].map(() => node.apply('mark'));
  node.builder.onCheckpointed(third!);
  expect(await builtBy(node)).toEqual([3, 4]);
});

test('K1: a slow node finishes a snapshot that has a checkpoint entry, and then takes the newest such one', async () => {
  const node = nodeWithRecords();
  for (let i = 0; i < 3; i++) node.builder.onCheckpointed(node.apply('mark'));
  expect(await builtBy(node)).toEqual([1, 3]);
});

test('K1: a waiting snapshot is dropped once the state proves too large for its mark', async () => {
  const node = nodeWithRecords();
  node.apply('mark');
  node.apply('mark', () => node.built.length === 0);
  expect(await builtBy(node)).toEqual([1]);
});

test('K7: the snapshot of a backup reads the whole state if none has done so for the spacing', async () => {
  const node = nodeWithRecords();
  const readBy = async (entries: number): Promise<number> => {
    for (let i = 0; i < entries; i++) node.apply();
    node.read = [];
    await node.takeSnapshot();
    return node.read.length;
  };
  await node.takeSnapshot(false);
  expect([await readBy(5), await readBy(5), await readBy(5)]).toEqual([0, KEYS.length, 0]);
});

test('an abandoned snapshot reads no further, and writes no list of parts', async () => {
  const node = new SnapshotBuilderFixture();
  for (let key = 0; key < 30; key++) node.write(`${key}`, 'v');
  node.onRest = () => node.builder.reset(0);
  node.apply('backup');
  expect(node.frozen).toBe(1);
  await expect.poll(() => node.frozen).toBe(0);
  expect([node.built, node.parts.all.size]).toEqual([[], 0]);
});
