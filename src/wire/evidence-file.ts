/**
 * Evidence as a file, with one JSON object per line. The readable fields must match the encoded bytes. With the
 * genesis, `client/admin/evidence-proof.ts` can check whether the evidence is valid.
 */
import { assert } from '../base/assert.ts';
import { toBase64 } from '../base/base64.ts';
import { limits } from '../base/limits.ts';
import { quoted } from '../base/text.ts';
import { evidenceId, hashSaid, subjectOf } from '../consensus/model/evidence.ts';
import type { EvidenceId } from '../consensus/model/evidence.ts';
import type { EvidenceBody } from '../consensus/model/testimony.ts';
import type { ClusterId, Digest } from '../consensus/model/ids.ts';
import { decodeEvidence, encodeEvidence } from './evidence.ts';
import { headOf, LineError, parseProofLine } from './proof-line.ts';
import type { ProofFormat, ProofLine, ProofLineResult } from './proof-line.ts';

/** 64-bit numbers are strings, so that programs do not round them. */
const FORMAT: ProofFormat = {
  name: 'evidence',
  fields: ['id', 'culprit', 'epoch', 'term', 'kind', 'index', 'hashes'],
  charactersMax: limits.evidenceLineBytesMax,
};

export interface EvidenceLine {
  readonly clusterId: ClusterId;
  readonly id: EvidenceId;
  readonly body: EvidenceBody;
}

type Said = string | readonly (string | null)[];

/** The readable fields of a piece of evidence. */
function describeEvidence(
  clusterId: ClusterId,
  body: EvidenceBody,
  digest: Digest,
): Readonly<Record<string, Said>> {
  const subject = subjectOf(body);
  const { culprit, epoch, term, kind, index } = subject;
  return {
    id: evidenceId(clusterId, subject, digest),
    culprit,
    epoch: String(epoch),
    term: String(term),
    kind,
    index: String(index),
    hashes: [hashSaid(body.first, index, digest), hashSaid(body.second, index, digest)],
  };
}

/** The line for verified evidence, without the final newline. */
export function formatEvidenceLine(
  clusterId: ClusterId,
  body: EvidenceBody,
  digest: Digest,
): string {
  const line = JSON.stringify({
    ...headOf(FORMAT, clusterId),
    ...describeEvidence(clusterId, body, digest),
    bytes: toBase64(encodeEvidence(body)),
  });
  assert(line.length <= limits.evidenceLineBytesMax, 'evidence fits a line');
  return line;
}

/** Returns the line's content, or an error that names the invalid field. */
export function parseEvidenceLine(text: string, digest: Digest): ProofLineResult<EvidenceLine> {
  return parseProofLine(text, FORMAT, (line) => readEvidence(line, digest));
}

function readEvidence({ clusterId, bytes, fields }: ProofLine, digest: Digest): EvidenceLine {
  const decoded = decodeEvidence(bytes);
  if (!decoded.ok) throw new LineError(`evidence.bytes holds no evidence: ${decoded.reason}`);
  const body = decoded.value;
  const said = describeEvidence(clusterId, body, digest);
  for (const [name, value] of Object.entries(said)) checkField(name, fields[name], value);
  return { clusterId, id: said['id'] as EvidenceId, body };
}

function checkField(name: string, written: unknown, said: Said): void {
  const isSame =
    typeof said === 'string'
      ? written === said
      : Array.isArray(written) &&
        written.length === said.length &&
        said.every((each, i) => each === written[i]);
  if (!isSame)
    throw new LineError(
      `evidence.${name} is ${quoted(written)}, but its bytes say ${JSON.stringify(said)}`,
      'not-proven',
    );
}
