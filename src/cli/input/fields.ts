/** Strict reading of JSON objects that people write: fields must be known, of the right type, and within limits. */
import { JsonError, parseJson } from '../../base/json.ts';
import { limits } from '../../base/limits.ts';
import { failure, success, type Result } from '../../base/result.ts';
import { quoteValue } from '../../base/text.ts';
import type { Expiry, Value } from '../../client/api.ts';
import { expiryUnitProblem } from '../../key-value/command-problem.ts';
import { EXPIRY_MS_MAX } from '../../key-value/value.ts';
import type { ByteEncoding } from '../output/encode.ts';
import { parseBytes, parseInt64 } from './values.ts';

/**
 * An invalid field. The message continues a sentence, such as `has no "key"`, and the caller puts the position in the
 * input before it.
 */
export class JsonFieldError extends Error {
  override readonly name = 'JsonFieldError';
}

/** An error whose message has its own subject: `field "key" is not a string`. */
class FieldValueError extends JsonFieldError {
  constructor(field: string, problem: string, options?: ErrorOptions) {
    super(`field "${field}" ${problem}`, options);
  }
}

const NOTATIONS: readonly (readonly [string, ByteEncoding])[] = [
  ['', 'text'],
  ['Hex', 'hex'],
  ['Base64', 'base64'],
];

export class JsonFieldReader {
  readonly #fields: Map<string, unknown>;

  /** @throws JsonFieldError if `value` is not an object */
  constructor(value: unknown) {
    if (typeof value !== 'object' || value === null || Array.isArray(value))
      throw new JsonFieldError('is not a JSON object');
    this.#fields = new Map(Object.entries(value));
  }

  /** Reads a field and marks it as consumed; null if it is missing. */
  #take<T>(name: string, kind: string, fits: (value: unknown) => value is T): T | null {
    const value = this.#fields.get(name);
    this.#fields.delete(name);
    if (value === undefined) return null;
    if (!fits(value)) throw new FieldValueError(name, `is not ${kind}`);
    return value;
  }

  text(name: string): string | null {
    return this.#take(name, 'a string', (value) => typeof value === 'string');
  }

  flag(name: string): boolean | null {
    return this.#take(name, 'true or false', (value) => typeof value === 'boolean');
  }

  list(name: string): readonly unknown[] {
    return this.#take(name, 'an array', Array.isArray) ?? [];
  }

  choice<W extends string>(name: string, choices: readonly W[]): W | null {
    const isChoice = (value: unknown): value is W => choices.includes(value as W);
    return this.#take(name, `one of ${choices.join(', ')}`, isChoice);
  }

  /**
   * Reads a 64-bit number from a string, the form in which this program prints it. A JSON number is accepted if it is
   * exact.
   */
  int64(name: string): bigint | null {
    const isExact = (given: unknown): given is string | number =>
      typeof given === 'string' || Number.isSafeInteger(given);
    const value = this.#take(name, 'a 64-bit number in a string', isExact);
    try {
      return value === null ? null : parseInt64(String(value));
    } catch (error) {
      throw new FieldValueError(name, 'is not a 64-bit number', { cause: error });
    }
  }

  /** Reads one of `name`, `nameHex` and `nameBase64`; at most one may be present. */
  bytes(name: string, bytesMax: number): Uint8Array | null {
    let found: Uint8Array | null = null;
    for (const [suffix, notation] of NOTATIONS) {
      const field = `${name}${suffix}`;
      const text = this.text(field);
      if (text === null) continue;
      if (found !== null) throw new JsonFieldError(`gives the ${name} twice`);
      const bytes = parseBytes(text, notation);
      if (!bytes.ok) throw new FieldValueError(field, bytes.reason);
      const size = bytes.value.length;
      if (size > bytesMax)
        throw new FieldValueError(field, `has ${size} bytes where at most ${bytesMax} are allowed`);
      found = bytes.value;
    }
    return found;
  }

  key(): Uint8Array {
    const key = this.bytes('key', limits.keyBytesMax);
    if (key === null) throw new JsonFieldError('has no "key"');
    if (key.length === 0) throw new JsonFieldError('has an empty "key"');
    return key;
  }

  #milliseconds(name: string, leastMs: number): number | undefined {
    const isTime = (given: unknown): given is number =>
      Number.isInteger(given) && Number(given) >= leastMs && Number(given) <= EXPIRY_MS_MAX;
    return (
      this.#take(name, `a whole number of milliseconds, at least ${leastMs}`, isTime) ?? undefined
    );
  }

  /** X1: reads `ttlMs` or `expiresAtMs`, if one is present. */
  expiry(): Expiry {
    const ttlMs = this.#milliseconds('ttlMs', 1);
    const expiresAtMs = this.#milliseconds('expiresAtMs', 0);
    if (ttlMs !== undefined && expiresAtMs !== undefined)
      throw new JsonFieldError('has both "ttlMs" and "expiresAtMs"');
    const problem = expiresAtMs === undefined ? null : expiryUnitProblem(expiresAtMs);
    if (problem !== null) throw new JsonFieldError(`has an invalid expiry time: ${problem}`);
    return { ...(ttlMs && { ttlMs }), ...(expiresAtMs !== undefined && { expiresAtMs }) };
  }

  value(): Value | null {
    const bytes = this.bytes('value', limits.valueBytesMax);
    const counter = this.int64('counter');
    if (bytes !== null && counter !== null) throw new JsonFieldError('gives the value twice');
    return bytes ?? counter;
  }

  valueOrFail(): Value {
    const value = this.value();
    if (value !== null) return value;
    // Names any remaining field in the error. All others have been read, so it is probably a misspelling of "value".
    const [other] = this.#fields.keys();
    const unknown = other === undefined ? '' : `, but an unknown field ${quoteValue(other)}`;
    throw new JsonFieldError(`has no "value"${unknown}`);
  }

  /** Checks that no field remains, because a misspelt one must not be ignored. */
  end(): void {
    for (const name of this.#fields.keys())
      throw new JsonFieldError(`has an unknown field ${quoteValue(name)}`);
  }
}

/**
 * Calls `read` with the fields of an object. @throws JsonFieldError if a field is invalid, or `read` leaves one unread
 */
export function readJsonFields<T>(value: unknown, read: (fields: JsonFieldReader) => T): T {
  const fields = new JsonFieldReader(value);
  const result = read(fields);
  fields.end();
  return result;
}

/** Reads the JSON object in a text. Returns the result of `read`, or an error about `subject` or its field. */
export function parseJsonObject<T>(
  text: string,
  read: (fields: JsonFieldReader) => T,
  subject = '',
): Result<T> {
  try {
    return success(readJsonFields(parseJson(text), read));
  } catch (error) {
    if (error instanceof JsonError) return failure(`${subject}is ${error.message}`);
    if (error instanceof FieldValueError) return failure(error.message);
    if (error instanceof JsonFieldError) return failure(subject + error.message);
    throw error;
  }
}
