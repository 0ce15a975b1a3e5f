/** The canonical encoding of evidence (V1), and the query by which a client asks a node for one piece. */
import { DecodeError, decode } from '../base/binary.ts';
import { NODE_CODES } from '../base/node-codes.ts';
import { Writer } from '../base/writer.ts';
import type { Decoded } from '../base/binary.ts';
import { encode, list, oneOf, optional, struct } from '../base/codec.ts';
import type { Codec } from '../base/codec.ts';
import { limits } from '../base/limits.ts';
import type { EvidenceId } from '../consensus/model/evidence.ts';
import type { EvidenceBody, Testimony } from '../consensus/model/testimony.ts';
import { headerLayout } from '../consensus/model/header.ts';
import { epoch, HASH_BYTES, index, nodeId } from '../consensus/model/layout.ts';
import { signed } from './signed.ts';

const headers = list(headerLayout, { min: 0, max: limits.fetchHeadersMax, what: 'headers' });

const testimonyKind = oneOf(['append-entries', 'append-entries-response'], 'kind of testimony');
const testimonies = {
  'append-entries': struct({ signed: signed('append-entries'), headers }),
  'append-entries-response': struct({ signed: signed('append-entries-response'), headers }),
};
const testimony: Codec<Testimony> = {
  write: (writer, value) => {
    const { kind } = value.signed.statement;
    testimonyKind.write(writer, kind);
    (testimonies[kind] as Codec<Testimony>).write(writer, value);
  },
  read: (reader, context) => testimonies[testimonyKind.read(reader, context)].read(reader, context),
};

/** Evidence in a message, and in the entry that replaces a convicted voter (G10). */
export const evidence: Codec<EvidenceBody> = struct({
  culprit: nodeId,
  epoch,
  index,
  first: testimony,
  second: testimony,
});

/** The host answers this query itself, without the state machine. */
export const EVIDENCE_QUERY: number = NODE_CODES.evidence;

export function encodeEvidence(body: EvidenceBody): Uint8Array {
  return encode(evidence, body);
}

/** Checks the form and limits only; `crypto/` checks whether the evidence is valid. */
export function decodeEvidence(bytes: Uint8Array): Decoded<EvidenceBody> {
  return decodeWithin(limits.evidenceBytesMax, bytes, evidence);
}

export function encodeEvidenceQuery(id: EvidenceId): Uint8Array {
  return new Writer(1 + HASH_BYTES).u8(EVIDENCE_QUERY).hex(id).finish();
}

export function decodeEvidenceQuery(bytes: Uint8Array): Decoded<EvidenceId> {
  return decode(bytes, (reader) => {
    if (reader.u8() !== EVIDENCE_QUERY) throw new DecodeError('not a query for evidence');
    return reader.hex(HASH_BYTES) as EvidenceId;
  });
}

/** Null if the node does not have the requested evidence. */
const answer = optional(evidence);

export function encodeEvidenceAnswer(body: EvidenceBody | null): Uint8Array {
  return encode(answer, body);
}

export function decodeEvidenceAnswer(bytes: Uint8Array): Decoded<EvidenceBody | null> {
  return decodeWithin(limits.evidenceBytesMax + 1, bytes, answer);
}

function decodeWithin<T>(max: number, bytes: Uint8Array, codec: Codec<T>): Decoded<T> {
  return bytes.length > max
    ? { ok: false, reason: `longer than ${limits.evidenceBytesMax} bytes` }
    : decode(bytes, (reader) => codec.read(reader, null));
}
