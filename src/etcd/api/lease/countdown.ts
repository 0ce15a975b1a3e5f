/** W6: the time that a lease has left, as one server measures it between its polls. */
import type { EtcdLease } from '../../machine/query.ts';

const SECOND_MS = 1_000;
/** A longer gap between two successful polls is an outage. */
export const OUTAGE_MS = 3_000;
/** A holder's server repeats a renewal within this time (C4). */
const REPEAT_MS = 5_000;
/** The time that a holder gets to renew after an outage. */
export const GRACE_MS = 8_000;

export interface LeaseCountdown {
  /** The renewal since which the server counts. */
  readonly renewed: number;
  /** Negative once the TTL has passed. */
  readonly leftMs: number;
  /** Whether an outage has taken time from the lease. The grace returns that time, however late the lease is due. */
  readonly hadOutage: boolean;
  /** Whether a poll near the end has shown that writes work. */
  readonly isConfirmed: boolean;
}

/** The countdown after a poll that shows `lease`, `gapMs` after the poll that led to `last`. */
export function countDown(
  last: LeaseCountdown | undefined,
  { renewed, ttl, hasEnded }: EtcdLease,
  gapMs: number,
): LeaseCountdown {
  const fullMs = hasEnded ? 0 : ttl * SECOND_MS;
  if (last?.renewed !== renewed)
    return { renewed, leftMs: fullMs, hadOutage: false, isConfirmed: false };
  // A gap takes no more than the grace returns. It uses only a part of the grace itself, so the grace outlasts a second
  // outage. It does use a part, or slow writes would keep the lease alive.
  const leftMs =
    last.leftMs > 0
      ? Math.max(0, last.leftMs - Math.min(gapMs, GRACE_MS))
      : last.leftMs - Math.min(gapMs, OUTAGE_MS);
  const hadOutage = last.hadOutage || gapMs > OUTAGE_MS;
  // Until writes are confirmed, they may have stalled unnoticed. So the first confirmation leaves time for a repeat,
  // if that fits into the lease's last half.
  const isConfirmed = last.isConfirmed || isNearEnd(last, ttl);
  const isFirst = isConfirmed && !last.isConfirmed && !hadOutage;
  const leastMs = isFirst && fullMs >= 2 * REPEAT_MS ? REPEAT_MS : -Infinity;
  return { renewed, leftMs: Math.min(Math.max(leftMs, leastMs), fullMs), hadOutage, isConfirmed };
}

/** The whole seconds that remain for certain, because the next poll may take up to one more. */
function wholeSeconds(leftMs: number): number {
  return Math.max(0, Math.ceil(leftMs / SECOND_MS) - 1);
}

/** Includes the grace after an outage, but stays below the TTL. */
export function remainingSeconds({ leftMs, hadOutage }: LeaseCountdown, ttl: number): number {
  return Math.min(ttl - 1, wholeSeconds(leftMs + (hadOutage ? GRACE_MS : 0)));
}

/** Holders usually renew after a third of the TTL, so their leases never come this far. */
export function isNearEnd({ leftMs }: LeaseCountdown, ttl: number): boolean {
  return wholeSeconds(leftMs) <= Math.min(ttl / 2, GRACE_MS / SECOND_MS);
}
