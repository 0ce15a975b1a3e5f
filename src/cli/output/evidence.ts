/** Formats evidence as JSON, and as tables that separate proofs from unproven claims. */
import { toHex } from '../../base/bytes.ts';
import type { HeldEvidence } from '../../client/admin/evidence.ts';
import type { UnprovenEvidence } from '../../client/admin/evidence-fetch.ts';
import type { ProvenEvidence } from '../../client/admin/evidence-proof.ts';
import type { Testimony } from '../../consensus/model/testimony.ts';
import { divergedIn, outliersIn } from '../../monitoring/health/cluster-view.ts';
import { KIND_NAMES } from '../../monitoring/health/evidence.ts';
import { fingerprint } from '../cluster/members.ts';
import type { EvidenceView } from '../cluster/evidence.ts';
import type { Json } from './encode.ts';
import { RULES } from './evidence-explain.ts';
import { grouped } from './text.ts';
import type { Style } from './style.ts';
import { suspicionsIn } from './suspicions.ts';
import type { Suspicion } from './suspicions.ts';
import { left, right, tableOf } from './table.ts';
import type { ColumnOf } from './table.ts';

const PROOF: readonly ColumnOf<HeldEvidence>[] = [
  [left('id'), ({ id }) => fingerprint(id)],
  [left('culprit'), ({ culprit }) => culprit],
  [right('epoch'), ({ epoch }) => String(epoch)],
  [right('term'), ({ term }) => String(term)],
  [right('index'), ({ index }) => grouped(index)],
  [left('signed twice'), ({ kind }) => KIND_NAMES[kind]],
  [left('held by'), ({ heldBy }) => heldBy.join(', ')],
];
const SUSPICION: readonly ColumnOf<Suspicion>[] = [
  [left('about'), ({ about }) => about],
  [left('what is said'), ({ text }) => text],
  [left('by'), ({ by }) => (by.length === 0 ? 'this command' : by.join(', '))],
];
const UNPROVEN: readonly ColumnOf<UnprovenEvidence>[] = [
  [left('named by'), ({ node }) => node],
  [left('id'), ({ id }) => (id === null ? '-' : fingerprint(id))],
  [left('why it proves nothing'), ({ reason }) => reason],
];

export function evidenceTables(
  { signs, proven, unproven, cluster }: EvidenceView,
  style: Style,
): string {
  const suspicions = suspicionsIn(cluster);
  const diverged = [...divergedIn(cluster), ...outliersIn(cluster)];
  const sections: readonly (readonly [title: string, text: string] | false)[] = [
    !signs && [
      'PROOF: none, ever',
      'The protocol is plain Raft: its nodes sign nothing, so nothing that one says can be held against it.\n',
    ],
    signs && proven.length === 0 && ['PROOF: none', 'No node that answers holds evidence.\n'],
    proven.length > 0 && [
      'PROOF: two signed statements each that no honest node makes; verified here',
      tableOf(PROOF, proven, style),
    ],
    unproven.length > 0 && [
      'NOT PROVEN: named as evidence by a node that could not prove it',
      tableOf(UNPROVEN, unproven, style),
    ],
    suspicions.length === 0 && ['SUSPICION: none', 'No node is called slow or silent.\n'],
    suspicions.length > 0 && [
      'SUSPICION: unverified claims, never proof; a slow network looks the same',
      tableOf(SUSPICION, suspicions, style),
    ],
    diverged.length > 0 && [
      'DIVERGENCE: different states at the same index; a bug or bit rot perhaps, never proof',
      `${diverged.join(', ')}: keep their data, and report it\n`,
    ],
  ];
  const shown = sections.filter((section) => section !== false);
  return shown.map(([title, text]) => `${style('bold', title)}\n${text}`).join('\n');
}

export function listJson({ signs, proven, unproven, cluster }: EvidenceView): Json {
  return {
    signs,
    evidence: proven.map(heldJson),
    unproven: unproven.map(({ node, id, reason }) => ({ node, id, reason })),
    suspicions: suspicionsIn(cluster).map(({ about, by, detail }) => ({ ...detail, about, by })),
    diverged: divergedIn(cluster),
    outliers: outliersIn(cluster),
    nodes: cluster.nodes.length,
    answering: cluster.reports.size,
  };
}

export function subjectJson({ id, culprit, epoch, term, kind, index }: ProvenEvidence): Json {
  return { id, culprit, epoch, term, kind, index };
}

export function heldJson(evidence: HeldEvidence): Json {
  const { hashes, heldBy } = evidence;
  return { ...subjectJson(evidence), hashes, heldBy };
}

/** The content of a piece of evidence, with the rules that it breaks. */
export function evidenceJson(evidence: HeldEvidence): Json {
  const { body, kind, hashes, heldBy } = evidence;
  return {
    ...subjectJson(evidence),
    hashes,
    ...(heldBy.length === 0 ? {} : { heldBy }),
    rules: Object.keys(RULES[kind]),
    statements: [testimonyJson(body.first), testimonyJson(body.second)],
  };
}

function testimonyJson({ signed, headers }: Testimony): Json {
  const { statement, signature, signer } = signed;
  const { kind: _kind, epoch: _epoch, term: _term, ...said } = statement;
  return { signer, ...said, signature: toHex(signature), headers };
}
