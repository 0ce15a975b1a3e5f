/** C8, C19: the later pages of a scan are read by f+1 voters, none of which can delay or falsify it. */
import { expect, test, vi } from 'vitest';
import { BULK_PERIOD_MS, BULK_WAIT_MS } from '../../../src/client/reads/bulk-policy.ts';
import { KEY_VALUE_OPCODES } from '../../../src/base/node-codes.ts';
import { decodeBuiltInQuery } from '../../../src/machine/built-in-query.ts';
import { decodeReadQuery } from '../../../src/wire/read-query.ts';
import type { FakeNode } from '../fake-node.ts';
import { clusterWithKeys, lineOf, RANGE } from './feed-cluster.ts';

type Made = Awaited<ReturnType<typeof clusterWithKeys>>;

const namesOf = (count: number) => Array.from({ length: count }, (_, at) => `${10_000 + at}`);
const NAMES = namesOf(30);
const LINES = NAMES.map((name) => `${name}=old`);

/** The index that a request for a page names: 0 if none, null for another request. */
function pageIndexOf(bytes: Uint8Array): number | null {
  const read = decodeReadQuery(bytes);
  const { since, query } = read.type === 'awaited' ? read.awaited : { since: 0, query: bytes };
  const all = decodeBuiltInQuery(query);
  const isPage =
    all.ok && all.value.type === 'all' && all.value.queries[0]?.[0] === KEY_VALUE_OPCODES.scan;
  return isPage ? since : null;
}

const pagesAskedOf = ({ reads }: FakeNode) =>
  reads.flatMap(({ query }) => pageIndexOf(query) ?? []);
const voters = ({ cluster }: Made) => [1, 2, 3, 4].map((at) => cluster.node(at));

async function scan({ cluster, client, clock }: Made, pageSize: number | undefined = 1) {
  const beganMs = clock.monotonicMs();
  const lines: string[] = [];
  const all = async () => {
    for await (const item of client.scan(RANGE, { pageSize })) lines.push(lineOf(item));
  };
  await cluster.until(all());
  return { lines, ms: clock.monotonicMs() - beganMs };
}

/** Lets a node do `act` in place of answering a page that names its index. */
function onLaterPages(node: FakeNode, act: (answer: () => void) => void): void {
  const ask = node.waiting.ask.bind(node.waiting);
  vi.spyOn(node.waiting, 'ask').mockImplementation((read, applied) =>
    (pageIndexOf(read.query) ?? 0) > 0 ? act(() => ask(read, applied)) : ask(read, applied),
  );
}

test('C8: all voters read the first page, and two followers each later one', async () => {
  const made = await clusterWithKeys(NAMES);
  expect((await scan(made)).lines).toEqual(LINES);
  expect(voters(made).map((node) => pagesAskedOf(node).length)).toEqual([1, 30, 30, 1]);
});

const FAULTS: Record<string, (node: FakeNode, made: Made) => void> = {
  'is silent': (node) => onLaterPages(node, () => undefined),
  'answers each page just in time': (node, { clock }) =>
    onLaterPages(node, (answer) => clock.after(BULK_WAIT_MS - 50, answer)),
  'answers each page a little late': (node, { clock }) =>
    onLaterPages(node, (answer) => clock.after(30, answer)),
  refuses: (node) => (node.refusesReads = 'overloaded'),
  lies: (node) => (node.readLie = { result: Uint8Array.of(1, 2, 3) }),
  'claims to be behind': (node) => (node.readLie = { applied: 0 }),
  'is down': (node) => node.stop(),
};

test.for(Object.keys(FAULTS))('C8: a voter that %s costs one short wait at most', async (name) => {
  const made = await clusterWithKeys(NAMES);
  const { ms: healthyMs } = await scan(made);
  FAULTS[name]!(made.cluster.node(2), made);
  const [first, second] = [await scan(made), await scan(made)];
  expect([first.lines, second.lines]).toEqual([LINES, LINES]);
  expect(first.ms + second.ms - 2 * healthyMs).toBeLessThan(BULK_WAIT_MS + 50);
});

test('C8: ten seconds after a fault, f+1 voters suffice again', async () => {
  const made = await clusterWithKeys(NAMES);
  made.cluster.node(2).refusesReads = 'overloaded';
  await scan(made);
  made.cluster.node(2).refusesReads = null;
  await made.cluster.until(new Promise<void>((end) => made.clock.after(BULK_PERIOD_MS, end)));
  const before = pagesAskedOf(made.cluster.node(4)).length;
  await scan(made);
  expect(pagesAskedOf(made.cluster.node(4)).length - before).toBe(1);
});

test('C19: later pages name the moment, although the first page names an earlier index', async () => {
  const made = await clusterWithKeys(NAMES.slice(0, 3));
  const { cluster, write } = made;
  const earlier = cluster.machine.index;
  await write([NAMES[2]!, 'new']);
  const moment = cluster.machine.index;
  // Only the first page comes from a state before that write. Followers that stayed there would show the old value.
  for (const node of voters(made)) {
    const ask = node.waiting.ask.bind(node.waiting);
    vi.spyOn(node.waiting, 'ask').mockImplementation((read, applied) => {
      node.readLie = pageIndexOf(read.query) === 0 ? { applied: earlier, prepared: earlier } : {};
      ask(read, applied);
    });
  }
  expect((await scan(made)).lines.at(-1)).toBe(`${NAMES[2]}=new`);
  expect(pagesAskedOf(cluster.node(2))).toEqual([0, moment, moment]);
});

test('later pages are larger, unless the caller chooses their size', async () => {
  const { cluster, client } = await clusterWithKeys(namesOf(1_400));
  const sizes = async (pageSize?: number) => {
    const found = [];
    for await (const { items } of client.ranges.pages(RANGE, { pageSize }))
      found.push(items.length);
    return found;
  };
  expect(await cluster.until(sizes())).toEqual([256, 1_024, 120]);
  expect(await cluster.until(sizes(600))).toEqual([600, 600, 200]);
});

test('X2: a page that is full by size costs no status query', async () => {
  const made = await clusterWithKeys('b');
  const { cluster, client, write } = made;
  await write(['a', 'x'.repeat(600_000)]);
  const scanAll = cluster.machine.scan.bind(cluster.machine);
  vi.spyOn(cluster.machine, 'scan').mockImplementation((start, end) => scanAll(start, end, 1));
  const before = cluster.node(2).reads.length;
  expect((await cluster.until(client.scanPage(RANGE))).next).not.toBeNull();
  expect(cluster.node(2).reads.length - before).toBe(1);
});
