/**
 * The records that one client wrote. Each value is different and follows from its key, so the lab need not store them.
 */
import { utf8 } from '../../../src/base/bytes.ts';

const VALUE_BYTES = 200;
const DIGITS = 9;
export const LOAD_KEY_PREFIX = 'lab/';

export function loadRecordKey(client: string, number: number): string {
  return `${LOAD_KEY_PREFIX}${client}/${String(number).padStart(DIGITS, '0')}`;
}

export function loadRecordValue(client: string, number: number): Uint8Array {
  return utf8(`${client} wrote ${number} `.padEnd(VALUE_BYTES, '.'));
}

/** The client that wrote the key, and the record's number; null if no client of the lab writes such keys. */
export function parseLoadRecordKey(
  key: string,
): { readonly client: string; readonly number: number } | null {
  const found = /^lab\/([a-z0-9]+)\/(\d{9})$/u.exec(key);
  return found === null ? null : { client: found[1] as string, number: Number(found[2]) };
}

/** The client has sent the records below `issued`. Those in `unacknowledged` may or may not have been applied. */
export interface ClientWriteLog {
  readonly client: string;
  readonly issued: number;
  readonly unacknowledged: readonly number[];
}
