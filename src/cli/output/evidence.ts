/** Formats evidence as JSON, and as tables that separate proofs from unproven claims. */
import { toHex, shortHex } from '../../base/bytes.ts';
import { groupDigits } from '../../base/text.ts';
import type { HeldEvidence } from '../../client/admin/evidence.ts';
import type { UnprovenEvidence } from '../../client/admin/evidence-fetch.ts';
import type { ProvenEvidence } from '../../client/admin/evidence-proof.ts';
import type { ConflictingStatement } from '../../consensus/model/equivocation.ts';
import { findDivergedNodes, findStateOutliers } from '../../health/divergence.ts';
import { EVIDENCE_KIND_NAMES } from '../../health/evidence.ts';
import type { ClusterEvidence } from '../cluster/evidence.ts';
import type { JsonObject } from './encode.ts';
import { RULES_BY_EVIDENCE_KIND } from './evidence-explain.ts';
import type { TextStyler } from './style.ts';
import { collectSuspicions, type UnprovenSuspicion } from './suspicions.ts';
import {
  leftAlignedColumn,
  rightAlignedColumn,
  formatItemTable,
  type ColumnWithFormatter,
} from './table.ts';

const PROOF: readonly ColumnWithFormatter<HeldEvidence>[] = [
  [leftAlignedColumn('id'), ({ id }) => shortHex(id)],
  [leftAlignedColumn('culprit'), ({ culprit }) => culprit],
  [rightAlignedColumn('epoch'), ({ epoch }) => String(epoch)],
  [rightAlignedColumn('term'), ({ term }) => String(term)],
  [rightAlignedColumn('index'), ({ index }) => groupDigits(index)],
  [leftAlignedColumn('signed twice'), ({ kind }) => EVIDENCE_KIND_NAMES[kind]],
  [leftAlignedColumn('held by'), ({ heldBy }) => heldBy.join(', ')],
];
const SUSPICION: readonly ColumnWithFormatter<UnprovenSuspicion>[] = [
  [leftAlignedColumn('about'), ({ about }) => about],
  [leftAlignedColumn('what is said'), ({ text }) => text],
  [leftAlignedColumn('by'), ({ by }) => (by.length === 0 ? 'this command' : by.join(', '))],
];
const UNPROVEN: readonly ColumnWithFormatter<UnprovenEvidence>[] = [
  [leftAlignedColumn('named by'), ({ node }) => node],
  [leftAlignedColumn('id'), ({ id }) => (id === null ? '-' : shortHex(id))],
  [leftAlignedColumn('why it proves nothing'), ({ reason }) => reason],
];

export function evidenceTables(
  { signs, proven, unproven, cluster }: ClusterEvidence,
  style: TextStyler,
): string {
  const suspicions = collectSuspicions(cluster);
  const diverged = [...findDivergedNodes(cluster), ...findStateOutliers(cluster)];
  const sections: readonly (readonly [title: string, text: string] | false)[] = [
    !signs && [
      'PROOF: none, ever',
      'The protocol is plain Raft: its nodes sign nothing, so there can be no evidence.\n',
    ],
    signs && proven.length === 0 && ['PROOF: none', 'No node that answers holds evidence.\n'],
    proven.length > 0 && [
      'PROOF: pairs of signed statements that no honest node makes; verified here',
      formatItemTable(PROOF, proven, style),
    ],
    unproven.length > 0 && [
      'NOT PROVEN: reported as evidence by a node that could not prove it',
      formatItemTable(UNPROVEN, unproven, style),
    ],
    suspicions.length === 0 && ['SUSPICION: none', 'No node is suspected.\n'],
    suspicions.length > 0 && [
      'SUSPICION: unverified claims, never proof; a slow network looks the same',
      formatItemTable(SUSPICION, suspicions, style),
    ],
    diverged.length > 0 && [
      'DIVERGENCE: different states at the same index; a bug or bit rot perhaps, never proof',
      `${diverged.join(', ')}: keep their data, and report the bug\n`,
    ],
  ];
  const shown = sections.filter((section) => section !== false);
  return shown.map(([title, text]) => `${style('bold', title)}\n${text}`).join('\n');
}

export function evidenceListJson({
  signs,
  proven,
  unproven,
  cluster,
}: ClusterEvidence): JsonObject {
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
