/**
 * Finds voters whose clock differs from the other clocks by more than the allowed drift (N2). Each node reports only
 * its own clock, so a faulty node can only make itself look wrong. A clock counts as wrong if most clocks, including
 * those of f+1 voters, differ from it in the same direction. At least one of these voters is honest.
 */
import { minOf } from '../base/collections.ts';
import type { NodeId } from '../consensus/model/ids.ts';
import { formatList } from '../base/text.ts';
import { isBlockingSet } from '../consensus/model/quorum.ts';

/** Bounds on how far a clock is ahead of the observer's clock. */
export interface ClockOffsetBounds {
  readonly leastMs: number;
  readonly mostMs: number;
}

export interface ClockDifference {
  readonly node: NodeId;
  /** A lower bound on how far the clock is ahead of the other clocks; negative if it is behind. */
  readonly aheadMs: number;
  readonly others: readonly NodeId[];
  /**
   * True if a majority shows that this node's clock is wrong. False if two clocks differ, and it is unknown which one
   * is wrong.
   */
  readonly isOutvoted: boolean;
  readonly allowedMs: number;
}

type Clocks = ReadonlyMap<NodeId, ClockOffsetBounds>;

/** The least amount by which clock `a` is ahead of clock `b`; 0 if `a` is not certainly ahead. */
function aheadMs(a: ClockOffsetBounds, b: ClockOffsetBounds): number {
  return Math.max(0, Math.round(a.leastMs - b.mostMs));
}

export function compareClocks(
  clocks: Clocks,
  { voters, allowedMs }: { readonly voters: readonly NodeId[]; readonly allowedMs: number },
): readonly ClockDifference[] {
  const wrong: ClockDifference[] = [];
  let widest: ClockDifference | null = null;
  for (const [node, own] of clocks)
    for (const sign of [1, -1]) {
      const gaps = [...clocks]
        .map(([id, other]) => ({ id, ms: sign > 0 ? aheadMs(own, other) : aheadMs(other, own) }))
        .filter(({ ms }) => ms > allowedMs);
      if (gaps.length === 0) continue;
      const others = gaps.map(({ id }) => id);
      const nearestMs = minOf(gaps.map(({ ms }) => ms));
      if (gaps.length > clocks.size / 2 && isBlockingSet(voters, new Set(others)))
        wrong.push({ node, aheadMs: sign * nearestMs, others, isOutvoted: true, allowedMs });
      const furthest = gaps.reduce((a, b) => (b.ms > a.ms ? b : a));
      if (sign > 0 && furthest.ms > (widest?.aheadMs ?? 0))
        widest = {
          node,
          aheadMs: furthest.ms,
          others: [furthest.id],
          isOutvoted: false,
          allowedMs,
        };
    }
  return wrong.length > 0 || widest === null ? wrong : [widest];
}

const UNITS = [
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
] as const;

/** Formats a duration in the largest unit of which it has at least 2, such as `90 min` or `12 s`. */
function formatDuration(ms: number): string {
  const [unit, size] = UNITS.find(([, each]) => ms >= 2 * each) ?? ['ms', 1];
  return `${Math.round(ms / size)} ${unit}`;
}

/** Returns a sentence without the final full stop. */
export function describeClockSkew(difference: ClockDifference): string {
  const { node, aheadMs: ms, others, isOutvoted, allowedMs } = difference;
  const by = formatDuration(Math.abs(ms));
  const text = isOutvoted
    ? `${node}'s clock is ${by} ${ms > 0 ? 'ahead of' : 'behind'} those of ${formatList(others)}`
    : `the clocks of ${node} and ${formatList(others)} differ by ${by}`;
  return `${text}, according to each node's own report (allowed: ${formatDuration(allowedMs)})`;
}
