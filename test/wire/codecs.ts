/** Every pair of encoder and decoder in src/wire, with values of every kind, for property tests. */
import * as fc from 'fast-check';
import type { Arbitrary } from 'fast-check';
import { decode, type DecodeResult } from '../../src/base/binary.ts';
import { ByteWriter } from '../../src/base/writer.ts';
import { PROTOCOL_VERSION } from '../../src/consensus/model/handshake.ts';
import type { LogIndex } from '../../src/consensus/model/ids.ts';
import type { DigestSignedBody, PeerMessageBody } from '../../src/consensus/model/message.ts';
import { STATEMENT_CODE, writeStatement } from '../../src/consensus/model/signing.ts';
import { decodeCommand, encodeCommand } from '../../src/key-value/command.ts';
import { decodeResult, encodeResult } from '../../src/key-value/result.ts';
import {
  decodeQuery,
  decodeQueryResult,
  encodeQuery,
  encodeQueryResult,
} from '../../scripts/lib/protocol/queries.ts';
import { BODY_CODECS, encodeBody } from '../../src/wire/body.ts';
import {
  decodeClientMessage,
  decodeNodeToClientMessage,
  encodeClientMessage,
  encodeNodeToClientMessage,
  encodeResults,
} from '../../src/wire/client.ts';
import { decodeEpochProof, encodeEpochProof } from '../../src/wire/epoch-proof.ts';
import { decodeHandshake, encodeHandshake } from '../../src/wire/handshake.ts';
import { decodeEntryContent, encodeEntryContent } from '../../src/wire/payload.ts';
import { decodePeerMessage, encodePeerMessage } from '../../src/wire/peer.ts';
import { decodeRaftMessage, encodeRaftMessage } from '../../src/wire/raft.ts';
import {
  decodeAcceptedRecord,
  decodeCertificateRecord,
  decodeCommitRecord,
  decodeEntryRecord,
  decodeEpochRecord,
  decodeEvidenceRecord,
  decodeTermRecord,
  decodeVoteRecord,
  encodeAcceptedRecord,
  encodeCertificateRecord,
  encodeEntryRecord,
  encodeEpochRecord,
  encodeEvidenceRecord,
  encodeTermRecord,
  encodeVoteRecord,
} from '../../src/wire/record.ts';
import { decodeRequest, encodeCommands } from '../../src/wire/request.ts';
import { signedCodec } from '../../src/wire/signed.ts';
import { client, epoch, hashOf, signedBy } from './build.ts';
import {
  anyCertificate,
  certificate,
  content,
  context,
  entry,
  epochProof,
  request,
  evidence,
} from '../../scripts/lib/fixtures/arbitraries.ts';
import {
  acceptedRecord,
  bodies,
  clientMessages,
  handshakeFrames,
  nodeToClientMessages,
  peerMessages,
  termRecord,
  voteRecord,
} from '../../scripts/lib/fixtures/arbitrary-messages.ts';
import {
  answers,
  anyKeys,
  commands,
  queries,
  results,
  values as plainValues,
} from '../machine/arbitraries.ts';
import { raftContext, raftMessages } from '../../scripts/lib/fixtures/arbitrary-raft-messages.ts';
import { headerKindOf, type EntryContent } from '../../src/consensus/model/entry.ts';

/** A value with its bytes and its decoder. The type of the value stays inside. */
export interface CodecSample {
  readonly value: unknown;
  readonly bytes: Uint8Array;
}
export interface Codec {
  readonly name: string;
  readonly sample: Arbitrary<CodecSample>;
  readonly decode: (bytes: Uint8Array) => DecodeResult<CodecSample>;
}

function codec<T>(
  name: string,
  values: Arbitrary<T>,
  encode: (value: T) => Uint8Array,
  read: (bytes: Uint8Array) => DecodeResult<T>,
): Codec {
  const sampleOf = (value: T): CodecSample => ({ value, bytes: encode(value) });
  return {
    name,
    sample: values.map(sampleOf),
    decode: (bytes) => {
      const decoded = read(bytes);
      return decoded.ok ? { ok: true, value: sampleOf(decoded.value) } : decoded;
    },
  };
}

function each<T>(
  values: Readonly<Record<string, Arbitrary<T>>>,
  encode: (value: T) => Uint8Array,
  read: (bytes: Uint8Array) => DecodeResult<T>,
): readonly Codec[] {
  return Object.entries(values).map(([name, value]) => codec(name, value, encode, read));
}

/** Contents may have the value `malformed`. Here it becomes a reason, as with the other decoders. */
function payloadCodec(kind: 'batch' | 'term' | 'configuration'): Codec {
  type Sound = Exclude<EntryContent, { kind: 'malformed' }>;
  const values = content.filter((value) => headerKindOf(value) === kind);
  return codec<Sound>(`payload of kind ${kind}`, values, encodeEntryContent, (bytes) => {
    const decoded = decodeEntryContent(kind, bytes, context);
    return decoded.kind === 'malformed'
      ? { ok: false, reason: decoded.reason }
      : { ok: true, value: decoded };
  });
}

const { digest } = context;

/** A body from a sender that signs the digest of arbitrary bytes, so that only the layout can refuse it. */
function bodyCodec<B extends PeerMessageBody>(kind: B['kind'], values: Arbitrary<B>): Codec {
  return codec<DigestSignedBody>(`body of ${kind}`, values, encodeBody, (bytes) =>
    decode(
      bytes,
      (reader) => ({ kind, body: BODY_CODECS[kind].read(reader, context) }) as PeerMessageBody,
    ),
  );
}

/** Like `bodyCodec`, for the results of a reply. */
const resultsCodec: Codec = codec(
  'results of a reply',
  fc.array(fc.uint8Array({ maxLength: 9 }), { minLength: 1, maxLength: 4 }),
  encodeResults,
  (bytes) => {
    const statement = { ...REPLY.statement, resultsDigest: digest(bytes) };
    const frame = new ByteWriter().u8(PROTOCOL_VERSION).u8(STATEMENT_CODE['client-reply']);
    signedCodec('client-reply').write(frame, { ...REPLY, statement });
    const decoded = decodeNodeToClientMessage(frame.raw(bytes).finish(), context);
    if (!decoded.ok) return decoded;
    if (decoded.value.kind !== 'client-reply') throw new Error('a reply');
    return { ok: true, value: decoded.value.results };
  },
);

const REPLY = signedBy('node-1', {
  kind: 'client-reply',
  epoch: epoch(1),
  client,
  first: 1n,
  requestDigest: hashOf('9d'),
  index: 7 as LogIndex,
  resultsDigest: hashOf('5d'),
});

/** Like `bodyCodec`, for the commands of a client. */
const commandsCodec: Codec = codec(
  'commands of a client',
  fc.array(fc.uint8Array({ maxLength: 9 }), { minLength: 1, maxLength: 4 }),
  encodeCommands,
  (bytes) => {
    // The sender chooses a matching count: the first four bytes are the list's own count.
    const count = bytes.length < 4 ? 1 : new DataView(bytes.buffer).getUint16(2);
    const statement = { ...REQUEST, count, commandsDigest: digest(bytes) };
    const writer = writeStatement(new ByteWriter(), statement).raw(new Uint8Array(64));
    const decoded = decodeRequest(writer.raw(bytes).finish(), context);
    return decoded.ok ? { ok: true, value: decoded.value.commands } : decoded;
  },
);

const REQUEST = {
  kind: 'client-request',
  client,
  first: 1n,
  count: 1,
  commandsDigest: hashOf('cd'),
  acknowledged: 0n,
} as const;

export const codecs: readonly Codec[] = [
  ...each(peerMessages, encodePeerMessage, (bytes) => decodePeerMessage(bytes, context)),
  ...each(raftMessages, encodeRaftMessage, (bytes) => decodeRaftMessage(bytes, raftContext)).map(
    ({ name, ...rest }) => ({ name: `raft ${name}`, ...rest }),
  ),
  ...each(clientMessages, encodeClientMessage, (bytes) => decodeClientMessage(bytes, context)),
  ...each(
    nodeToClientMessages,
    (message) => encodeNodeToClientMessage(message, context.digest),
    (bytes) => decodeNodeToClientMessage(bytes, context),
  ),
  bodyCodec('fetch-entries', bodies['fetch-entries']),
  bodyCodec('entries', bodies.entries),
  bodyCodec('forward', bodies.forward),
  bodyCodec('forward-change', bodies['forward-change']),
  bodyCodec('proof', bodies.proof),
  bodyCodec('succession', bodies.succession),
  bodyCodec('evidence', bodies.evidence),
  resultsCodec,
  commandsCodec,
  ...each(handshakeFrames, encodeHandshake, (bytes) => decodeHandshake(bytes, context)),
  ...(['batch', 'term', 'configuration'] as const).map(payloadCodec),
  codec(
    'request',
    request,
    ({ bytes }) => bytes,
    (bytes) => decodeRequest(bytes, context),
  ),
  codec('record of an entry', entry, encodeEntryRecord, (bytes) =>
    decodeEntryRecord(bytes, context),
  ),
  codec(
    'record of a term',
    termRecord,
    (value) => encodeTermRecord(value, digest),
    (bytes) => decodeTermRecord(bytes, context),
  ),
  codec(
    'record of the accepted position',
    acceptedRecord,
    (value) => encodeAcceptedRecord(value, digest),
    (bytes) => decodeAcceptedRecord(bytes, context),
  ),
  codec(
    'record of a certificate',
    anyCertificate,
    (value) => encodeCertificateRecord(value, digest),
    (bytes) => decodeCertificateRecord(bytes, context),
  ),
  codec(
    'record of a commit certificate',
    certificate('commit'),
    (value) => encodeCertificateRecord(value, digest),
    (bytes) => decodeCommitRecord(bytes, context),
  ),
  codec(
    'record of evidence',
    evidence,
    (value) => encodeEvidenceRecord(value, digest),
    (bytes) => decodeEvidenceRecord(bytes, context),
  ),
  codec(
    'record of an epoch',
    epochProof,
    (value) => encodeEpochRecord(value, digest),
    (bytes) => decodeEpochRecord(bytes, context),
  ),
  codec('proof of an epoch in a file', epochProof, encodeEpochProof, (bytes) =>
    decodeEpochProof(bytes, context),
  ),
  codec(
    'record of a vote',
    voteRecord,
    (value) => encodeVoteRecord(value, digest),
    (bytes) => decodeVoteRecord(bytes, context),
  ),
  codec('command', commands(anyKeys, plainValues), encodeCommand, decodeCommand),
  codec('result of a command', results, encodeResult, decodeResult),
  codec('query', queries, encodeQuery, decodeQuery),
  codec('answer to a query', answers, encodeQueryResult, decodeQueryResult),
];

/** Changes, drops, doubles and adds bytes, like a faulty transport or disk. */
export function mutatedBytes(sample: Arbitrary<CodecSample>): Arbitrary<Uint8Array> {
  const at = fc.nat();
  const byte = fc.nat({ max: 255 });
  return fc
    .tuple(sample, fc.array(fc.tuple(fc.nat({ max: 4 }), at, byte), { minLength: 1, maxLength: 3 }))
    .map(([{ bytes }, changes]) => changes.reduce(mutate, bytes));
}

function mutate(bytes: Uint8Array, [how, at, byte]: readonly [number, number, number]): Uint8Array {
  const list = [...bytes];
  const index = at % (list.length + 1);
  if (how === 0) list.splice(index, 1, byte);
  else if (how === 1) list.splice(index, 1);
  else if (how === 2) list.splice(index, 0, byte);
  else if (how === 3) list.length = index;
  // Versions, kinds and counts are near the beginning.
  else list.splice(at % Math.min(list.length + 1, 120), 1, byte & 3);
  return Uint8Array.from(list);
}
