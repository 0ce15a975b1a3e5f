/**
 * Encodes a client's query about how one of its requests was executed, and the voters' answer (R1). With the signatures
 * of a quorum, query and answer form a receipt that anyone can verify (R3).
 */
import { decode, DecodeError, ByteReader, type DecodeResult } from '../base/binary.ts';
import { withDecodeCheck, encode, hex, struct, u8, type Codec } from '../base/codec.ts';
import { limits } from '../base/limits.ts';
import { NODE_OPCODES } from '../base/node-codes.ts';
import { ByteWriter } from '../base/writer.ts';
import { headerCodec, type EntryHeader } from '../consensus/model/header.ts';
import type { HashFunction, Epoch } from '../consensus/model/ids.ts';
import { epochCodec, indexCodec, nodeIdCodec, signatureCodec } from '../consensus/model/layout.ts';
import type { ReadReplyStatement, RequestStatement, Signed } from '../consensus/model/statement.ts';
import { READ_NONCE_BYTES, STATEMENT_CODECS } from '../consensus/model/signing.ts';
import { resultsCodec } from './results.ts';
import { commandsCodec } from './request.ts';

/** The first byte of a receipt query (R1). An error in answer to it is too short to be mistaken for an entry's header. */
export const RECEIPT_OPCODE: number = NODE_OPCODES.receipt;

/** The request's statement in 82 bytes. It omits the session id (C2), because the query's nonce begins with that id. */
const statement: Codec<RequestStatement> = {
  write: (writer, request) => {
    STATEMENT_CODECS['client-request'].write(writer, { ...request, session: undefined });
  },
  read: (reader) => {
    const read = STATEMENT_CODECS['client-request'].read(reader, null);
    if (read.session !== undefined)
      throw new DecodeError("unexpected session id in a receipt's request");
    return read;
  },
};

/** R1: the entry that executed a request, and the results. */
export interface RequestExecutionRecord {
  readonly header: EntryHeader;
  readonly results: readonly Uint8Array[];
}

const execution: Codec<RequestExecutionRecord> = struct({
  header: headerCodec,
  results: resultsCodec,
});

export function encodeReceiptQuery(request: RequestStatement): Uint8Array {
  return ByteWriter.toBytes((writer) => statement.write(writer.u8(RECEIPT_OPCODE), request));
}

export function decodeReceiptQuery(bytes: Uint8Array): DecodeResult<RequestStatement> {
  return decode(bytes, (reader) => {
    if (reader.u8() !== RECEIPT_OPCODE) throw new DecodeError('not a receipt query');
    return statement.read(reader, null);
  });
}

/**
 * Encodes a voter's answer to a receipt query. `answer` is null, which gives no bytes, if the node does not know
 * whether the request was executed.
 */
export function encodeExecutionRecord(answer: RequestExecutionRecord | null): Uint8Array {
  return answer === null ? new Uint8Array() : encode(execution, answer);
}

export function decodeExecutionRecord(
  bytes: Uint8Array,
): DecodeResult<RequestExecutionRecord | null> {
  if (bytes.length === 0) return { ok: true, value: null };
  return decode(bytes, (reader) => execution.read(reader, null));
}

/** The part of a voter's answer that differs between voters. */
export type ReceiptSignature = Pick<ReadReplyStatement, 'nonce' | 'applied' | 'prepared'> &
  Pick<Signed, 'signer' | 'signature'>;

export interface Receipt extends RequestExecutionRecord {
  readonly request: RequestStatement;
  readonly commands: readonly Uint8Array[];
  /** The epoch in which the voters signed. It may be later than the entry's. */
  readonly epoch: Epoch;
  /** Ascending by signer. */
  readonly signatures: readonly ReceiptSignature[];
}

function lengthPrefixed<T>(inner: Codec<T>, max: number): Codec<T> {
  return {
    write: (writer, value) => {
      const within = new ByteWriter();
      inner.write(within, value);
      writer.bytes(within.finish());
    },
    read: (reader) => {
      const within = new ByteReader(reader.bytes(max));
      const value = inner.read(within, null);
      within.end();
      return value;
    },
  };
}

const oneSignature: Codec<ReceiptSignature> = struct({
  signer: nodeIdCodec,
  nonce: hex(READ_NONCE_BYTES),
  applied: indexCodec,
  prepared: indexCodec,
  signature: signatureCodec,
});

const signatures: Codec<readonly ReceiptSignature[]> = {
  write: (writer, all) => {
    writer.u8(all.length);
    for (const each of all) oneSignature.write(writer, each);
  },
  read: (reader) => {
    const all: ReceiptSignature[] = [];
    for (let left = u8.read(reader, null); left > 0; left--) {
      const each = oneSignature.read(reader, null);
      if (each.signer <= (all.at(-1)?.signer ?? ''))
        throw new DecodeError(`the signature of ${each.signer} is out of order`);
      all.push(each);
    }
    return all;
  },
};

const receipt: Codec<Receipt> = withDecodeCheck(
  struct({
    request: statement,
    commands: lengthPrefixed(commandsCodec, limits.requestBytesMax),
    header: headerCodec,
    results: lengthPrefixed(resultsCodec, limits.answerBytesMax),
    epoch: epochCodec,
    signatures,
  }),
  ({ request, commands, results }) =>
    request.count === 1 && commands.length === 1 && results.length === 1
      ? null
      : 'a receipt must have exactly one command and one result',
);

export function encodeReceipt(value: Receipt): Uint8Array {
  return encode(receipt, value);
}

export function decodeReceipt(bytes: Uint8Array): DecodeResult<Receipt> {
  return decode(bytes, (reader) => receipt.read(reader, null));
}

/** Reconstructs the statement that each voter signed (M1): its answer to the receipt query (R1). */
export function receiptStatements(
  { request, header, results, epoch: of, signatures: all }: Receipt,
  digest: HashFunction,
): readonly Signed<ReadReplyStatement>[] {
  const queryDigest = digest(encodeReceiptQuery(request));
  const resultDigest = digest(encodeExecutionRecord({ header, results }));
  return all.map(({ signer, signature: signed, ...fields }) => ({
    signer,
    statement: { kind: 'read-reply', epoch: of, queryDigest, resultDigest, ...fields },
    signature: signed,
  }));
}
