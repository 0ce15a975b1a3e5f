/** Q1: how much space is used under each limited prefix. */
import { limits } from '../../base/limits.ts';
import { forShell, typedSize, usedOf } from '../../base/text.ts';
import { isFull, type SpaceLimit } from '../../base/space-limit.ts';
import type { Cause } from './cause.ts';
import { reachedBy } from './cluster-view.ts';
import type { ClusterView } from './cluster-view.ts';

export interface Space extends SpaceLimit {
  /** The highest number that f+1 nodes report. */
  readonly used: number;
}

/** The used fraction of a limit from which operators are warned, before any write is refused. */
const NEARLY_FULL = 0.8;
/** From this used fraction on, a limit may explain refused writes, if the largest value no longer fits. */
const TIGHT = 0.5;

export function spaceIn(view: ClusterView): readonly Space[] {
  return view.configuration.limits.map((limit) => ({
    ...limit,
    used: reachedBy(
      view,
      ({ space = [] }) => space.find(({ prefix }) => prefix === limit.prefix)?.used ?? 0,
    ),
  }));
}

export function nearlyFull(view: ClusterView): readonly Space[] {
  return spaceIn(view).filter(({ used, bytes }) => used >= NEARLY_FULL * bytes);
}

function nameOf({ prefix }: Space): string {
  return prefix === '' ? 'the cluster' : prefix;
}

/** For example `acme/ uses 0.2 of 1 KiB`. */
export function usedText(space: Space): string {
  return `${nameOf(space)} uses ${usedOf(space.used, space.bytes)}`;
}

/** For example `acme/ is full: 2.0 of 2 GiB`, or `is nearly full`. */
export function spaceText(space: Space): string {
  const { used, bytes } = space;
  return `${nameOf(space)} is ${isFull(used, bytes) ? 'full' : 'nearly full'}: ${usedOf(used, bytes)}`;
}

/**
 * Explains that writes are refused because a limit is full, and what to do. Null if no limit is close to full.
 * `keepsHistory` says that the service keeps old values, as the etcd service does.
 */
export function whyNoSpace(view: ClusterView, keepsHistory: boolean): Cause | null {
  const full = spaceIn(view).filter(
    ({ used, bytes }) =>
      used >= NEARLY_FULL * bytes || (used >= TIGHT * bytes && bytes - used < limits.valueBytesMax),
  );
  if (full.length === 0) return null;
  const texts = full.map((space) => {
    const { prefix, used, bytes } = space;
    // The current limit may be far below the usage, so doubling it once may not suffice.
    let room = 2 * bytes;
    while (used >= NEARLY_FULL * room) room *= 2;
    const limit = `${prefix === '' ? '' : `${prefix}=`}${typedSize(room)}`;
    const way = keepsHistory ? 'Delete keys there and compact' : 'Delete keys there';
    return `${spaceText(space)}. ${way}, or: tangaroa change set --limit ${forShell(limit)}`;
  });
  return { code: 'no-space', text: texts.join('; '), detail: { limits: full } };
}
