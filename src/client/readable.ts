/**
 * Converts the values, keys and revisions of answers to text and JSON. The methods `text`, `json` and `toJSON` are not
 * enumerable, because programs compare, copy and print the fields of an answer.
 */
import { fromUtf8, toHex } from '../base/bytes.ts';
import { parseSealed } from '../base/sealed-value.ts';
import type { Value } from '../key-value/value.ts';
import type { Item, Readable, Revision } from './api.ts';
import { checkArguments, quoteKey, TangaroaError } from './errors.ts';
import { describeMissingSealingKey } from './sealing/seal-error.ts';

type Json = Readonly<Record<string, unknown>>;

/**
 * Returns `{[name]: text}` if the bytes are UTF-8, otherwise `{[name + 'Hex']: hex}`. This is the format of `tangaroa
 * import` and `export`.
 */
export function bytesAsJsonField(name: string, bytes: Uint8Array): Json {
  const text = fromUtf8(bytes);
  return text === null ? { [`${name}Hex`]: toHex(bytes) } : { [name]: text };
}

/** The fields of a value: `value` or `valueHex` for bytes, `counter` for a counter. */
export function valueAsJsonField(value: Value): Json {
  return typeof value === 'bigint'
    ? { counter: value.toString() }
    : bytesAsJsonField('value', value);
}

/** The fields of a key and its value, and then `more`. A literal with spreads would be slower. */
export function itemAsJson<More extends object>(
  key: Uint8Array,
  value: Value,
  more: More,
): Json & More {
  return Object.assign(bytesAsJsonField('key', key), valueAsJsonField(value), more);
}

// The next three functions ignore surplus arguments, so that a program can pass them to `map`.

/** Formats a revision: `17.2` is the third write of log entry 17. A key that does not exist has the revision `0.0`. */
export function formatRevision(revision: Revision): string {
  checkArguments('formatRevision', [revision]);
  return `${revision >> 32n}.${revision & 0xffff_ffffn}`;
}

/**
 * The inverse of `formatRevision`.
 * @throws TangaroaError `invalid-argument`
 */
export function parseRevision(text: string): Revision {
  checkArguments('parseRevision', [text]);
  const [index = '', order = ''] = text.split('.');
  return (BigInt(index) << 32n) | BigInt(order);
}

/**
 * The key of an item as text.
 * @throws TangaroaError `wrong-type` if the key is not UTF-8
 */
export function keyText(item: Pick<Item, 'key'>): string {
  checkArguments('keyText', [item]);
  const text = fromUtf8(item.key);
  if (text !== null) return text;
  const message = `the key ${quoteKey(item.key)} is not text in UTF-8: read its bytes from the field key`;
  throw new TangaroaError('wrong-type', message, { outcome: 'not-applied', retryable: false });
}

/** A 64-bit number becomes a JSON string, so that programs do not round it. */
function jsonOf(name: string, field: unknown): Json {
  if (name === 'revision') return { revision: formatRevision(field as Revision) };
  if (field instanceof Uint8Array) return bytesAsJsonField(name, field);
  return { [name]: typeof field === 'bigint' ? field.toString() : field };
}

function fieldsOf(answer: object, json: typeof jsonOf): Json {
  return Object.fromEntries(
    Object.entries(answer).flatMap(([name, field]) => Object.entries(json(name, field))),
  );
}

function describeValue({ key }: ValueHolder): string {
  return key === undefined ? 'the value' : `the value of ${quoteKey(key)}`;
}

function wrongTypeError(form: string, holder: ValueHolder): TangaroaError {
  const message = `${describeValue(holder)} is not ${form}: read it as it was stored, without text() or json()`;
  return new TangaroaError('wrong-type', message, { outcome: 'not-applied', retryable: false });
}

function textOf(value: Value, holder: ValueHolder): string {
  const text = typeof value === 'bigint' ? value.toString() : fromUtf8(value);
  if (text !== null) return text;
  const sealed = parseSealed(value as Uint8Array);
  if (sealed === null) throw wrongTypeError('text in UTF-8', holder);
  const message = `${describeValue(holder)} is ${describeMissingSealingKey(sealed.keyId)}`;
  throw new TangaroaError('sealed', message, { outcome: 'not-applied', retryable: false });
}

function parsed(value: Value, holder: ValueHolder): unknown {
  if (typeof value === 'bigint' && BigInt(Number(value)) !== value)
    throw wrongTypeError('a number that JSON can hold exactly', holder);
  const text = textOf(value, holder);
  try {
    return JSON.parse(text);
  } catch {
    // Q4: the parser's error is no `cause`, because it quotes the value, which may be a sealed secret.
    throw wrongTypeError('JSON', holder);
  }
}

interface ValueHolder {
  readonly key?: Uint8Array;
  readonly value?: Value | null;
  readonly result?: Uint8Array;
}

function valueIn({ value, result }: ValueHolder): Value | null {
  return value ?? result ?? null;
}

const TO_JSON = {
  value(this: object): Json {
    return fieldsOf(this, jsonOf);
  },
};
const VALUE_METHODS = {
  text: {
    value(this: ValueHolder): string | null {
      const value = valueIn(this);
      return value === null ? null : textOf(value, this);
    },
  },
  json: {
    value(this: ValueHolder): unknown {
      const value = valueIn(this);
      return value === null ? null : parsed(value, this);
    },
  },
  toJSON: {
    value(this: ValueHolder): Json {
      return fieldsOf(this, (name, field) =>
        name === 'value' && field !== null ? valueAsJsonField(field as Value) : jsonOf(name, field),
      );
    },
  },
};

/** Defines the methods one by one, because `Object.defineProperties` takes twice as long. */
function defineMethods<T>(fields: T, { text, json, toJSON }: typeof VALUE_METHODS): T & Readable {
  Object.defineProperty(fields, 'text', text);
  Object.defineProperty(fields, 'json', json);
  return Object.defineProperty(fields, 'toJSON', toJSON) as T & Readable;
}

export function withTextAndJsonMethods<T extends ValueHolder>(fields: T): T & Readable {
  return defineMethods(fields, VALUE_METHODS);
}

/** For a value that cannot be read, for example a sealed one: `text` and `json` throw `error`. */
export function withThrowingValueAccessors<T extends ValueHolder>(
  fields: T,
  error: TangaroaError,
): T & Readable {
  const fail = {
    value(): never {
      throw error;
    },
  };
  return defineMethods(fields, { ...VALUE_METHODS, text: fail, json: fail });
}

export function withToJsonMethod<T extends object>(fields: T): T {
  return Object.defineProperty(fields, 'toJSON', TO_JSON);
}
