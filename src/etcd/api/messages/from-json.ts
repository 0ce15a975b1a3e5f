/**
 * Converts JSON to protobuf messages. It rejects what etcd's JSON gateway rejects, and interprets the rest in the same
 * way (W15).
 */
import protobuf from 'protobufjs';
import { EtcdError } from '../errors.ts';
import {
  JsonFields,
  JsonNumber,
  parseLosslessJson,
  jsonExcerpt,
  type ParsedJson,
} from './json-text.ts';
import { toProtoInt64, toProtoUint64 } from './numbers.ts';
import type { ProtoMessage } from './schema.ts';

/** Missing fields get their defaults. @throws EtcdError */
export function messageFromJson(type: protobuf.Type, text: string): ProtoMessage {
  try {
    return messageOf(type, parseLosslessJson(text));
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new EtcdError('INVALID_ARGUMENT', `the request is not JSON: ${error.message}`);
  }
}

function messageOf(type: protobuf.Type, json: ParsedJson): ProtoMessage {
  if (!(json instanceof JsonFields)) throw invalid('message', type.name, json);
  const fields: Record<string, unknown> = {};
  /** The fields and `oneof` groups that are already set. */
  const named = new Set<protobuf.ReflectionObject>();
  const name = (one: protobuf.ReflectionObject): void => {
    if (named.has(one)) throw new EtcdError('INVALID_ARGUMENT', `${one.name} is set twice`);
    named.add(one);
  };
  for (const [key, value] of json.all) {
    const field = fieldOf(type, key);
    // Fields of newer versions are ignored.
    if (field === undefined) continue;
    name(field);
    if (value === null) continue;
    if (field.partOf !== null) name(field.partOf);
    fields[field.name] = field.repeated ? listOf(field, value) : valueOf(field, value);
  }
  return type.create(fields);
}

/** Also finds fields by their names in camel case: `rangeEnd` is `range_end`. */
function fieldOf(type: protobuf.Type, name: string): protobuf.Field | undefined {
  if (Object.hasOwn(type.fields, name)) return type.fields[name];
  return type.fieldsArray.find((field) => protobuf.util.camelCase(field.name) === name);
}

function listOf(field: protobuf.Field, value: ParsedJson): readonly unknown[] {
  if (!Array.isArray(value)) throw invalid('list', field.name, value);
  return (value as readonly ParsedJson[])
    .map((item) => valueOf(field, item))
    .filter((item) => item !== undefined);
}

function valueOf(field: protobuf.Field, value: ParsedJson): unknown {
  const { name, type, resolvedType } = field;
  if (resolvedType instanceof protobuf.Type) return messageOf(resolvedType, value);
  const found =
    resolvedType instanceof protobuf.Enum ? enumOf(resolvedType, value) : scalarOf(type, value);
  if (found === null) throw invalid(resolvedType === null ? type : 'enum', name, value);
  return found;
}

/** Returns undefined for an unknown name, which may come from a newer version and is ignored. */
function enumOf({ values }: protobuf.Enum, value: ParsedJson): number | null | undefined {
  if (typeof value === 'string') return Object.hasOwn(values, value) ? values[value] : undefined;
  const number = jsonToBigInt(value);
  return number === BigInt.asIntN(32, number ?? 0n) ? Number(number) : null;
}

function scalarOf(type: string, value: ParsedJson): unknown {
  if (type === 'bytes') return jsonToBytes(value);
  if (type === 'bool') return typeof value === 'boolean' ? value : null;
  if (type === 'string') return typeof value === 'string' ? value : null;
  const number = jsonToBigInt(value);
  if (number === null) return null;
  if (type === 'uint64')
    return number === BigInt.asUintN(64, number) ? toProtoUint64(number) : null;
  return number === BigInt.asIntN(64, number) ? toProtoInt64(number) : null;
}

function invalid(type: string, name: string, value: ParsedJson): EtcdError {
  const text = `invalid value for ${type} field ${name}: ${jsonExcerpt(value)}`;
  return new EtcdError('INVALID_ARGUMENT', text);
}

/** The syntax of a number. Numbers and bytes are parsed as in protobuf for Go, which etcd's gateway uses. */

const NUMBER = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/u;
/** The most decimal digits of a 64-bit number. */
const DIGITS_MAX = 20;

/**
 * Converts a number or its text. A point or an exponent is allowed if the number is whole. Returns null for everything
 * else.
 */
function jsonToBigInt(value: ParsedJson): bigint | null {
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
 * Decodes Base64, standard or URL-safe, with or without padding. Returns null for any other value, including truncated
 * Base64.
 */
function jsonToBytes(value: ParsedJson): Buffer | null {
  if (typeof value !== 'string') return null;
  const characters = value.replace(/[\r\n]/gu, '');
  const found = (/[-_]/u.test(characters) ? URL_SAFE : STANDARD).exec(characters);
  const rest = characters.length % 4;
  // As in Go, the test for padding uses the length including line breaks.
  const isPadded = value.length % 4 === 0;
  if (found === null || (isPadded ? rest !== 0 : rest === 1 || found[1] !== '')) return null;
  return Buffer.from(characters, 'base64');
}
