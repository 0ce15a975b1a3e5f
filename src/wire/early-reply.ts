/**
 * A client process sends a voter a query that sets the reply mode of its session: usual replies, early replies (C7),
 * replies that form a receipt (R2), or replies that share a signature (C10). The voter sends each early reply or
 * receipt as an answer to this query, so that clients of earlier releases with the same key ignore them.
 */
import type { DecodeResult } from '../base/binary.ts';
import { decode } from '../base/binary.ts';
import { encode, struct, type Codec } from '../base/codec.ts';
import { NODE_OPCODES } from '../base/node-codes.ts';
import type { Hash, LogIndex, Term } from '../consensus/model/ids.ts';
import { hashCodec, indexCodec, termCodec } from '../consensus/model/layout.ts';
import { resultsCodec } from './results.ts';

/**
 * The last three modes belong to C10. For an entry with requests of many clients, `early-shared` acts as `shared`, and
 * with `early-spared` the voter replies only if the client sent the request to it. Nodes answer unknown modes with an
 * error.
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

/** Repeats the session id, because a refusal identifies a query by the first half of its nonce. */
export function sessionNonce(session: string): string {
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
