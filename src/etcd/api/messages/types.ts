/**
 * Derives TypeScript types from the protobuf definitions. `InboundProto<'PutRequest'>` has every field, as protobufjs
 * decodes it. In `OutboundProto<'PutResponse'>`, all fields are optional.
 */
import type {
  ELECTION_PROTO,
  HEALTH_PROTO,
  MVCC_PROTO,
  LOCK_PROTO,
  ETCD_SERVER_PROTO,
} from './proto-definitions.ts';
import type { Int64 } from './numbers.ts';

type Descriptions =
  | typeof ELECTION_PROTO
  | typeof HEALTH_PROTO
  | typeof MVCC_PROTO
  | typeof LOCK_PROTO
  | typeof ETCD_SERVER_PROTO;

interface Scalars {
  readonly bool: boolean;
  readonly bytes: Uint8Array;
  readonly int64: Int64;
  readonly string: string;
  readonly uint64: Int64;
}

/** The text of a message's definition, from its opening brace up to the next message. */
type Body<
  Name extends string,
  Text extends string = Descriptions,
> = Text extends `${string}\nmessage ${Name} {${infer Rest}`
  ? Rest extends `${infer Own}\nmessage ${string}`
    ? Own
    : Rest
  : never;

type Fields<Text extends string> = Text extends `${infer First};${infer Rest}`
  ? Field<First> | Fields<Rest>
  : never;

/**
 * Parses one field declaration, after skipping leading braces and spaces. An enum value has no type before its name, so
 * it yields `never`.
 */
type Field<Text extends string> = Text extends `${string}{${infer Rest}`
  ? Field<Rest>
  : Text extends `${string}}${infer Rest}`
    ? Field<Rest>
    : Text extends `${' ' | '\n'}${infer Rest}`
      ? Field<Rest>
      : Text extends `repeated ${infer Type} ${infer Name} = ${number}`
        ? { name: Name; value: readonly NonNullable<Value<Type>>[] }
        : Text extends `${infer Type} ${infer Name} = ${number}`
          ? { name: Name; value: Value<Type> }
          : never;

/** Enums are numbers, and messages that are not set are null. */
type Value<Type extends string> = Type extends keyof Scalars
  ? Scalars[Type]
  : Type extends `${string}.${infer Name}`
    ? Value<Name>
    : [Body<Type>] extends [never]
      ? number
      : InboundProto<Type> | null;

export type InboundProto<Name extends string> = {
  readonly [F in Fields<Body<Name>> as F['name']]: F['value'];
};

type Settable<T> = T extends Int64
  ? Int64 | number
  : T extends Uint8Array | boolean | number | string | null
    ? T
    : T extends readonly (infer Item)[]
      ? readonly Settable<Item>[]
      : { readonly [Name in keyof T]?: Settable<T[Name]> | undefined };

export type OutboundProto<Name extends string> = Settable<InboundProto<Name>>;
