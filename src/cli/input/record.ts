/** The records of `import` and `export`: one JSON object a line, `{"key":…,"value":…}`. */
import { limits } from '../../base/limits.ts';
import { failure, type Result } from '../../base/result.ts';
import type { Expiry, Item } from '../../client/api.ts';
import { itemAsJson } from '../../client/readable.ts';
import { conversionAdvice } from './conversions.ts';
import { parseJsonObject } from './fields.ts';

export type KeyValueRecord = Pick<Item, 'key' | 'value'> & Expiry;

export const RECORD_FORMAT_HELP = `
A record is one JSON object a line: {"key":…,"value":…}. Binary data is given as keyHex,
keyBase64, valueHex, valueBase64; a 64-bit counter is {"key":…,"counter":"42"}. A value that
expires also has "expiresAtMs", in milliseconds since 1970; to import one, "ttlMs" does as well.
`;

/** The longest record: a value of 1 MiB as JSON escapes (six characters for a byte), and its key. */
export const RECORD_LINE_BYTES_MAX: number =
  6 * (limits.valueBytesMax + limits.keyBytesMax) + 1_024;

export function parseRecordLine(line: string): Result<KeyValueRecord> {
  if (line === '{')
    return failure(
      'the line starts a multi-line record: write each record on one line, as jq -c . does',
    );
  if (line.startsWith('['))
    return failure("the line begins an array: write each record on one line, as jq -c '.[]' does");
  const record = parseJsonObject(
    line,
    (fields) => ({ key: fields.key(), ...fields.expiry(), value: fields.valueOrFail() }),
    'the line ',
  );
  if (record.ok) return record;
  const advice = conversionAdvice(line);
  if (advice === null) return record;
  return failure(`${line.startsWith('{') ? record.reason : 'the line is not JSON'}. ${advice}`);
}

export function formatRecordLine({ key, value, expiresAtMs }: KeyValueRecord): string {
  return `${JSON.stringify(itemAsJson(key, value, { expiresAtMs }))}\n`;
}
