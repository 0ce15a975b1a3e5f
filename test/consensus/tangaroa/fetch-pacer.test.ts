/** F7: pauses between the fetches of a node that also gets the leader's entries. */
import { expect, test } from 'vitest';
import { FetchPacer } from '../../../src/consensus/tangaroa/fetch-pacer.ts';
import { idOf } from '../../../scripts/lib/cores/cluster.ts';

const LARGE = 1_000_000;

/** The leader's last entry and an answer arrive at 1,000 ms. */
function pacerAfter(answerMs: number, bytes = LARGE): FetchPacer {
  const pacer = new FetchPacer();
  pacer.onRequest(idOf(2), 1_000 - answerMs);
  pacer.onAnswer(idOf(2), bytes, 1_000);
  pacer.onStreamed(1_000);
  return pacer;
}

test('F7: a pause lasts twice as long as a large answer took', () => {
  expect([1_799, 1_800].map((ms) => pacerAfter(400).isPaused(ms))).toEqual([true, false]);
  expect(pacerAfter(400, 1_000).isPaused(1_000)).toBe(false);
});

test("F7: a pause ends when the leader's entries stop, or have a gap", () => {
  const pacer = pacerAfter(4_000);
  expect([3_999, 4_000].map((ms) => pacer.isPaused(ms))).toEqual([true, false]);
  pacer.onGap();
  expect(pacer.isPaused(1_000)).toBe(false);
});

test('F6: neither slow nor unrequested answers of one peer lengthen the pause', () => {
  const pacer = pacerAfter(10);
  pacer.onRequest(idOf(3), 1_000);
  pacer.onAnswer(idOf(3), LARGE, 2_000);
  pacer.onAnswer(idOf(3), LARGE, 2_019);
  expect(pacer.isPaused(2_020)).toBe(false);
});
