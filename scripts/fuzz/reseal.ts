/**
 * Repairs digests and signatures in changed bytes: the digest of the body, and the signature of the signer. So a
 * mutation passes the checks that refuse accidental damage, and reaches the code behind them. `secretOf` provides the
 * available keys. Bytes that cannot be decoded stay unchanged.
 */
import { DecodeError, ByteReader } from '../../src/base/binary.ts';
import { concatBytes } from '../../src/base/bytes.ts';
import { ByteWriter } from '../../src/base/writer.ts';
import type { ClusterId, HashFunction, Signature } from '../../src/consensus/model/ids.ts';
import { SIGNATURE_BYTES } from '../../src/consensus/model/layout.ts';
import {
  signingBytes,
  STATEMENT_CODE,
  STATEMENT_CODECS,
  writeStatement,
} from '../../src/consensus/model/signing.ts';
import type { Statement } from '../../src/consensus/model/statement.ts';

export interface SigningKeys {
  readonly clusterId: ClusterId;
  readonly digest: HashFunction;
  readonly sign: (message: Uint8Array, secret: Uint8Array) => Signature;
  /** The secret key of a node or client; null if the fuzzer does not have it. */
  readonly secretOf: (signer: string) => Uint8Array | null;
}

/** The field with the digest of the content after the signature; `bodyDigest` for all others. */
const DIGEST_OF: Readonly<Record<string, string>> = {
  'client-request': 'commandsDigest',
  'client-reply': 'resultsDigest',
  read: 'queryDigest',
  'read-reply': 'resultDigest',
};

const KINDS = new Map(
  (Object.keys(STATEMENT_CODE) as Statement['kind'][]).map((kind) => [STATEMENT_CODE[kind], kind]),
);

/** Repairs a frame between Tangaroa's peers, or between clients and nodes. */
export function resealFrame(frame: Uint8Array, keys: SigningKeys): Uint8Array {
  try {
    const reader = new ByteReader(frame);
    reader.u8();
    const kind = KINDS.get(reader.u8());
    if (kind === undefined || kind.endsWith('handshake')) return frame;
    const sender = kind === 'client-request' || kind === 'read' ? null : reader.text();
    const start = reader.offset;
    const said: Statement = STATEMENT_CODECS[kind].read(reader, undefined);
    const signature = frame.subarray(reader.offset, reader.offset + SIGNATURE_BYTES);
    const body = frame.subarray(reader.offset + SIGNATURE_BYTES);
    const field = DIGEST_OF[kind] ?? 'bodyDigest';
    const statement = field in said ? { ...said, [field]: keys.digest(body) } : said;
    const signer = sender ?? ('client' in statement ? statement.client : '');
    const secret = keys.secretOf(signer);
    const sealed =
      secret === null
        ? signature
        : keys.sign(signingBytes(keys.clusterId, signer, statement), secret);
    const bytes = writeStatement(new ByteWriter(), statement).finish();
    return concatBytes(frame.subarray(0, start), bytes, sealed, body);
  } catch (error) {
    if (error instanceof DecodeError) return frame;
    throw error;
  }
}
