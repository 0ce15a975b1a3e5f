/**
 * Limits the rate of log lines, so that peers and clients cannot fill the log (L2). Each log code has one token bucket
 * overall, and one for each peer or client. So an operator sees each kind of event, and one client cannot hide what
 * happens to others. After lines were dropped, the next line of that kind reports how many.
 */
import { TokenBucket } from '../base/token-bucket.ts';
import type { Logger } from '../replica/ports.ts';

/** The limits of one log code. */
export const LOG_RATE_LIMITS = {
  perMember: { max: 64, perSecond: 4 },
  total: { max: 1_024, perSecond: 64 },
} as const;

/**
 * Wraps a log with rate limits. Its maps cannot grow without bound, because log codes are constants of this program,
 * and ids belong to authenticated members.
 */
export function rateLimitedLog(log: Logger, deps: { readonly nowMs: () => number }): Logger {
  const byCode = new Map<string, TokenBucket>();
  /** Keyed by the log code and the id of the peer or client. */
  const byMember = new Map<string, TokenBucket>();
  const leftOut = new Map<string, number>();
  return (level, code, text, detail) => {
    const id = detail?.['peer'] ?? detail?.['client'];
    const key = typeof id === 'string' ? `${code} ${id}` : `${code} `;
    const buckets = [
      byCode.get(code) ?? new TokenBucket(LOG_RATE_LIMITS.total),
      byMember.get(key) ?? new TokenBucket(LOG_RATE_LIMITS.perMember),
    ] as const;
    byCode.set(code, buckets[0]);
    byMember.set(key, buckets[1]);
    const now = deps.nowMs();
    const omitted = leftOut.get(key) ?? 0;
    if (!buckets.every((each) => each.has(now))) return void leftOut.set(key, omitted + 1);
    for (const each of buckets) each.take(1, now);
    leftOut.delete(key);
    log(level, code, text, omitted === 0 ? detail : { ...detail, leftOut: omitted });
  };
}
