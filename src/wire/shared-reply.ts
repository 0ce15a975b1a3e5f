/**
 * C10: one signature for the results of all requests of an entry. Each client gets its own results, and their path to
 * the signed root of a Merkle tree.
 * A shared reply is sent as a ReadReply with a nonce that no query uses.
 */
import { decode, DecodeError, type DecodeResult } from '../base/binary.ts';
import { encode, list, struct, u16, type Codec } from '../base/codec.ts';
import { ByteWriter } from '../base/writer.ts';
import type { HashFunction, Hash, Term } from '../consensus/model/ids.ts';
import { hashCodec, termCodec } from '../consensus/model/layout.ts';
import type { ReadReply, SharedReply } from '../consensus/model/message.ts';
import { READ_NONCE_BYTES } from '../consensus/model/signing.ts';
import { hashMerkleLeaf, rootFromInclusionProof } from './hash-tree.ts';
import { resultsCodec } from './results.ts';

/** A tree has at most 2^16 leaves. */
const PATH_MAX = 16;
/** Processes choose their nonces at random, so no query has this one. */
const SHARED_REPLY_NONCE = 'ff'.repeat(READ_NONCE_BYTES);

/**
 * Hashes a request's digest and results into a leaf of the Merkle tree. The digest identifies the client, the session
 * and the commands (M1).
 */
export function replyLeafHash(
  { requestDigest, results }: Pick<SharedReply, 'requestDigest' | 'results'>,
  digest: HashFunction,
): Hash {
  const leaf = ByteWriter.toBytes((writer) =>
    resultsCodec.write(writer.hex(requestDigest), results),
  );
  return hashMerkleLeaf(leaf, digest);
}

/** The fields that do not fit into the statement of a ReadReply. */
interface SharedReplyFields extends Pick<SharedReply, 'place' | 'path' | 'results'> {
  readonly term: Term;
  readonly count: number;
  readonly root: Hash;
}

const layout: Codec<SharedReplyFields> = struct({
  term: termCodec,
  count: u16,
  root: hashCodec,
  place: u16,
  path: list(hashCodec, { min: 0, max: PATH_MAX, what: 'hashes' }),
  results: resultsCodec,
});

/**
 * Packs a shared reply into a ReadReply. The signature is still that of the shared reply's statement, which
 * `unwrapSharedReply` restores.
 */
export function wrapSharedReply(reply: SharedReply, digest: HashFunction): ReadReply {
  const { signed, requestDigest } = reply;
  const { epoch, index } = signed.statement;
  const result = encode(layout, { ...reply, ...signed.statement });
  const statement = {
    kind: 'read-reply',
    epoch,
    nonce: SHARED_REPLY_NONCE,
    queryDigest: requestDigest,
    applied: index,
    prepared: index,
    resultDigest: digest(result),
  } as const;
  return { kind: 'read-reply', signed: { ...signed, statement }, result };
}

export function isSharedReply({ signed }: ReadReply): boolean {
  return signed.statement.nonce === SHARED_REPLY_NONCE;
}

/** Fails unless the reply's path leads to the signed root. */
export function unwrapSharedReply(
  { signed, result }: ReadReply,
  digest: HashFunction,
): DecodeResult<SharedReply> {
  const { epoch, applied: index, prepared, queryDigest: requestDigest } = signed.statement;
  return decode(result, (reader) => {
    const { term: of, count, root, ...rest } = layout.read(reader, null);
    const reply = { requestDigest, ...rest };
    if (prepared !== index)
      throw new DecodeError('a batched reply refers to two different entries');
    if (rootFromInclusionProof(replyLeafHash(reply, digest), { ...reply, count }, digest) !== root)
      throw new DecodeError('the results do not match the signed Merkle root');
    const statement = { kind: 'shared-reply', epoch, index, term: of, count, root } as const;
    return { kind: 'shared-reply', signed: { ...signed, statement }, ...reply };
  });
}
