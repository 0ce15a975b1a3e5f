/**
 * Converts messages to JSON as etcd's gateway does: field names as in the protobuf definition, 64-bit numbers as
 * strings, and bytes in Base64. Fields with default values are omitted.
 */
import protobuf from 'protobufjs';
import type { ProtoMessage } from './schema.ts';

type Json = Readonly<Record<string, unknown>>;

const LONG_TYPES: readonly string[] = ['int64', 'uint64'];

export function messageToJson(type: protobuf.Type, message: ProtoMessage): Json {
  const json: Record<string, unknown> = {};
  for (const field of type.fieldsArray) {
    const value = Object.hasOwn(message, field.name) ? message[field.name] : undefined;
    if (value === undefined || value === null) continue;
    if (field.repeated) {
      const items = (value as readonly unknown[]).map((item) => valueToJson(field, item));
      if (items.length > 0) json[field.name] = items;
    } else {
      const shown = valueToJson(field, value);
      // A field of a `oneof` is written even with its default value, because its presence selects the variant.
      if (field.partOf !== null || !isDefault(shown, field)) json[field.name] = shown;
    }
  }
  return json;
}

function isDefault(shown: unknown, { resolvedType }: protobuf.Field): boolean {
  if (resolvedType instanceof protobuf.Enum) return shown === resolvedType.valuesById[0];
  return shown === '' || shown === '0' || shown === 0 || shown === false;
}

function valueToJson({ type, resolvedType }: protobuf.Field, value: unknown): unknown {
  if (resolvedType instanceof protobuf.Type)
    return messageToJson(resolvedType, value as ProtoMessage);
  if (resolvedType instanceof protobuf.Enum)
    return resolvedType.valuesById[value as number] ?? value;
  if (type === 'bytes') return Buffer.from(value as Uint8Array).toString('base64');
  return LONG_TYPES.includes(type) ? String(value) : value;
}
