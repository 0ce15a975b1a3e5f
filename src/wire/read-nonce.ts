/**
 * C12: an answer names its asker. A ReadReply has no field for the client, so the query's digest in it covers the client
 * if the nonce asks for that.
 */
import { utf8 } from '../base/bytes.ts';
import { ByteWriter } from '../base/writer.ts';
import type { Hash, HashFunction } from '../consensus/model/ids.ts';
import type { ReadStatement } from '../consensus/model/statement.ts';

/** The first half of a nonce is random, and is all that a Refusal quotes. */
export const NONCE_RANDOM_BYTES = 8;
/** The second half: "to asker" in ASCII. */
const NAMES_ASKER = '746f2061736b6572';
/** No query of a client begins with these bytes, so the two forms of the digest never coincide. */
const DOMAIN: Uint8Array = utf8('tangaroa asker');

/** `random` has `NONCE_RANDOM_BYTES` in hexadecimal. */
export function nonceNamingAsker(random: string): string {
  return random + NAMES_ASKER;
}

/** The `queryDigest` that a node signs in its answer to a Read. */
export function answeredQueryDigest(
  { client, nonce, queryDigest }: Omit<ReadStatement, 'kind'>,
  digest: HashFunction,
): Hash {
  if (!nonce.endsWith(NAMES_ASKER)) return queryDigest;
  return ByteWriter.withShared((writer) => writer.raw(DOMAIN).hex(client).hex(queryDigest), digest);
}
