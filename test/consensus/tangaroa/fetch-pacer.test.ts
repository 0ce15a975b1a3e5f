/** F7: pauses between the fetches of a node that also gets the leader's entries. */
import { expect, test } from 'vitest';
import { FetchPacer } from '../../../src/consensus/tangaroa/fetch-pacer.ts';
import { idOf } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from './scripted-peers.ts';

const VOTERS = [1, 2, 3, 4].map(idOf);
const LARGE = 1_000_000;

/** The leader's last entry and two voters' answers arrive at 1,000 ms. */
function pacerAfter(answerMs: number, bytes = LARGE): FetchPacer {
  const pacer = new FetchPacer();
  for (const peer of VOTERS.slice(0, 2)) {
    pacer.onRequest(peer, 1, 1_000 - answerMs);
    pacer.onAnswer(peer, 1, bytes, 1_000, VOTERS);
  }
  pacer.onStreamed(1_000);
  return pacer;
}

test('F7: a pause lasts twice as long as a large answer took', () => {
  expect([1_799, 1_800].map((ms) => pacerAfter(400).isPaused(ms, idOf(1), VOTERS))).toEqual([
    true,
    false,
  ]);
  expect(pacerAfter(400, 1_000).isPaused(1_000, idOf(1), VOTERS)).toBe(false);
});

test("F7: a pause ends when the leader's entries stop, or have a gap", () => {
  const pacer = pacerAfter(4_000);
  expect([3_999, 4_000].map((ms) => pacer.isPaused(ms, idOf(1), VOTERS))).toEqual([true, false]);
  pacer.onGap();
  expect(pacer.isPaused(1_000, idOf(1), VOTERS)).toBe(false);
});

test('F7: an answer to an earlier request does not end the pause', () => {
  const pacer = pacerAfter(400);
  pacer.onRequest(idOf(1), 50, 1_000);
  pacer.onAnswer(idOf(1), 1, LARGE, 1_001, VOTERS);
  expect(pacer.isPaused(1_799, idOf(1), VOTERS)).toBe(true);
});

test.for([
  { bytes: LARGE / 2 - 1, isPaused: true },
  { bytes: LARGE / 2, isPaused: false },
])(
  'F7: a fast answer shortens later pauses only if it has half the size: %o',
  ({ bytes, isPaused }) => {
    const pacer = pacerAfter(400);
    pacer.onRequest(idOf(3), 1, 1_800);
    pacer.onAnswer(idOf(3), 1, bytes, 1_810, VOTERS);
    pacer.onRequest(idOf(2), 2, 1_900);
    pacer.onAnswer(idOf(2), 2, LARGE, 2_300, VOTERS);
    expect(pacer.isPaused(3_099, idOf(1), VOTERS)).toBe(isPaused);
  },
);

test.for([1, 3])(
  'F6: n%i cannot lengthen the pause by an answer that is larger than all others',
  (peer) => {
    const pacer = pacerAfter(10, 40_000);
    pacer.onRequest(idOf(peer), 2, 1_000);
    pacer.onAnswer(idOf(peer), 2, LARGE, 2_000, VOTERS);
    expect(pacer.isPaused(2_020, idOf(1), VOTERS)).toBe(false);
  },
);

test('F6: neither slow nor unrequested answers of one peer lengthen the pause', () => {
  const pacer = pacerAfter(10);
  pacer.onRequest(idOf(3), 1, 1_000);
  pacer.onAnswer(idOf(3), 1, LARGE, 2_000, VOTERS);
  pacer.onAnswer(idOf(3), 1, LARGE, 2_019, VOTERS);
  expect(pacer.isPaused(2_020, idOf(1), VOTERS)).toBe(false);
});

test('F6: a leader cannot pause the fetches of a voter by one late, large answer', () => {
  const p = new ScriptedPeers(4);
  const entries = p.above(p.above([p.termEntry(1)], 2, 40_000), 60);
  const head = entries.at(-1)!;
  const { signed: leader } = p.append(1, 1, [head]);
  const repeatEntry = (ms: number) => ms % 100 === 0 && p.appends(entries.slice(1, 2));
  // The leader provokes a fetch, and answers it after five seconds.
  p.appends(entries.slice(0, 1));
  p.heartbeats(entries[1]!);
  p.tick();
  expect(p.sentTo('fetch-entries')).toEqual(['n1']);
  p.serving(5_000, () => null, repeatEntry);
  p.serves({ entries: entries.slice(1, 3), leader: p.append(1, 1, [entries[2]!]).signed }, 1);
  p.responds([2, 3], head);
  p.serving(
    1_600,
    (peer, from) => (peer === 'n1' ? null : { entries: entries.slice(from - 2), leader }),
    repeatEntry,
  );
  expect(p.status.accepted.hash).toBe(head.hash);
});
