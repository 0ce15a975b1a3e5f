import { expect, onTestFinished, test, vi } from 'vitest';
import { SnapshotPartFetcher } from '../../src/backup/part-fetcher.ts';
import { limits } from '../../src/base/limits.ts';
import type { TangaroaClient } from '../../src/client/client.ts';
import { clientError } from '../../src/client/error-messages.ts';
import type { Hash, NodeId } from '../../src/consensus/model/ids.ts';
import { nativeDigest as digest } from '../../src/platform/native-crypto.ts';

const part = new Uint8Array(300).fill(1);
const list = new Uint8Array(2 * limits.snapshotPartBytesMax + 32).fill(2);

/** A cluster in which each node answers every query with its bytes or its error in `held`. */
function sourceOf(held: Readonly<Record<string, Uint8Array | Error>>) {
  const asked: string[] = [];
  const piece = (node: NodeId, _: Hash, from: number) => {
    asked.push(node);
    const answer = held[node]!;
    if (answer instanceof Error) return Promise.reject(answer);
    const result = answer.slice(from, from + limits.snapshotPartBytesMax);
    return Promise.resolve({ node, index: 9, result, digest: digest(result) });
  };
  const client = { nodes: Object.keys(held), leader: null, missing: [], snapshots: { piece } };
  const source = new SnapshotPartFetcher(
    client as unknown as TangaroaClient,
    new AbortController().signal,
  );
  return { source, asked };
}

test.each([
  ['a part', part, 1],
  ['a list of very many parts', list, 3],
])('B2: %s comes from one node', async (_, bytes, questions) => {
  const { source, asked } = sourceOf({ n1: bytes, n2: bytes });
  const got = await source.read(digest(bytes));
  // Vitest is very slow at comparing arrays of this size.
  expect(digest(got ?? new Uint8Array())).toBe(digest(bytes));
  expect(asked).toEqual(Array.from({ length: questions }, () => 'n1'));
});

test('B2: bytes with another digest are refused', async () => {
  const { source, asked } = sourceOf({ n1: list, n2: new Uint8Array(), n3: part });
  expect(await source.read(digest(part))).toEqual(part);
  expect(asked).toEqual(['n1', 'n1', 'n1', 'n2', 'n3']);
  await expect(sourceOf({ n1: list }).source.read(digest(part))).rejects.toThrow(
    'n1 sent snapshot data that does not match its signature',
  );
});

test('a node that sends endless chunks is asked for only a few', async () => {
  const { source, asked } = sourceOf({ n1: new Uint8Array(9 * limits.snapshotPartBytesMax) });
  await expect(source.read(digest(part))).rejects.toThrow(
    'n1 sent snapshot data that does not match',
  );
  expect(asked).toHaveLength(4);
});

test.each([
  clientError('aborted', 'an abort'),
  clientError('closed', 'a closed client'),
  new Error('a bug'),
])('no other node is asked after $message', async (error) => {
  const { source, asked } = sourceOf({ n1: error, n2: part });
  await expect(source.read(digest(part))).rejects.toBe(error);
  expect(asked).toEqual(['n1']);
});

test('a part that all nodes have deleted is reported as missing', async () => {
  const { source } = sourceOf({ n1: new Uint8Array(), n2: new Uint8Array() });
  expect(await source.read(digest(part))).toBeNull();
});

test('B2: requests that begin together go to different nodes', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { source, asked } = sourceOf({ n1: part, n2: part, n3: part });
  await Promise.all([1, 2, 3].map(() => source.read(digest(part))));
  expect(asked).toEqual(['n1', 'n2', 'n3']);
});

/** The virtual time for 400 parts, four at once. The other nodes take 20 ms for a part, and lack it until `builtMs`. */
async function backupMs(faultyMs: number, builtMs: number): Promise<number> {
  const sinceMs = performance.now();
  const piece = async (node: string, _: Hash, __: number, { timeoutMs }: { timeoutMs: number }) => {
    const ms = node === 'n2' ? faultyMs : 20;
    await new Promise((resolve) => setTimeout(resolve, Math.min(ms, timeoutMs)));
    if (ms > timeoutMs) throw clientError('unreachable', 'no answer');
    const result = node === 'n2' || performance.now() - sinceMs > builtMs ? part : new Uint8Array();
    return { result, digest: digest(result) };
  };
  const client = {
    nodes: ['n1', 'n2', 'n3', 'n4'],
    leader: 'n1',
    missing: [],
    snapshots: { piece },
  };
  const source = new SnapshotPartFetcher(client as never, new AbortController().signal);
  let left = 400;
  const work = async (): Promise<void> => {
    while (left-- > 0) await source.read(digest(part));
  };
  await Promise.all([work(), work(), work(), work(), vi.runAllTimersAsync()]);
  return performance.now() - sinceMs;
}

test.for([
  { faultyMs: 9_900, builtMs: 0 },
  { faultyMs: 900, builtMs: 100 },
])(
  'F6, B2: a slow node delays a backup no more than a silent one: %o',
  async ({ faultyMs, builtMs }) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const silentMs = await backupMs(Infinity, builtMs);
    expect(silentMs).toBeLessThan(15_000);
    expect(await backupMs(faultyMs, builtMs)).toBeLessThanOrEqual(silentMs);
  },
);

test('F1, B2: a longer timeout lasts until the node answers quickly', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const answersMs = [12_000, 12_000, 20, 20];
  const timeoutsMs: number[] = [];
  const piece = async (_: string, __: Hash, ___: number, { timeoutMs }: { timeoutMs: number }) => {
    const ms = answersMs.shift()!;
    timeoutsMs.push(timeoutMs);
    await vi.advanceTimersByTimeAsync(Math.min(ms, timeoutMs));
    if (ms > timeoutMs) throw clientError('unreachable', 'no answer');
    return { result: part, digest: digest(part) };
  };
  const client = { nodes: ['n1'], leader: null, missing: [], snapshots: { piece } };
  const source = new SnapshotPartFetcher(client as never, new AbortController().signal);
  await expect(source.read(digest(part))).rejects.toThrow(/no answer.*needs 1 Mbit\/s/u);
  while (answersMs.length > 0) await source.read(digest(part));
  expect(timeoutsMs).toEqual([10_000, 20_000, 20_000, 10_000]);
});

test('B2: the timeout of a slow link reaches the node, and doubles from there', async () => {
  const timeoutsMs: number[] = [];
  const piece = (_: string, __: Hash, ___: number, { timeoutMs }: { timeoutMs: number }) => {
    timeoutsMs.push(timeoutMs);
    return Promise.reject(clientError('unreachable', 'no answer'));
  };
  const client = { nodes: ['n1'], leader: null, missing: [], snapshots: { piece } };
  const source = new SnapshotPartFetcher(client as never, new AbortController().signal);
  for (let count = 0; count < 4; count++)
    await expect(source.read(digest(part), 40_000)).rejects.toThrow('no answer');
  expect(timeoutsMs).toEqual([40_000, 80_000, 160_000, 160_000]);
});
