/**
 * A client process sends a voter a query that sets the reply mode of its session: usual replies, early replies (C7),
 * replies that form a receipt (R2), or replies that share a signature (C10). The voter sends each early reply or
 * receipt as an answer to this query, so that clients of earlier releases with the same key ignore them.
 */
import type { Decoded } from '../base/binary.ts';
import { decode } from '../base/binary.ts';
import { encode, struct, type Codec } from '../base/codec.ts';
import { NODE_CODES } from '../base/node-codes.ts';
import type { Hash, LogIndex, Term } from '../consensus/model/ids.ts';
import { hash, index, term } from '../consensus/model/layout.ts';
import { resultsLayout } from './results.ts';

/**
 * The last three modes belong to C10. For an entry with requests of many clients, `early-shared` acts as `shared`, and
 * with `early-spared` the voter replies only if the client sent the request to it. Nodes answer unknown modes with an
 * error.
 */
const WISHES = ['usual', 'early', 'receipt', 'shared', 'early-shared', 'early-spared'] as const;

export type ReplyWish = (typeof WISHES)[number];

export const BEGIN_EARLY_REPLIES: Uint8Array = askFor('early');

export function askFor(wish: ReplyWish): Uint8Array {
  return Uint8Array.of(NODE_CODES.replies, WISHES.indexOf(wish));
}

/** Returns null for any other query. */
export function replyWishIn([code, wish = WISHES.length, ...rest]: Uint8Array): ReplyWish | null {
  return code === NODE_CODES.replies && rest.length === 0 ? (WISHES[wish] ?? null) : null;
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
  term,
  index,
  requestDigest: hash,
  results: resultsLayout,
});

export function encodeEarlyReply(reply: EarlyReply): Uint8Array {
  return encode(layout, reply);
}

export function decodeEarlyReply(bytes: Uint8Array): Decoded<EarlyReply> {
  return decode(bytes, (reader) => layout.read(reader, null));
}
