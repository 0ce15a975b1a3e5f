/** Finds commands that cannot be encoded, so that a client can report them before it signs anything. */
import { pushAll } from '../base/collections.ts';
import type { Hint } from '../base/hint.ts';
import { limits } from '../base/limits.ts';
import { NEWEST_KEY_VALUE_FORMAT_VERSION } from '../base/node-codes.ts';
import type { KeyValueCommand, TransactionCompare, KeyValueOperation } from './command.ts';
import {
  COUNTER_MAX,
  COUNTER_MIN,
  EXPIRY_MS_MAX,
  type KeyValueFormatVersion,
  type ValueWithTtl,
} from './value.ts';

export interface CommandProblem {
  readonly code: 'invalid-argument' | 'value-too-large' | 'no-expiry';
  readonly reason: Hint;
}

const ORDER_MAX = 0xffff_ffff;
/** The bytes that a request adds to its commands: statement, signature, lengths. */
const REQUEST_OVERHEAD_BYTES = 4_096;
export const COMMAND_BYTES_MAX: number = limits.requestBytesMax - REQUEST_OVERHEAD_BYTES;

function invalid(reason: string): CommandProblem {
  return { code: 'invalid-argument', reason };
}

function isWhole(value: number, low: number, high: number): boolean {
  return Number.isSafeInteger(value) && value >= low && value <= high;
}

function keyProblem({ length }: Uint8Array): CommandProblem | null {
  const { keyBytesMax } = limits;
  return length > keyBytesMax
    ? invalid(`a key has ${length} bytes where at most ${keyBytesMax} are allowed`)
    : null;
}

const NO_EXPIRY: CommandProblem = {
  code: 'no-expiry',
  reason: (run) =>
    `values cannot expire in this cluster, because an earlier release created it. They can in a new cluster that \`${run.program} restore\` creates from a backup`,
};

/**
 * The lowest accepted expiry time, which is in 1973. A timestamp given in seconds by mistake is lower, and would expire
 * its key at once.
 */
const EXPIRES_AT_MS_MIN = 100_000_000_000;

/** Returns an error if the time is too small to be in milliseconds. */
export function expiryUnitProblem(expiresAtMs: number): string | null {
  return expiresAtMs < EXPIRES_AT_MS_MIN
    ? `expiresAtMs counts milliseconds since 1970, and ${expiresAtMs} is before 1974: if it counts seconds, multiply it by 1000; for a duration, use ttlMs`
    : null;
}

/** X1: validates the expiry of a put. */
function expiryProblem(
  { ttlMs, expiresAtMs }: ValueWithTtl,
  version: KeyValueFormatVersion,
): CommandProblem | null {
  if (ttlMs === undefined && expiresAtMs === undefined) return null;
  if (ttlMs !== undefined && expiresAtMs !== undefined)
    return invalid('give ttlMs or expiresAtMs, but not both');
  if (!isWhole(ttlMs ?? 1, 1, EXPIRY_MS_MAX))
    return invalid(
      `ttlMs must be a whole number of milliseconds from 1 to ${EXPIRY_MS_MAX}, not ${ttlMs}`,
    );
  if (!isWhole(expiresAtMs ?? 0, 0, EXPIRY_MS_MAX))
    return invalid(
      `expiresAtMs must be a whole number of milliseconds since 1970, as from Date.now(), not ${expiresAtMs}`,
    );
  const inSeconds = expiresAtMs === undefined ? null : expiryUnitProblem(expiresAtMs);
  if (inSeconds !== null) return invalid(inSeconds);
  return version === 1 ? NO_EXPIRY : null;
}

function problemOf(
  item: KeyValueOperation | TransactionCompare,
  version: KeyValueFormatVersion,
): CommandProblem | null {
  if (item.key.length === 0) return invalid('a key must not be empty');
  const ofKey = keyProblem(item.key);
  if (ofKey !== null) return ofKey;
  if ('revision' in item) {
    const { index, order } = item.revision;
    const isRevision = isWhole(index, 0, Number.MAX_SAFE_INTEGER) && isWhole(order, 0, ORDER_MAX);
    return isRevision ? null : invalid('a revision must come from an answer, or be 0n');
  }
  const ofExpiry = item.type === 'put' ? expiryProblem(item, version) : null;
  if (ofExpiry !== null) return ofExpiry;
  const value = 'value' in item ? item.value : 'by' in item ? item.by : 0n;
  if (typeof value === 'bigint')
    return value < COUNTER_MIN || value > COUNTER_MAX
      ? invalid('a counter must be a signed 64-bit integer')
      : null;
  const { valueBytesMax } = limits;
  if (value.length <= valueBytesMax) return null;
  const reason = `a value has ${value.length} bytes where at most ${valueBytesMax} are allowed`;
  return { code: 'value-too-large', reason };
}

function sizeOf(item: KeyValueOperation | TransactionCompare): number {
  const value = 'value' in item && typeof item.value !== 'bigint' ? item.value.length : 16;
  return item.key.length + value + 16;
}

/** Returns null if a command can be encoded, decoded and sent in a request of its own; otherwise the reason. */
export function commandProblem(
  command: KeyValueCommand,
  version: KeyValueFormatVersion = NEWEST_KEY_VALUE_FORMAT_VERSION,
): CommandProblem | null {
  if (command.type === 'scan') {
    const { start, end, limit } = command;
    if (!isWhole(limit, 1, limits.scanLimitMax))
      return invalid(`a scan limit must be from 1 to ${limits.scanLimitMax}, not ${limit}`);
    return keyProblem(start) ?? keyProblem(end ?? start);
  }
  if (command.type !== 'transaction') return problemOf(command, version);
  const { operationsPerTransactionMax: itemsMax } = limits;
  const items: (KeyValueOperation | TransactionCompare)[] = [];
  for (const list of [command.compares, command.then, command.else]) {
    if (list.length > itemsMax)
      return invalid(
        `a list of the transaction has ${list.length} items where at most ${itemsMax} are allowed in each`,
      );
    pushAll(items, list);
  }
  for (const item of items) {
    const problem = problemOf(item, version);
    if (problem !== null) return problem;
  }
  const bytes = items.reduce((sum, item) => sum + sizeOf(item), 0);
  if (bytes <= COMMAND_BYTES_MAX) return null;
  const reason = `a transaction has ${bytes} bytes with all its keys and values, where at most ${COMMAND_BYTES_MAX} are allowed`;
  return { code: 'value-too-large', reason };
}
