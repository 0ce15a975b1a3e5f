/**
 * Converts the 64-bit integers of protobuf messages. This server uses `number` for quantities (revisions, limits), and
 * `bigint` for ids.
 */
import protobuf from 'protobufjs';

/** A 64-bit number as protobufjs returns it. */
export interface Int64 {
  /** Rounds values above 2^53. Revisions, limits and TTLs stay below that. */
  toNumber(): number;
  toBigInt(): bigint;
}

/** The class of the package `long`, which is a dependency of protobufjs. */
const Long = protobuf.util.Long as unknown as {
  fromBigInt(value: bigint, isUnsigned: boolean): Int64;
};

export function toProtoInt64(value: bigint): Int64 {
  return Long.fromBigInt(value, false);
}

export function toProtoUint64(value: bigint): Int64 {
  return Long.fromBigInt(value, true);
}
