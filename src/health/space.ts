/** Q1: how much space is used under each limited prefix. */
import type { Invocation } from '../base/hint.ts';
import { limits } from '../base/limits.ts';
import { shellQuote, formatExactSize, formatUsedSpace, isSpaceNearlyFull } from '../base/text.ts';
import { isSpaceLimitFull, type SpaceLimit } from '../base/space-limit.ts';
import type { ClusterDiagnosis } from './diagnosis.ts';
import { highestConfirmedValue, type ClusterView } from './cluster-view.ts';

export interface PrefixSpaceUsage extends SpaceLimit {
  /** The used bytes: the highest value that at least f+1 nodes report. */
  readonly used: number;
}

/**
 * Once this fraction of a limit is used, and a value of the maximum size no longer fits, the limit counts as a possible
 * cause of refused writes.
 */
const TIGHT = 0.5;

export function spaceUsageByPrefix(view: ClusterView): readonly PrefixSpaceUsage[] {
  return view.configuration.limits.map((limit) => ({
    ...limit,
    used: highestConfirmedValue(
      view,
      ({ space = [] }) => space.find(({ prefix }) => prefix === limit.prefix)?.used ?? 0,
    ),
  }));
}

export function findNearlyFullPrefixes(view: ClusterView): readonly PrefixSpaceUsage[] {
  return spaceUsageByPrefix(view).filter(({ used, bytes }) => isSpaceNearlyFull(used, bytes));
}

function nameOf({ prefix }: PrefixSpaceUsage): string {
  return prefix === '' ? 'the cluster' : prefix;
}

/** For example `acme/ uses 0.2 of 1 KiB`. */
export function describeSpaceUsed(space: PrefixSpaceUsage): string {
  return `${nameOf(space)} uses ${formatUsedSpace(space.used, space.bytes)}`;
}

/** For example `acme/ is full: 2.0 of 2 GiB`, or `is nearly full`. */
export function describeFullPrefix(space: PrefixSpaceUsage): string {
  const { used, bytes } = space;
  return `${nameOf(space)} is ${isSpaceLimitFull(used, bytes) ? 'full' : 'nearly full'}: ${formatUsedSpace(used, bytes)}`;
}

/**
 * Explains that writes are refused because a limit is full, and what to do. Null if no limit is close to full.
 * `keepsHistory` says that the service keeps old values, as the etcd service does.
 */
export function diagnoseNoSpace(
  view: ClusterView,
  keepsHistory: boolean,
  run: Invocation,
): ClusterDiagnosis | null {
  const full = spaceUsageByPrefix(view).filter(
    ({ used, bytes }) =>
      isSpaceNearlyFull(used, bytes) ||
      (used >= TIGHT * bytes && bytes - used < limits.valueBytesMax),
  );
  if (full.length === 0) return null;
  const texts = full.map((space) => {
    const { prefix, used, bytes } = space;
    // Doubles the suggested limit until the usage fits comfortably, because the current limit may be far below the
    // usage.
    let suggested = 2 * bytes;
    while (isSpaceNearlyFull(used, suggested)) suggested *= 2;
    const limit = `${prefix === '' ? '' : `${prefix}=`}${formatExactSize(suggested)}`;
    const way = keepsHistory ? 'Delete keys there and compact' : 'Delete keys there';
    return `${describeFullPrefix(space)}. ${way}, or: ${run.asAdmin('change set')} --limit ${shellQuote(limit)}`;
  });
  return { code: 'no-space', text: texts.join('; '), detail: { limits: full } };
}
