/**
 * Encodes and decodes queries and their results, both those of the key-value store and the built-in ones that the
 * executor answers.
 */
import type { DecodeResult } from '../../../src/base/binary.ts';
import {
  decodeCommand,
  encodeCommand,
  type GetCommand,
  type ScanCommand,
} from '../../../src/key-value/command.ts';
import {
  decodeResult,
  encodeResult,
  type GetResult,
  type ScanResult,
} from '../../../src/key-value/result.ts';
import type { ErrorResult } from '../../../src/machine/error-result.ts';
import {
  decodeBuiltInQuery,
  decodeBuiltInQueryResult,
  encodeBuiltInQuery,
  encodeBuiltInQueryResult,
  isBuiltInQuery,
  type BuiltInQuery,
  type BuiltInQueryResult,
} from '../../../src/machine/built-in-query.ts';

export type SimQuery = GetCommand | ScanCommand | BuiltInQuery;
export type SimQueryResult = GetResult | ScanResult | ErrorResult | BuiltInQueryResult;

/** Encodes a query. A `get` or `scan` has the same encoding as the command of that name. */
export function encodeQuery(query: SimQuery): Uint8Array {
  return query.type === 'get' || query.type === 'scan'
    ? encodeCommand(query)
    : encodeBuiltInQuery(query);
}

export function decodeQuery(bytes: Uint8Array): DecodeResult<SimQuery> {
  if (isBuiltInQuery(bytes)) return decodeBuiltInQuery(bytes);
  const decoded = decodeCommand(bytes);
  if (!decoded.ok) return decoded;
  const { value } = decoded;
  return value.type === 'get' || value.type === 'scan'
    ? { ok: true, value }
    : { ok: false, reason: 'a command that writes' };
}

export function encodeQueryResult(result: SimQueryResult): Uint8Array {
  return result.type === 'session' || result.type === 'state' || result.type === 'all'
    ? encodeBuiltInQueryResult(result)
    : encodeResult(result);
}

export function decodeQueryResult(bytes: Uint8Array): DecodeResult<SimQueryResult> {
  if (isBuiltInQuery(bytes)) return decodeBuiltInQueryResult(bytes);
  const decoded = decodeResult(bytes);
  if (!decoded.ok) return decoded;
  const { value } = decoded;
  return value.type === 'get' || value.type === 'scan' || value.type === 'error'
    ? { ok: true, value }
    : { ok: false, reason: 'expected the result of a query, but got that of a write' };
}
