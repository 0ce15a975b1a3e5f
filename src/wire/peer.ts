/** Messages between nodes: version ‖ kind ‖ signer ‖ signed statement ‖ signature ‖ other fields (M1). */
import { decode, DecodeError, type DecodeResult } from '../base/binary.ts';
import { constant, optional, struct, union, type Codec } from '../base/codec.ts';
import { limits } from '../base/limits.ts';
import { PROTOCOL_VERSION } from '../consensus/model/handshake.ts';
import type { PeerMessage } from '../consensus/model/message.ts';
import { STATEMENT_CODE } from '../consensus/model/signing.ts';
import type { NodeStatement, Signed, StatementOf } from '../consensus/model/statement.ts';
import { BODY_CODECS, signedBodyCodec } from './body.ts';
import { certificateCodec, commitCertificateCodec, suspicionCodec } from './certificate.ts';
import type { WireContext } from './context.ts';
import { entriesCodec } from './entry.ts';
import { decodeFrame, encodeFrame } from './frame.ts';
import { signedCodec } from './signed.ts';

function statementOnly<K extends NodeStatement['kind']>(
  kind: K,
): Codec<{ readonly kind: K; readonly signed: Signed<NodeStatement & StatementOf<K>> }> {
  const layout = signedCodec(kind);
  return {
    write: (writer, message) => layout.write(writer, message.signed),
    read: (reader, context) => ({ kind, signed: layout.read(reader, context) }),
  };
}

const UNKNOWN_KIND = 'unknown message type from a peer';

const LAYOUTS: {
  readonly [K in PeerMessage['kind']]: Codec<Extract<PeerMessage, { kind: K }>, WireContext>;
} = {
  'append-entries': struct({
    kind: constant('append-entries'),
    signed: signedCodec('append-entries'),
    entries: entriesCodec(limits.acceptAheadMax, limits.unprovenSignaturesMax),
    commit: optional(commitCertificateCodec),
  }),
  'append-entries-response': statementOnly('append-entries-response'),
  vote: statementOnly('vote'),
  'transfer-leadership': statementOnly('transfer-leadership'),
  ready: statementOnly('ready'),
  silent: statementOnly('silent'),
  suspect: struct({
    kind: constant('suspect'),
    signed: signedCodec('suspect'),
    certificate: optional(certificateCodec),
  }),
  'request-vote': struct({
    kind: constant('request-vote'),
    signed: signedCodec('request-vote'),
    certificate: optional(certificateCodec),
    suspicion: optional(suspicionCodec),
  }),
  'vote-refusal': struct({
    kind: constant('vote-refusal'),
    signed: signedCodec('vote-refusal'),
    certificate: certificateCodec,
  }),
  'fetch-entries': signedBodyCodec('fetch-entries', BODY_CODECS['fetch-entries']),
  entries: signedBodyCodec('entries', BODY_CODECS.entries),
  forward: signedBodyCodec('forward', BODY_CODECS.forward),
  'forward-change': signedBodyCodec('forward-change', BODY_CODECS['forward-change']),
  proof: signedBodyCodec('proof', BODY_CODECS.proof),
  succession: signedBodyCodec('succession', BODY_CODECS.succession),
  evidence: signedBodyCodec('evidence', BODY_CODECS.evidence),
};

const messages: Codec<PeerMessage, WireContext> = union(
  'kind',
  STATEMENT_CODE,
  LAYOUTS,
  UNKNOWN_KIND,
);

const KINDS = new Map(
  (Object.keys(LAYOUTS) as PeerMessage['kind'][]).map((kind) => [STATEMENT_CODE[kind], kind]),
);

/** The kind of message that a frame claims to hold; null if peers have no such kind. */
export function peerMessageKindOf(frame: Uint8Array): PeerMessage['kind'] | null {
  return KINDS.get(frame[1] ?? -1) ?? null;
}

/** Decodes only the statement with which a frame begins, so that the cost does not depend on what follows it. */
export function decodeLeadingStatement(frame: Uint8Array): DecodeResult<NodeStatement> {
  return decode(frame.subarray(2), (reader) => {
    const kind = peerMessageKindOf(frame);
    if (kind === null || frame[0] !== PROTOCOL_VERSION) throw new DecodeError(UNKNOWN_KIND);
    const { statement } = signedCodec(kind).read(reader, null);
    reader.raw(reader.remaining);
    return statement;
  });
}

export function encodePeerMessage(message: PeerMessage): Uint8Array {
  return encodeFrame(messages, message);
}

/**
 * Decodes a frame. The message is then canonical and within limits, and its hashes are computed, but `crypto/` still
 * has to verify it. The message does not keep the frame in memory.
 */
export function decodePeerMessage(
  frame: Uint8Array,
  context: WireContext,
): DecodeResult<PeerMessage> {
  return decodeFrame(messages, frame, context);
}
