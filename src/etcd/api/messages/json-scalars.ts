/** Converts JSON values to numbers and bytes, by the rules of protobuf for Go, which etcd's gateway uses. */
import { JsonNumber, type Json } from './json-text.ts';

const NUMBER = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/u;
/** No 64-bit number has more digits. */
const DIGITS_MAX = 20;

/**
 * Converts a number or its text. A point or an exponent is allowed if the number is whole. Returns null for everything
 * else.
 */
export function integerOf(value: Json): bigint | null {
  const text = value instanceof JsonNumber ? value.text : value;
  const parts = typeof text === 'string' ? NUMBER.exec(text) : null;
  if (parts === null) return null;
  const [, sign = '', whole = '', fraction = '', exponent = '0'] = parts;
  const digits = (whole + fraction).replace(/^0+/u, '');
  if (digits === '') return 0n;
  /** How many digits stand before the point, once the exponent has moved it. */
  const size = digits.length - fraction.length + Number(exponent);
  if (size > DIGITS_MAX || size < 1 || /[^0]/u.test(digits.slice(size))) return null;
  return BigInt(sign + digits.slice(0, size).padEnd(size, '0'));
}

const STANDARD = /^[A-Za-z0-9+/]*(={0,2})$/u;
const URL_SAFE = /^[A-Za-z0-9_-]*(={0,2})$/u;

/**
 * Converts Base64 in either alphabet, with or without padding. Returns null if the text is truncated, and for
 * everything else.
 */
export function bytesOf(value: Json): Buffer | null {
  if (typeof value !== 'string') return null;
  const characters = value.replace(/[\r\n]/gu, '');
  const found = (/[-_]/u.test(characters) ? URL_SAFE : STANDARD).exec(characters);
  const rest = characters.length % 4;
  // Line ends count as characters here, as in Go.
  const isPadded = value.length % 4 === 0;
  if (found === null || (isPadded ? rest !== 0 : rest === 1 || found[1] !== '')) return null;
  return Buffer.from(characters, 'base64');
}
