/** A query that a node answers once it has applied a given entry (C8). */
import { decode, DecodeError, type Decoded } from '../base/binary.ts';
import { rest, struct, u53, type Codec } from '../base/codec.ts';
import { limits } from '../base/limits.ts';
import { NODE_CODES } from '../base/node-codes.ts';
import { Writer } from '../base/writer.ts';

export interface AwaitedQuery {
  /** The log index that the node must have applied. */
  readonly since: number;
  readonly query: Uint8Array;
}

const layout: Codec<AwaitedQuery> = struct({
  since: u53,
  query: rest(limits.requestBytesMax, 'query'),
});

export function encodeAwaitedQuery(awaited: AwaitedQuery): Uint8Array {
  return Writer.written((writer) => layout.write(writer.u8(NODE_CODES.awaited), awaited));
}

/** Decodes a query as a view of `bytes`; never throws. */
export function decodeAwaitedQuery(bytes: Uint8Array): Decoded<AwaitedQuery> {
  return decode(bytes, (reader) => {
    if (reader.u8() !== NODE_CODES.awaited) throw new DecodeError('not an awaited query');
    return layout.read(reader, null);
  });
}
