/** S4, C2: a pool limits the requests of each client, and returns only as many as fit into a message. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import type { FinishedRequest } from '../../../src/consensus/core.ts';
import type { LogIndex, Term } from '../../../src/consensus/model/ids.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import { RequestPool } from '../../../src/consensus/pool/pool.ts';
import { idOf } from '../../../scripts/lib/cores/cluster.ts';
import { WORK_COST_US } from '../../../src/replica/work.ts';

const SELF = idOf(1);
const TERM = 1 as Term;
const INDEX = 5 as LogIndex;

function requestOf(client: string, first: number, bytes = 100, session?: string): ClientRequest {
  const statement = { client, session, first: BigInt(first), count: 1 };
  const digest = `${client} ${first} ${session}`;
  return { digest, statement, bytes: new Uint8Array(bytes) } as unknown as ClientRequest;
}

/** A pool with small requests of a number of clients. */
function poolOf(clients = 0, ofEach = 1): RequestPool {
  const pool = new RequestPool(SELF, 32 * 1024 * 1024, 4);
  for (let client = 0; client < clients; client++)
    for (let first = 1; first <= ofEach; first++)
      expect(pool.add(requestOf(`c${client}`, first), SELF, 0)).toBe(true);
  return pool;
}

test('N1: a batch takes as many requests as it may have, and waits only while it is small and could grow', () => {
  const { requestsPerBatchTarget: most, batchBytesMax } = limits;
  const pool = poolOf(most + 100);
  expect(pool.nextBatch(TERM, batchBytesMax)).toHaveLength(most);
  const bytes = 100 * 104;
  expect(pool.nextBatch(TERM, bytes + 1)).toEqual([]);
  expect(pool.nextBatch(TERM, bytes)).toHaveLength(100);
  // A Forward has the same limit.
  expect([0, 0].map((since) => pool.nextForward(since, 1).length)).toEqual([most, 100]);
});

test('S4: clients take turns, and each batch continues where the last one ended', () => {
  const pool = poolOf(3, 400);
  const counts = (): readonly number[] => {
    const clients = pool.nextBatch(TERM).map(({ statement }) => statement.client as string);
    return ['c0', 'c1', 'c2'].map((client) => clients.filter((one) => one === client).length);
  };
  expect([counts(), counts()]).toEqual([
    [171, 171, 170],
    [171, 170, 171],
  ]);
});

test("S4: a pool keeps a limited number of one client's requests from each voter, so that it has capacity for other clients", () => {
  const pool = poolOf();
  const max = limits.pendingPerClientMax;
  const wanted = requestOf('flood', max + 1);
  expect(pool.add(wanted, idOf(2), 0)).toBe(true);
  for (let first = 1; first <= max; first++)
    expect(pool.add(requestOf('flood', first), SELF, 0)).toBe(true);
  expect(pool.add(requestOf('flood', max + 2), SELF, 0)).toBe(false);
  expect(pool.add(requestOf('other', 1), SELF, 0)).toBe(true);
  // The pool keeps a request that another voter forwarded, although its client has used up its quota at this node.
  expect(pool.add(wanted, SELF, 0)).toBe(false);
  expect(pool.nextBatch(TERM)).toContain(wanted);
  const more = Array.from({ length: max + 9 }, (_, i) => requestOf('flood', 2 * max + i));
  expect(pool.acceptableBytes(idOf(2), more)).toBe((max - 1) * 100);
});

/** Random steps of a pool with few clients, compared with a simple model that searches all requests. */
const step = fc.oneof(
  fc.record({
    type: fc.constant('add' as const),
    client: fc.nat(3).map((client) => `c${client}`),
    bytes: fc.integer({ min: 1, max: 300_000 }),
    own: fc.boolean(),
  }),
  fc.record({ type: fc.constant('batch' as const), bytesMin: fc.constantFrom(0, 131_072) }),
  fc.record({ type: fc.constant('forward' as const), patience: fc.constantFrom(2, 50) }),
  fc.record({ type: fc.constant('executed' as const), which: fc.nat() }),
  fc.record({ type: fc.constantFrom('term' as const, 'forget' as const, 'drop' as const) }),
);

test('S4: the pool returns the same requests as a full search would: in turn, within limits, and no request twice in a term', async () => {
  interface Kept {
    readonly request: ClientRequest;
    readonly own: boolean;
    readonly at: number;
    orderedIn: number | null;
    forwardedAt: number;
  }
  const sum = (requests: readonly ClientRequest[], beside: number): number =>
    requests.reduce((total, { bytes }) => total + bytes.length + beside, 0);

  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const pool = new RequestPool(SELF, 1e9, 4);
      let kept: Kept[] = [];
      let term = 1;
      for (const [i, each] of steps.entries()) {
        const at = 10 * (i + 1);
        const of = (requests: readonly ClientRequest[]) =>
          kept.filter(({ request }) => requests.includes(request));
        if (each.type === 'add') {
          const request = requestOf(each.client, at, each.bytes);
          pool.add(request, idOf(each.own ? 1 : 2), at);
          kept.push({ request, own: each.own, at, orderedIn: null, forwardedAt: -Infinity });
        } else if (each.type === 'batch') {
          const open = kept.filter(({ orderedIn }) => orderedIn !== term);
          const all = sum(
            open.map(({ request }) => request),
            4,
          );
          const batch = pool.nextBatch(term as Term, each.bytesMin);
          const waits = all < each.bytesMin && all <= limits.batchBytesTarget;
          expect(batch.length > 0).toBe(open.length > 0 && !waits);
          // The batch contains only open requests, and none twice.
          expect(of(batch).filter((one) => open.includes(one))).toHaveLength(batch.length);
          if (batch.length > 1) expect(sum(batch, 4)).toBeLessThanOrEqual(limits.batchBytesTarget);
          // No client gets two requests more than another one whose requests wait.
          const countOf = ({ request }: Kept): number =>
            batch.filter((one) => one.statement.client === request.statement.client).length;
          const behind = open.filter(({ request }) => !batch.includes(request)).map(countOf);
          if (batch.length > 0)
            expect(Math.max(...open.map(countOf)) - Math.min(...behind)).toBeLessThanOrEqual(1);
          for (const one of of(batch)) one.orderedIn = term;
        } else if (each.type === 'forward') {
          const since = at - each.patience;
          const due = kept.filter(({ own, forwardedAt }) => own && forwardedAt <= since);
          const bounds = { requests: 612, bytes: 600_000 };
          const forward = pool.nextForward(since, at, bounds);
          expect(of(forward).filter((one) => due.includes(one))).toHaveLength(forward.length);
          expect(forward.length > 0).toBe(due.length > 0);
          if (forward.length > 1) expect(sum(forward, 0)).toBeLessThanOrEqual(bounds.bytes);
          const largest = Math.max(...due.map(({ request }) => request.bytes.length));
          if (forward.length < due.length)
            expect(sum(forward, 0) + largest).toBeGreaterThan(bounds.bytes);
          for (const one of of(forward)) one.forwardedAt = at;
        } else if (each.type === 'executed') {
          const done = kept[each.which % Math.max(1, kept.length)];
          if (done === undefined) continue;
          pool.executed(executed(done.request, 0), INDEX, 0);
          kept = kept.filter((one) => one !== done);
        } else if (each.type === 'term') term++;
        else if (each.type === 'forget') {
          pool.forgetForwards();
          for (const one of kept) one.forwardedAt = -Infinity;
        } else {
          pool.dropForeign();
          kept = kept.filter(({ own }) => own);
        }
        expect(pool.size).toBe(kept.length);
        expect(pool.oldestMs()).toBe(kept.find(({ own }) => own)?.at ?? null);
      }
    }),
  );
});

function executed({ digest, statement }: ClientRequest, floor: number, index = 5): FinishedRequest {
  return {
    ...statement,
    requestDigest: digest,
    index,
    floor: BigInt(floor),
  } as unknown as FinishedRequest;
}

describe('C2, L2: an executed request', () => {
  /** Whether requests with these numbers are new to the pool. */
  const news = (pool: RequestPool, ...numbers: readonly number[]): readonly boolean[] =>
    numbers.map((first) => pool.isNew(requestOf('a', first)));

  test('is not kept, verified or ordered again, whichever node sends it', () => {
    const pool = poolOf();
    for (const first of [1, 2, 3]) pool.add(requestOf('a', first), SELF, 0);
    for (const first of [1, 3]) pool.executed(executed(requestOf('a', first), 0), INDEX, 0);
    expect(news(pool, 1, 2, 3, 4)).toEqual([false, false, false, true]);
    expect(pool.add(requestOf('a', 3), idOf(2), 0)).toBe(true);
    expect(pool.size).toBe(1);
    // The client has acknowledged all numbers but the last, including those that this node never saw executed.
    pool.executed(executed(requestOf('a', 9), 7), INDEX, 0);
    expect(news(pool, 4, 7, 8, 9, 10)).toEqual([false, false, true, false, true]);
    expect([pool.size, pool.sizes['numbers']]).toEqual([0, 1]);
  });

  test('a void request reports how far the client has acknowledged, and uses no sequence number', () => {
    const pool = poolOf();
    pool.executed(executed(requestOf('a', 5), 3, 0), INDEX, 0);
    expect(news(pool, 3, 4, 5)).toEqual([false, true, true]);
    expect(pool.sizes).toMatchObject({ sessions: 1, numbers: 0 });
  });

  test('counts for its session only, and is forgotten for the least recently used sessions', () => {
    const pool = poolOf();
    const sessions = ['x', 'y', undefined];
    for (const session of sessions) pool.add(requestOf('a', 3, 100, session), SELF, 0);
    pool.executed(executed(requestOf('a', 4, 100, 'x'), 3), INDEX, 0);
    expect(pool.size).toBe(2);
    const isNews = (session?: string) => pool.isNew(requestOf('a', 2, 100, session));
    expect(sessions.map(isNews)).toEqual([false, true, true]);
    for (let i = 0; i < limits.sessionsInMemoryMax; i++)
      pool.executed(executed(requestOf('a', 4, 100, `${i}`), 3), INDEX, 0);
    expect(pool.sizes['sessions']).toBe(limits.sessionsInMemoryMax);
    expect(['x', '0'].map(isNews)).toEqual([true, false]);
  });

  test('is forgotten after a window of later ones, if its session is evicted and so has no floor', () => {
    const pool = poolOf();
    for (let first = 1; first <= 600; first++)
      pool.executed(executed(requestOf('a', first), 0), INDEX, 0);
    expect(pool.sizes['numbers']).toBe(limits.sessionWindow);
    expect(news(pool, 1, 600)).toEqual([true, false]);
  });

  test('needs memory for at most a window of each client', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(255), { minLength: 1, maxLength: 600 }), (steps) => {
        const pool = poolOf();
        let floor = 0;
        const used = new Set<number>();
        for (const above of steps) {
          const first = floor + 1 + above;
          if (used.has(first)) floor = first;
          used.add(first);
          pool.executed(executed(requestOf('a', first), floor), INDEX, 0);
          expect(pool.sizes['numbers']).toBeLessThanOrEqual(limits.sessionWindow);
          expect(news(pool, first)).toEqual([false]);
        }
      }),
    );
  });
});

test('S4: when other keys keep the share full, a small request waits, and enters the share first', () => {
  const pool = new RequestPool(SELF, 4 * limits.requestBytesMax, 4);
  const large = (client: string, first = 1) => requestOf(client, first, limits.requestBytesMax);
  const [held, small] = [large('a'), requestOf('honest', 1)];
  for (const request of [held, large('b'), large('c'), small])
    expect(pool.add(request, SELF, 0)).toBe(true);
  // Each client has at most one request that waits, and none if it has one in the share.
  expect([large('a', 2), large('b', 2)].map((one) => pool.add(one, SELF, 0))).toEqual([
    false,
    false,
  ]);
  expect(pool.admitDeferred(0)).toBe(false);
  pool.discard(held.digest, 0);
  expect(pool.admitDeferred(0)).toBe(true);
  expect(pool.nextBatch(TERM)).toEqual([small]);
});

test("S4: a client never waits for another client's void requests", () => {
  const pool = poolOf();
  for (const request of [requestOf('accomplice', 1, 1_000_000), requestOf('honest', 1)]) {
    pool.add(request, SELF, 0);
    pool.nextForward(0, 0);
    pool.discard(request.digest, 0);
  }
  const accepts = (client: string) => pool.add(requestOf(client, 2), SELF, 100);
  expect([accepts('accomplice'), accepts('honest')]).toEqual([false, true]);
});

test('S4: a share holds the largest request, however small the capacity is', () => {
  const pool = new RequestPool(SELF, limits.requestBytesMax, 5);
  expect(pool.add(requestOf('a', 1, limits.requestBytesMax), SELF, 0)).toBe(true);
});

test.for<[string, (pool: RequestPool, request: ClientRequest) => void]>([
  ['is found in the state', (pool, { digest }) => pool.discard(digest, 0)],
  ['is ordered as void', (pool, request) => pool.executed(executed(request, 0, 0), INDEX, 0)],
  ['is acknowledged', (pool) => pool.executed(executed(requestOf('a', 2), 1), INDEX, 0)],
])('S4, L2: only the client whose forwarded request %s has to wait', ([, makeVoid]) => {
  const pool = poolOf();
  const request = requestOf('a', 1, limits.voidForwardBytesPerSecond);
  pool.add(request, SELF, 0);
  pool.nextForward(0, 0);
  makeVoid(pool, request);
  const takes = (client: string, atMs: number) => pool.add(requestOf(client, 9), SELF, atMs);
  expect([takes('a', 999), takes('b', 0), takes('a', 1_000)]).toEqual([false, true, true]);
});

test('S4, L2: the requests that a voter forwards in vain cost its leader at most half of the rate limit', () => {
  const { frame, signatureRead, byteRead } = WORK_COST_US;
  const { voidForwardBytesPerSecond: rate, voidForwardBytesMin: least } = limits;
  const us = Math.max(rate * byteRead, (rate / least) * (frame + 2 * signatureRead));
  expect(us).toBeLessThan(limits.peerWasteUsPerSecond / 2);
});

test("S4: a forwarded request is ordered once in each term, although its client's own copy follows", () => {
  const pool = poolOf();
  const request = requestOf('c', 1);
  pool.add(request, idOf(2), 0);
  expect(pool.nextBatch(TERM)).toHaveLength(1);
  pool.add(request, SELF, 0);
  expect([1, 2].map((term) => pool.nextBatch(term as Term).length)).toEqual([0, 1]);
});

test('S4: spare requests stay within the capacity, and pass no request that waits for space', () => {
  const sparesOf = (voters: number, clients: readonly string[]): number => {
    const pool = new RequestPool(SELF, voters * limits.requestBytesMax, voters);
    for (const client of clients) pool.add(requestOf(client, 1, 1_000_000), SELF, 0);
    return [2, 3, 4, 5].filter((at) => pool.addSpare(requestOf('a', at, 1_000_000), 0)).length;
  };
  expect([sparesOf(4, ['a']), sparesOf(2, ['a']), sparesOf(4, ['a', 'b'])]).toEqual([3, 1, 0]);
});
