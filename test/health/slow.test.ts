import { expect, test } from 'vitest';
import {
  histogramDelta,
  HISTOGRAM_BUCKETS_MS,
  DurationHistogram,
  meanMs,
  quantileMs,
} from '../../src/base/durations.ts';
import {
  lastSlowLeader,
  diagnoseSlowness,
  requestsExecutedBetween,
} from '../../src/health/slow.ts';
import { viewOf, type ReportOverrides } from './reports.ts';

interface Pace {
  readonly syncMs?: number;
  readonly commitMs?: number;
  /** Busy time within one second. */
  readonly busyMs?: number;
  readonly load?: number;
}

/** A node's reports before and after a second in which it did ten operations of each kind. */
function second(
  { syncMs = 2, commitMs = 200, busyMs = 100, load = 0 }: Pace,
  missing: ReportOverrides['missing'] = {},
): readonly [ReportOverrides, ReportOverrides] {
  const [syncs, commits] = [new DurationHistogram(), new DurationHistogram()];
  const said = (thread: object): ReportOverrides => ({
    missing,
    rest: { timings: { syncs: syncs.read(), commits: commits.read() }, thread },
  });
  syncs.add(1_000);
  const before = said({ busyMs: 5_000, idleMs: 5_000 });
  syncs.add(syncMs, 10);
  commits.add(commitMs, 10);
  return [before, said({ busyMs: 5_000 + busyMs, idleMs: 6_000 - busyMs, load })];
}

function why(paces: Readonly<Record<string, Pace | null>>) {
  const all = Object.entries(paces);
  const gone = all.flatMap(([node, pace]) => (pace === null ? [[node, { forMs: 60_000 }]] : []));
  const missing = Object.fromEntries(gone) as ReportOverrides['missing'];
  const moments = all.map(
    ([node, pace]) => [node, pace === null ? [null, null] : second(pace, missing)] as const,
  );
  const at = (moment: 0 | 1) =>
    viewOf(Object.fromEntries(moments.map(([node, two]) => [node, two[moment] ?? null])));
  return diagnoseSlowness(at(1), at(0));
}

test('nothing is slow', () => {
  expect(why({ node1: { commitMs: 20 }, node2: {}, node3: {}, node4: {} })).toBeNull();
});

test('one slow disk does not matter, two do', () => {
  const slow = { syncMs: 90 };
  const one = why({ node1: {}, node2: {}, node3: {}, node4: slow });
  expect(one?.text).toBe(
    'a request takes 200 ms, and neither disks nor processors explain it: look at the network between the nodes',
  );
  expect(why({ node1: {}, node2: {}, node3: slow, node4: slow })?.text).toBe(
    'a request takes 200 ms: it waits for two disk syncs of a quorum, and each sync takes 90 ms at node3',
  );
});

test('the slowest remaining node sets the pace', () => {
  const cause = why({ node1: {}, node2: {}, node3: { syncMs: 90 }, node4: null });
  expect(cause?.text).toContain(
    '90 ms at node3; the cluster cannot leave out a slow voter, since node4 has been unreachable for 1 min',
  );
});

test('a leader whose process is busy', () => {
  expect(why({ node1: { busyMs: 970 }, node2: {}, node3: {}, node4: {} })).toMatchObject({
    code: 'busy',
    text: "a request takes 200 ms: leader node1's main thread is busy 97 % of the time",
  });
});

test('a host that other programs keep busy', () => {
  const cause = why({ node1: {}, node2: {}, node3: { load: 9.6 }, node4: null });
  expect(cause?.text).toBe(
    'a request takes 200 ms: too many programs compete for the processors of node3 (load 10 per core)',
  );
});

test("one follower's load neither hides a cause, nor is one", () => {
  const [node4, slow] = [{ load: 99, busyMs: 1_000 }, { syncMs: 90 }];
  expect(why({ node1: slow, node2: slow, node3: slow, node4 })?.code).toBe('disk');
  expect(why({ node1: {}, node2: {}, node3: {}, node4 })?.code).toBe('network');
  expect(why({ node1: { load: 9 }, node2: {}, node3: {}, node4: {} })?.code).toBe('load');
});

test('no single node decides how long requests take', () => {
  const [fast, slow] = [{ commitMs: 5 }, { commitMs: 60_000 }];
  expect(why({ node1: slow, node2: fast, node3: fast, node4: fast })).toBeNull();
  for (const node1 of [fast, null])
    expect(why({ node1, node2: slow, node3: slow, node4: node1 ? slow : fast })?.text).toContain(
      '60000 ms',
    );
});

test('requests count as executed if f+1 nodes report them', () => {
  const [idle, active] = second({});
  const earlier = viewOf({ node1: idle, node2: idle, node3: idle });
  const executed = (node2: ReportOverrides) =>
    requestsExecutedBetween(viewOf({ node1: active, node2, node3: idle }), earlier);
  expect([executed(idle), executed(active)]).toEqual([0, 10]);
});

test('a leader that changes often', () => {
  const all = (term: number) => viewOf({ node1: { term }, node2: { term }, node3: { term } });
  expect(diagnoseSlowness(all(9), all(7))?.text).toContain('rose from 7 to 9');
});

test('S5: a slow leader that was replaced, if f+1 voters report it', () => {
  const slow = { leader: 'node1', term: 7, cause: 'disk', tookMs: 180, allowedMs: 40, count: 1 };
  const seenBy = (voters: readonly string[], agoMs = 2_000) => {
    const said = (id: string) => ({
      term: 8,
      rest: voters.includes(id) ? { slowLeaders: [{ ...slow, agoMs }] } : {},
    });
    return viewOf({
      node1: said('node1'),
      node2: said('node2'),
      node3: said('node3'),
      node4: said('node4'),
    });
  };
  const earlier = viewOf({ node1: { term: 7 }, node2: { term: 7 }, node3: { term: 7 } });
  expect(diagnoseSlowness(seenBy(['node2', 'node3']), earlier)).toMatchObject({
    code: 'slow-leader',
    text: 'leader node1 was replaced for being slow 2 s ago. As node2 measured, writes to its log took 180 ms or more, and the limit was 40 ms. Check its disk',
  });
  expect(diagnoseSlowness(seenBy(['node2']), earlier)?.code).toBe('elections');
  expect(lastSlowLeader(seenBy(['node2', 'node3'], 600_000))).toBeNull();
});

test('durations between two reports have a mean and quantiles', () => {
  const durations = new DurationHistogram();
  durations.add(4);
  const before = durations.read();
  durations.add(8, 90);
  durations.add(400, 10);
  durations.add(-3);
  const between = histogramDelta(durations.read(), before);
  expect(meanMs(between)).toBeCloseTo((8 * 90 + 4_000) / 101);
  expect(quantileMs(between, 0.5)).toBeGreaterThan(7);
  expect(quantileMs(between, 0.5)).toBeLessThanOrEqual(10);
  expect(quantileMs(between, 0.99)).toBeGreaterThan(300);
  expect(meanMs(histogramDelta(before, before))).toBeNull();
  // The process restarted, so its counts are lower than before.
  expect(histogramDelta(before, durations.read())).toEqual(before);
  durations.add(10 ** 6, 1_000);
  expect(quantileMs(durations.read(), 0.9)).toBe(HISTOGRAM_BUCKETS_MS.at(-1));
});
