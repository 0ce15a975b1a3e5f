/**
 * C10: one signature for the results of all requests of an entry. Each client gets its own result, and the path that
 * leads from it to the signed root of a hash tree.
 * Nodes send a frame to all processes that share a key. Those of earlier releases would end a link over which a frame of
 * a new kind comes. So a shared reply has the form of an answer to a question that no process asks.
 */
import { decode, DecodeError } from '../base/binary.ts';
import type { Decoded } from '../base/binary.ts';
import { encode, list, struct, u16 } from '../base/codec.ts';
import type { Codec } from '../base/codec.ts';
import { Writer } from '../base/writer.ts';
import type { Digest, Hash, Term } from '../consensus/model/ids.ts';
import { hash, term } from '../consensus/model/layout.ts';
import type { ReadReply, SharedReply } from '../consensus/model/message.ts';
import { READ_NONCE_BYTES } from '../consensus/model/signing.ts';
import { hashLeaf, rootFrom } from './hash-tree.ts';
import { resultsLayout } from './results.ts';

/** A tree has at most 2^16 leaves. */
const PATH_MAX = 16;
/** Processes choose their nonces at random. */
const UNASKED = 'ff'.repeat(READ_NONCE_BYTES);

/** The leaf for a request. Its digest identifies the client, the session and the commands (M1). */
export function leafOf(
  { requestDigest, results }: Pick<SharedReply, 'requestDigest' | 'results'>,
  digest: Digest,
): Hash {
  const leaf = Writer.written((writer) => resultsLayout.write(writer.hex(requestDigest), results));
  return hashLeaf(leaf, digest);
}

/** What the statement of the answer has no field for. */
interface Rest extends Pick<SharedReply, 'place' | 'path' | 'results'> {
  readonly term: Term;
  readonly count: number;
  readonly root: Hash;
}

const layout: Codec<Rest> = struct({
  term,
  count: u16,
  root: hash,
  place: u16,
  path: list(hash, { min: 0, max: PATH_MAX, what: 'hashes' }),
  results: resultsLayout,
});

/** The reply in the form of an answer. The signature is that of the shared statement. */
export function answerWith(reply: SharedReply, digest: Digest): ReadReply {
  const { signed, requestDigest } = reply;
  const { epoch, index } = signed.statement;
  const result = encode(layout, { ...reply, ...signed.statement });
  const statement = {
    kind: 'read-reply',
    epoch,
    nonce: UNASKED,
    queryDigest: requestDigest,
    applied: index,
    prepared: index,
    resultDigest: digest(result),
  } as const;
  return { kind: 'read-reply', signed: { ...signed, statement }, result };
}

export function isShared({ signed }: ReadReply): boolean {
  return signed.statement.nonce === UNASKED;
}

/** Reads only replies whose path leads to the signed root. */
export function sharedIn({ signed, result }: ReadReply, digest: Digest): Decoded<SharedReply> {
  const { epoch, applied: index, prepared, queryDigest: requestDigest } = signed.statement;
  return decode(result, (reader) => {
    const { term: of, count, root, ...rest } = layout.read(reader, null);
    const reply = { requestDigest, ...rest };
    if (prepared !== index) throw new DecodeError('a shared reply about two entries');
    if (rootFrom(leafOf(reply, digest), { ...reply, count }, digest) !== root)
      throw new DecodeError('the signed root does not cover the results');
    const statement = { kind: 'shared-reply', epoch, index, term: of, count, root } as const;
    return { kind: 'shared-reply', signed: { ...signed, statement }, ...reply };
  });
}
