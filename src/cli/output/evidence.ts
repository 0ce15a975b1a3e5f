/** Formats evidence as JSON, and as tables that separate proofs from unproven claims. */
import { toHex } from '../../base/bytes.ts';
import { groupDigits } from '../../base/text.ts';
import type { HeldEvidence } from '../../client/admin/evidence.ts';
import type { UnprovenEvidence } from '../../client/admin/evidence-fetch.ts';
import type { ProvenEvidence } from '../../client/admin/evidence-proof.ts';
import type { ConflictingStatement } from '../../consensus/model/equivocation.ts';
import { findDivergedNodes, findStateOutliers } from '../../monitoring/health/cluster-view.ts';
import { EVIDENCE_KIND_NAMES } from '../../monitoring/health/evidence.ts';
import { fingerprint } from '../cluster/members.ts';
import type { EvidenceView } from '../cluster/evidence.ts';
import type { JsonObject } from './encode.ts';
import { RULES_BY_EVIDENCE_KIND } from './evidence-explain.ts';
import type { TextStyler } from './style.ts';
import { collectSuspicions } from './suspicions.ts';
import type { UnprovenSuspicion } from './suspicions.ts';
import { leftColumn, rightColumn, formatItemTable } from './table.ts';
import type { ItemColumn } from './table.ts';

const PROOF: readonly ItemColumn<HeldEvidence>[] = [
  [leftColumn('id'), ({ id }) => fingerprint(id)],
  [leftColumn('culprit'), ({ culprit }) => culprit],
  [rightColumn('epoch'), ({ epoch }) => String(epoch)],
  [rightColumn('term'), ({ term }) => String(term)],
  [rightColumn('index'), ({ index }) => groupDigits(index)],
  [leftColumn('signed twice'), ({ kind }) => EVIDENCE_KIND_NAMES[kind]],
  [leftColumn('held by'), ({ heldBy }) => heldBy.join(', ')],
];
const SUSPICION: readonly ItemColumn<UnprovenSuspicion>[] = [
  [leftColumn('about'), ({ about }) => about],
  [leftColumn('what is said'), ({ text }) => text],
  [leftColumn('by'), ({ by }) => (by.length === 0 ? 'this command' : by.join(', '))],
];
const UNPROVEN: readonly ItemColumn<UnprovenEvidence>[] = [
  [leftColumn('named by'), ({ node }) => node],
  [leftColumn('id'), ({ id }) => (id === null ? '-' : fingerprint(id))],
  [leftColumn('why it proves nothing'), ({ reason }) => reason],
];

export function evidenceTables(
  { signs, proven, unproven, cluster }: EvidenceView,
  style: TextStyler,
): string {
  const suspicions = collectSuspicions(cluster);
  const diverged = [...findDivergedNodes(cluster), ...findStateOutliers(cluster)];
  const sections: readonly (readonly [title: string, text: string] | false)[] = [
    !signs && [
      'PROOF: none, ever',
      'The protocol is plain Raft: its nodes sign nothing, so nothing that one says can be held against it.\n',
    ],
    signs && proven.length === 0 && ['PROOF: none', 'No node that answers holds evidence.\n'],
    proven.length > 0 && [
      'PROOF: two signed statements each that no honest node makes; verified here',
      formatItemTable(PROOF, proven, style),
    ],
    unproven.length > 0 && [
      'NOT PROVEN: named as evidence by a node that could not prove it',
      formatItemTable(UNPROVEN, unproven, style),
    ],
    suspicions.length === 0 && ['SUSPICION: none', 'No node is called slow or silent.\n'],
    suspicions.length > 0 && [
      'SUSPICION: unverified claims, never proof; a slow network looks the same',
      formatItemTable(SUSPICION, suspicions, style),
    ],
    diverged.length > 0 && [
      'DIVERGENCE: different states at the same index; a bug or bit rot perhaps, never proof',
      `${diverged.join(', ')}: keep their data, and report it\n`,
    ],
  ];
  const shown = sections.filter((section) => section !== false);
  return shown.map(([title, text]) => `${style('bold', title)}\n${text}`).join('\n');
}

export function evidenceListJson({ signs, proven, unproven, cluster }: EvidenceView): JsonObject {
  return {
    signs,
    evidence: proven.map(heldEvidenceJson),
    unproven: unproven.map(({ node, id, reason }) => ({ node, id, reason })),
    suspicions: collectSuspicions(cluster).map(({ about, by, detail }) => ({
      ...detail,
      about,
      by,
    })),
    diverged: findDivergedNodes(cluster),
    outliers: findStateOutliers(cluster),
    nodes: cluster.nodes.length,
    answering: cluster.reports.size,
  };
}

export function evidenceSummaryJson({
  id,
  culprit,
  epoch,
  term,
  kind,
  index,
}: ProvenEvidence): JsonObject {
  return { id, culprit, epoch, term, kind, index };
}

export function heldEvidenceJson(evidence: HeldEvidence): JsonObject {
  const { hashes, heldBy } = evidence;
  return { ...evidenceSummaryJson(evidence), hashes, heldBy };
}

export function evidenceJson(evidence: HeldEvidence): JsonObject {
  const { body, kind, hashes, heldBy } = evidence;
  return {
    ...evidenceSummaryJson(evidence),
    hashes,
    ...(heldBy.length === 0 ? {} : { heldBy }),
    rules: Object.keys(RULES_BY_EVIDENCE_KIND[kind]),
    statements: [statementJson(body.first), statementJson(body.second)],
  };
}

function statementJson({ signed, headers }: ConflictingStatement): JsonObject {
  const { statement, signature, signer } = signed;
  const { kind: _kind, epoch: _epoch, term: _term, ...fields } = statement;
  return { signer, ...fields, signature: toHex(signature), headers };
}
