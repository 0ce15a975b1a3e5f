import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PeerTurns } from '../../src/base/peer-turns.ts';

const STEP_MS = 10;
const ITEMS = 1_000;

/** The latency of each of a peer's answers in a cycle, and how many items it brings. */
type Peer = readonly (readonly [ms: number, items: number])[];
const SILENT: Peer = [[Infinity, 0]];

/** How long the fetch takes after the outage. */
function fetchMs(peers: readonly Peer[], outageMs = 0): number {
  const turns = new PeerTurns<number>({ minMs: 200, maxMs: 1_600 });
  const ids = [...peers.keys()];
  const counts = ids.map(() => 0);
  const underWay = new Set<{ atMs: number; peer: number; from: number; to: number }>();
  for (let nowMs = 0, held = 0; nowMs < outageMs + 200_000; nowMs += STEP_MS) {
    for (const answer of underWay) {
      if (answer.atMs > nowMs) continue;
      underWay.delete(answer);
      turns.onAnswer(answer.peer, answer.from, answer.to > held, nowMs);
      held = Math.max(held, answer.to);
    }
    if (held >= ITEMS) return nowMs - outageMs;
    if (turns.isOverdue(ids, nowMs)) turns.fail();
    const [peer] = turns.awaited === null ? turns.candidates(ids, nowMs) : [];
    if (peer === undefined) continue;
    turns.onRequest(peer, held, nowMs);
    const [ms, items] = peers[peer]![counts[peer]!++ % peers[peer]!.length]!;
    if (nowMs >= outageMs && ms < Infinity)
      underWay.add({ atMs: nowMs + ms, peer, from: held, to: held + items });
  }
  return Infinity;
}

const sparse = fc.array(
  fc.tuple(fc.constantFrom(10, 190, 210, 390, 1_500, 5_000, Infinity), fc.nat(1)),
  { minLength: 1, maxLength: 4 },
);
const clusters = fc.record({
  faulty: fc.array(sparse, { minLength: 1, maxLength: 3 }),
  honestMs: fc.constantFrom(10, 100, 300, 1_000),
  place: fc.nat(2),
});

function peersOf(faulty: readonly Peer[], honestMs: number, place: number): readonly Peer[] {
  const honest = Array.from({ length: 2 * faulty.length }, (): Peer => [[honestMs, 20]]);
  return honest.toSpliced(place, 0, ...faulty);
}

test('F6: slow or sparse peers make a fetch at most three times as long as silent ones, plus two seconds', async () => {
  await fc.assert(
    fc.property(clusters, ({ faulty, honestMs, place }) => {
      const silentMs = fetchMs(
        peersOf(
          faulty.map(() => SILENT),
          honestMs,
          place,
        ),
      );
      expect(fetchMs(peersOf(faulty, honestMs, place))).toBeLessThan(3 * silentMs + 2_000);
    }),
  );
});

test('F1: an outage of any length costs afterwards one timeout, and one for each silent peer', async () => {
  await fc.assert(
    fc.property(fc.nat(100_000), fc.nat(2), (outageMs, place) => {
      const peers = peersOf([SILENT], 10, place);
      expect(fetchMs(peers, outageMs)).toBeLessThanOrEqual(fetchMs(peers) + 2 * 1_600 + 200);
    }),
  );
});

test('F2: the only peer that has the data gets half of the time', () => {
  const source: Peer = [[50, 10]];
  expect(fetchMs([source, SILENT, SILENT, SILENT, SILENT])).toBeLessThan(2 * fetchMs([source]));
});

test('F1: a request is overdue as soon as its link is gone', () => {
  const turns = new PeerTurns<string>({ minMs: 200, maxMs: 1_600 });
  turns.onRequest('a', 1, 0);
  expect([turns.isOverdue(['a', 'b'], 1), turns.isOverdue(['b'], 1)]).toEqual([false, true]);
});

test.for([
  { answered: ['a'], asked: 'a', isOverdue: true },
  { answered: ['a', 'b'], asked: 'a', isOverdue: false },
  { answered: ['a', 'b'], asked: 'c', isOverdue: true },
])(
  'F1: one peer neither lengthens the timeout, nor keeps it short by silence: %o',
  ({ answered, asked, isOverdue }) => {
    const turns = new PeerTurns<string>({ minMs: 200, maxMs: 1_600 });
    for (const peer of answered) turns.onRequest(peer, 1, 0);
    for (const peer of answered) turns.onAnswer(peer, 1, true, 2_000);
    turns.onRequest(asked, 2, 2_000);
    expect(turns.isOverdue(['a', 'b', 'c'], 4_000)).toBe(isOverdue);
  },
);

test('F1: the answer to an earlier request does not end the request in flight, but any other answer does', () => {
  const turns = new PeerTurns<string>({ minMs: 200, maxMs: 1_600 });
  turns.onRequest('a', 1, 0);
  turns.fail();
  turns.onRequest('a', 21, 200);
  turns.onAnswer('a', 1, false, 300);
  expect(turns.awaited).toBe('a');
  turns.onAnswer('a', 1, false, 310);
  expect(turns.awaited).toBeNull();
});

test('F1: a late answer does not shorten the timeout, because the copies that it caused still fill the link', () => {
  const peers = ['a', 'b', 'c', 'd'];
  const turns = new PeerTurns<string>({ minMs: 200, maxMs: 1_600 });
  turns.onRequest('a', 1, 0);
  turns.fail();
  turns.onRequest('b', 1, 200);
  turns.onAnswer('a', 1, true, 300);
  expect(turns.isOverdue(peers, 599)).toBe(false);
  turns.onAnswer('b', 1, true, 599);
  turns.onRequest('b', 2, 600);
  expect(turns.isOverdue(peers, 800)).toBe(true);
});
