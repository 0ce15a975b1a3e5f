/** Describes evidence in a sentence. */
import { groupDigits } from '../base/text.ts';
import type { EvidenceKind } from '../consensus/model/evidence.ts';
import type { EvidenceSummary } from '../wire/report.ts';

export const EVIDENCE_KIND_NAMES: Readonly<Record<EvidenceKind, string>> = {
  'append-entries': 'AppendEntries',
  'append-entries-response': 'AppendEntriesResponse',
};

/** For example `node3 signed two AppendEntries of epoch 0, term 7 with different entries at index 412`. */
export function describeEquivocation(evidence: Omit<EvidenceSummary, 'id'>): string {
  const { culprit, kind, epoch, term, index } = evidence;
  const two =
    kind === 'append-entries' ? EVIDENCE_KIND_NAMES[kind] : `${EVIDENCE_KIND_NAMES[kind]}s`;
  return `${culprit} signed two ${two} of epoch ${epoch}, term ${term} with different entries at index ${groupDigits(index)}`;
}
