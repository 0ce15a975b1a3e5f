/**
 * The query by which a client process sets how a voter replies in its session: after the commit as usual, early (C7),
 * with a receipt (R2), or with one signature for many clients (C10). The voter sends early replies and receipts as
 * answers to this query, under the nonce of the session, so that other processes with the client's key ignore them.
 */
import { decode, type DecodeResult } from '../base/binary.ts';
import { encode, struct, type Codec } from '../base/codec.ts';
import { NODE_OPCODES } from '../base/node-codes.ts';
import type { Hash, LogIndex, Term } from '../consensus/model/ids.ts';
import { hashCodec, indexCodec, termCodec } from '../consensus/model/layout.ts';
import { resultsCodec } from './results.ts';

/**
 * C10: `early-shared` and `early-spared` act as `early`, except for an entry with many requests. There, `early-shared`
 * acts as `shared`, and with `early-spared` the voter replies only if the client sent the request to it. Nodes answer
 * unknown modes with an error.
 */
const REPLY_MODES = [
  'usual',
  'early',
  'receipt',
  'shared',
  'early-shared',
  'early-spared',
] as const;

export type ReplyMode = (typeof REPLY_MODES)[number];

export const EARLY_REPLIES_QUERY: Uint8Array = encodeReplyModeQuery('early');

export function encodeReplyModeQuery(mode: ReplyMode): Uint8Array {
  return Uint8Array.of(NODE_OPCODES.replies, REPLY_MODES.indexOf(mode));
}

/** Returns null for any other query. */
export function decodeReplyModeQuery([
  code,
  mode = REPLY_MODES.length,
  ...rest
]: Uint8Array): ReplyMode | null {
  return code === NODE_OPCODES.replies && rest.length === 0 ? (REPLY_MODES[mode] ?? null) : null;
}

/**
 * C7: the nonce of the query by which a session chooses its `ReplyMode`. A refusal quotes only the first half of a
 * nonce, so that half is the session id. The id is repeated to fill the nonce.
 */
export function nonceOfSession(session: string): string {
  return session.repeat(2);
}

export interface EarlyReply {
  /** The term in which the voter prepared the entry. */
  readonly term: Term;
  readonly index: LogIndex;
  readonly requestDigest: Hash;
  readonly results: readonly Uint8Array[];
}

const layout: Codec<EarlyReply> = struct({
  term: termCodec,
  index: indexCodec,
  requestDigest: hashCodec,
  results: resultsCodec,
});

export function encodeEarlyReply(reply: EarlyReply): Uint8Array {
  return encode(layout, reply);
}

export function decodeEarlyReply(bytes: Uint8Array): DecodeResult<EarlyReply> {
  return decode(bytes, (reader) => layout.read(reader, null));
}
