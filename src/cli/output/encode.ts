/** Formats keys, values and results as text and as JSON. */
import { fromUtf8, toHex } from '../../base/bytes.ts';
import type { Item, Provenance, Value } from '../../client/api.ts';
import { formatRevision, itemAsJson } from '../../client/readable.ts';

export type JsonObject = Readonly<Record<string, unknown>>;
export type ByteEncoding = 'text' | 'hex' | 'base64';

/** Formats bytes in an encoding. As text, control characters and invalid UTF-8 are escaped (`\u0000`, `\xff`). */
export function displayBytes(bytes: Uint8Array, notation: ByteEncoding): string {
  if (notation === 'hex') return toHex(bytes);
  if (notation === 'base64') return Buffer.from(bytes).toString('base64');
  const text = fromUtf8(bytes);
  if (text !== null)
    return text.replace(/\p{Cc}/gu, (character) => JSON.stringify(character).slice(1, -1));
  const characters = Buffer.from(bytes).toString('latin1');
  return characters.replace(
    /[^ -~]/gu,
    (character) => `\\x${toHex(Buffer.from(character, 'latin1'))}`,
  );
}

export function keyValueJson({ key, value, revision, expiresAtMs }: Item): JsonObject {
  return itemAsJson(key, value, { expiresAtMs, revision: formatRevision(revision) });
}

export function displayValue(value: Value, notation: ByteEncoding): string {
  return typeof value === 'bigint' ? value.toString() : displayBytes(value, notation);
}

/** The log index of an answer, and whether f+1 nodes signed it (C3). */
export function provenanceJson({ index, verified, node }: Provenance): JsonObject {
  return { index, verified, ...(node === null ? {} : { node }) };
}

/** Matches the names of JSON fields that hold 64-bit numbers. */
const INT64 =
  /^(?:accepted|applied|committed|entries|epoch|index|joined|lag|prepared|sequence|term|wanted)$/u;

/** JSON on one line. 64-bit numbers become strings, so that programs do not round them. */
export function toJson(value: unknown): string {
  return JSON.stringify(value, (name, field: unknown) => {
    const isInt64 = typeof field === 'number' && INT64.test(name);
    return isInt64 || typeof field === 'bigint' ? String(field) : field;
  });
}
