/** Messages between clients and nodes: version ‖ kind ‖ signer ‖ statement ‖ signature ‖ body, as between nodes. */
import type { DecodeResult } from '../base/binary.ts';
import {
  constant,
  copyOnRead,
  encode,
  restBytes,
  struct,
  union,
  type Codec,
} from '../base/codec.ts';
import { limits } from '../base/limits.ts';
import { NODE_OPCODES } from '../base/node-codes.ts';
import type { HashFunction } from '../consensus/model/ids.ts';
import { HASH_BYTES, SIGNATURE_BYTES, signatureCodec } from '../consensus/model/layout.ts';
import type {
  ClientMessage,
  NodeToClientMessage,
  SharedReply,
} from '../consensus/model/message.ts';
import { READ_NONCE_BYTES, STATEMENT_CODECS, STATEMENT_CODE } from '../consensus/model/signing.ts';
import { refusalCodec, signedBodyCodec } from './body.ts';
import { configurationChangeCodec } from './change.ts';
import type { ClientWireContext, WireContext } from './context.ts';
import { wireEpochProofCodec } from './epoch-proof.ts';
import { decodeFrame, encodeFrame } from './frame.ts';
import { embeddedRequestCodec } from './request.ts';
import { resultsCodec } from './results.ts';
import { wrapSharedReply, isSharedReply, unwrapSharedReply } from './shared-reply.ts';
import { withDigestCheckedField, signedCodec } from './signed.ts';

const clientMessages: Codec<ClientMessage, ClientWireContext> = union(
  'kind',
  STATEMENT_CODE,
  {
    'client-request': struct({
      kind: constant('client-request'),
      // The request is copied, because it waits in the core, and would otherwise keep a socket's whole buffer in
      // memory.
      request: embeddedRequestCodec(copyOnRead(restBytes(limits.requestBytesMax, 'request'))),
    }),
    // The statement names the client, so the signer is omitted.
    read: withDigestCheckedField(
      struct({
        kind: constant('read'),
        statement: STATEMENT_CODECS.read,
        signature: signatureCodec,
      }),
      'query',
      copyOnRead(restBytes(limits.requestBytesMax, 'query')),
      ({ statement }) => statement.queryDigest,
    ),
    change: struct({ kind: constant('change'), change: configurationChangeCodec }),
  },
  'unknown message type from a client',
);

const nodeMessages: Codec<Exclude<NodeToClientMessage, SharedReply>, WireContext> = union(
  'kind',
  STATEMENT_CODE,
  {
    'client-reply': withDigestCheckedField(
      struct({ kind: constant('client-reply'), signed: signedCodec('client-reply') }),
      'results',
      resultsCodec,
      (reply) => reply.signed.statement.resultsDigest,
    ),
    'read-reply': withDigestCheckedField(
      struct({ kind: constant('read-reply'), signed: signedCodec('read-reply') }),
      'result',
      restBytes(limits.answerBytesMax, 'result'),
      (reply) => reply.signed.statement.resultDigest,
    ),
    refusal: signedBodyCodec('refusal', refusalCodec),
    succession: signedBodyCodec('succession', wireEpochProofCodec),
  },
  'unknown message type from a node',
);

/** Encodes results; `ReplyStatement.resultsDigest` is the digest of this encoding. */
export function encodeResults(all: readonly Uint8Array[]): Uint8Array {
  return encode(resultsCodec, all);
}

export function encodeClientMessage(message: ClientMessage): Uint8Array {
  return encodeFrame(clientMessages, message);
}

/** The size of the request that follows a frame's version and kind, without decoding it; 0 for other kinds. */
export function requestBytesOf(frame: Uint8Array): number {
  return frame[1] === STATEMENT_CODE['client-request'] ? frame.length - 2 : 0;
}

export function isChangeFrame(frame: Uint8Array): boolean {
  return frame[1] === STATEMENT_CODE.change;
}

/** The offset of the query in a Read: after version, kind, client, nonce, digest and signature. */
const QUERY_AT: number = 2 + 2 * HASH_BYTES + READ_NONCE_BYTES + SIGNATURE_BYTES;

export function isStatusQueryFrame(frame: Uint8Array): boolean {
  return frame[1] === STATEMENT_CODE.read && frame[QUERY_AT] === NODE_OPCODES.status;
}

/**
 * Decodes a client's message. It is then canonical, within limits, and matches its signed digests, but `crypto/` still
 * has to verify it.
 */
export function decodeClientMessage(
  frame: Uint8Array,
  context: ClientWireContext,
): DecodeResult<ClientMessage> {
  return decodeFrame(clientMessages, frame, context);
}

export function encodeNodeToClientMessage(
  message: NodeToClientMessage,
  digest: HashFunction,
): Uint8Array {
  const sent = message.kind === 'shared-reply' ? wrapSharedReply(message, digest) : message;
  return encodeFrame(nodeMessages, sent);
}

/** Copies the frame first, because the decoded results share memory with it, and it may be part of a larger buffer. */
export function decodeNodeToClientMessage(
  frame: Uint8Array,
  context: WireContext,
): DecodeResult<NodeToClientMessage> {
  const decoded = decodeFrame(nodeMessages, new Uint8Array(frame), context);
  if (!decoded.ok || decoded.value.kind !== 'read-reply' || !isSharedReply(decoded.value))
    return decoded;
  return unwrapSharedReply(decoded.value, context.digest);
}

/**
 * The number by which a refusal identifies the refused message: a request's first sequence number, the first half of a
 * read's nonce, or 0 for a configuration change.
 */
export function messageIdForRefusal(message: ClientMessage): bigint {
  if (message.kind === 'change') return 0n;
  if (message.kind === 'read') return BigInt(`0x${message.statement.nonce.slice(0, 16)}`);
  return message.request.statement.first;
}
