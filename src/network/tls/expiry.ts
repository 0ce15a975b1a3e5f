/** Warns operators before a certificate expires. */
import type { TlsCredentials } from './credentials.ts';

type Times = Pick<TlsCredentials, 'startMs' | 'endMs'>;

export const DAY_MS = 86_400_000;
const NOTICE_MS: number = 30 * DAY_MS;

/** A date such as `2027-01-02`. */
export function formatIsoDate(ms: number): string {
  return new Date(ms).toISOString().slice(0, 10);
}

export function isCertificateValidAt(nowMs: number, { startMs, endMs }: Times): boolean {
  return startMs <= nowMs && nowMs < endMs;
}

/** Explains that the certificate is not valid yet, has expired or expires soon; otherwise null. */
export function validityWarning(times: Times, nowMs: number): string | null {
  return times.startMs > nowMs
    ? `is not valid before ${formatIsoDate(times.startMs)}: is a clock wrong?`
    : expiryWarning(times.endMs, nowMs);
}

/** A warning such as `expires in 12 days (2027-01-02)`; null if the expiry is more than 30 days away. */
export function expiryWarning(endMs: number, nowMs: number): string | null {
  if (endMs - nowMs > NOTICE_MS) return null;
  const days = Math.floor(Math.abs(endMs - nowMs) / DAY_MS);
  const count = days === 1 ? '1 day' : `${days} days`;
  const when = endMs < nowMs ? `expired ${count} ago` : `expires in ${count}`;
  return `${when} (${formatIsoDate(endMs)})`;
}
