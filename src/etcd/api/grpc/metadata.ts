/** Parses `grpc-timeout` and encodes `grpc-message`. */
import { TIMER_DELAY_MS_MAX } from '../../../base/durations.ts';
import { EtcdError } from '../errors.ts';

export const MS_BY_GRPC_TIMEOUT_UNIT: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
};

/** The timeout in milliseconds; null if the header sets no deadline, or one beyond any timer. @throws EtcdError */
export function parseGrpcTimeout(header: string | undefined): number | null {
  if (header === undefined) return null;
  const [, digits, unit = ''] = /^(\d{1,8})([HMSmun])$/u.exec(header) ?? [];
  if (digits === undefined)
    throw new EtcdError('INTERNAL', `malformed grpc-timeout: ${header.slice(0, 20)}`);
  const timeoutMs = Number(digits) * (MS_BY_GRPC_TIMEOUT_UNIT[unit] ?? 0);
  return timeoutMs > TIMER_DELAY_MS_MAX ? null : timeoutMs;
}

/**
 * Messages may quote what the client has sent. Many clients accept only 16 KB of headers, and end the connection if
 * there are more.
 */
const MESSAGE_CHARACTERS_MAX = 1_000;

/** Percent-encodes `%` and all characters outside printable ASCII. */
export function encodeStatusMessage(text: string): string {
  return text
    .slice(0, MESSAGE_CHARACTERS_MAX)
    .replace(/[^ -$&-~]+/gu, (part) =>
      [...Buffer.from(part)]
        .map((byte) => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`)
        .join(''),
    );
}
