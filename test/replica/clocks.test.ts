import { expect, test } from 'vitest';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { compareClocks, describeClockSkew } from '../../src/replica/clocks.ts';

const HOUR = 3_600_000;
const ALLOWED = 10_000;

/** The messages about the clocks of some voters, which are ahead by these times; null for an unknown clock. */
function said(...ahead: readonly (number | null)[]): readonly string[] {
  const ids = ahead.map((_, at) => `n${at + 1}` as NodeId);
  const known = ids.flatMap((id, at) => {
    const ms = ahead[at] ?? null;
    return ms === null ? [] : [[id, { leastMs: ms, mostMs: ms }] as const];
  });
  return compareClocks(new Map(known), { voters: ids, allowedMs: ALLOWED })
    .map(describeClockSkew)
    .map((text) => text.replace(", according to each node's own report (allowed: 10 s)", ''));
}

test('a clock that differs from most others is named', () => {
  expect(said(0, 5_000, -4_000, 0)).toEqual([]);
  expect(said(0, 0, 0, -HOUR)).toEqual(["n4's clock is 60 min behind those of n1, n2 and n3"]);
  expect(said(0, 20_000, 1_000, null)).toEqual(["n2's clock is 19 s ahead of those of n1 and n3"]);
});

test('lying nodes and wrong clocks cannot together blame an honest node', () => {
  expect(said(0, -HOUR, null, null)).toEqual(['the clocks of n1 and n2 differ by 60 min']);
  expect(said(0, 0, HOUR, 2 * HOUR)).toEqual([
    "n4's clock is 60 min ahead of those of n1, n2 and n3",
  ]);
  expect(said(0, 0, -HOUR, -HOUR)).toEqual(['the clocks of n1 and n3 differ by 60 min']);
  // Two of seven nodes may lie, and only these two answer.
  expect(said(0, HOUR, HOUR, null, null, null, null)).toEqual([
    'the clocks of n2 and n1 differ by 60 min',
  ]);
});

test('the time needed to read the clocks does not count as a difference', () => {
  const ids = ['n1', 'n2', 'n3'] as NodeId[];
  const differing = (tookMs: number) =>
    compareClocks(
      new Map(ids.map((id, at) => [id, { leastMs: 6_000 * at - tookMs, mostMs: 6_000 * at }])),
      { voters: ids, allowedMs: ALLOWED },
    );
  expect(differing(0)).toMatchObject([{ node: 'n3', others: ['n1'], aheadMs: 12_000 }]);
  expect(differing(3_000)).toEqual([]);
});
