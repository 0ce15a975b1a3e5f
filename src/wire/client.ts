/** Messages between clients and nodes: version ‖ kind ‖ signer ‖ statement ‖ signature ‖ body, as between nodes. */
import type { Decoded } from '../base/binary.ts';
import { constant, copied, encode, rest, struct, union } from '../base/codec.ts';
import type { Codec } from '../base/codec.ts';
import { limits } from '../base/limits.ts';
import type { Digest } from '../consensus/model/ids.ts';
import { signature } from '../consensus/model/layout.ts';
import type {
  ClientMessage,
  NodeToClientMessage,
  SharedReply,
} from '../consensus/model/message.ts';
import { STATEMENTS, STATEMENT_CODE } from '../consensus/model/signing.ts';
import { refusal, withBody } from './body.ts';
import { change } from './change.ts';
import type { ClientContext, WireContext } from './context.ts';
import { sentProof } from './epoch-proof.ts';
import { decodeFrame, encodeFrame } from './frame.ts';
import { requestIn } from './request.ts';
import { resultsLayout } from './results.ts';
import { answerWith, isShared, sharedIn } from './shared-reply.ts';
import { digested, signed } from './signed.ts';

const clientMessages: Codec<ClientMessage, ClientContext> = union(
  'kind',
  STATEMENT_CODE,
  {
    'client-request': struct({
      kind: constant('client-request'),
      // Reads a copy, because a request waits in the core, and would otherwise keep a socket's whole buffer in memory.
      request: requestIn(copied(rest(limits.requestBytesMax, 'request'))),
    }),
    // The statement names the client, so the signer is omitted.
    read: digested(
      struct({ kind: constant('read'), statement: STATEMENTS.read, signature }),
      'query',
      copied(rest(limits.requestBytesMax, 'query')),
      ({ statement }) => statement.queryDigest,
    ),
    change: struct({ kind: constant('change'), change }),
  },
  'nothing that a client sends',
);

const nodeMessages: Codec<Exclude<NodeToClientMessage, SharedReply>, WireContext> = union(
  'kind',
  STATEMENT_CODE,
  {
    'client-reply': digested(
      struct({ kind: constant('client-reply'), signed: signed('client-reply') }),
      'results',
      resultsLayout,
      (reply) => reply.signed.statement.resultsDigest,
    ),
    'read-reply': digested(
      struct({ kind: constant('read-reply'), signed: signed('read-reply') }),
      'result',
      rest(limits.answerBytesMax, 'result'),
      (reply) => reply.signed.statement.resultDigest,
    ),
    refusal: withBody('refusal', refusal),
    succession: withBody('succession', sentProof),
  },
  'nothing that a node sends to a client',
);

/** Encodes results; `ReplyStatement.resultsDigest` is the digest of this encoding. */
export function encodeResults(all: readonly Uint8Array[]): Uint8Array {
  return encode(resultsLayout, all);
}

export function encodeClientMessage(message: ClientMessage): Uint8Array {
  return encodeFrame(clientMessages, message);
}

/**
 * Decodes a client's message. It is then canonical, within limits, and matches its signed digests, but `crypto/` still
 * has to verify it.
 */
export function decodeClientMessage(
  frame: Uint8Array,
  context: ClientContext,
): Decoded<ClientMessage> {
  return decodeFrame(clientMessages, frame, context);
}

export function encodeNodeToClientMessage(
  message: NodeToClientMessage,
  digest: Digest,
): Uint8Array {
  const sent = message.kind === 'shared-reply' ? answerWith(message, digest) : message;
  return encodeFrame(nodeMessages, sent);
}

/** Results are views of a copy of the frame, because the frame may be part of a larger buffer. */
export function decodeNodeToClientMessage(
  frame: Uint8Array,
  context: WireContext,
): Decoded<NodeToClientMessage> {
  const decoded = decodeFrame(nodeMessages, new Uint8Array(frame), context);
  if (!decoded.ok || decoded.value.kind !== 'read-reply' || !isShared(decoded.value))
    return decoded;
  return sharedIn(decoded.value, context.digest);
}

/** The number by which a refusal identifies the refused message. Of a read's nonce, only the first half fits. */
export function refusalNumberOf(message: ClientMessage): bigint {
  if (message.kind === 'change') return 0n;
  if (message.kind === 'read') return BigInt(`0x${message.statement.nonce.slice(0, 16)}`);
  return message.request.statement.first;
}
