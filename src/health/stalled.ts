/**
 * Explains why nothing is committed, by naming the missing signatures and their causes. Also explains why clients
 * accept no answers.
 */
import { groupDigits, formatList } from '../base/text.ts';
import type { NodeId } from '../consensus/model/ids.ts';
import { isBlockingSet } from '../consensus/model/quorum.ts';
import type { StatusReport } from '../wire/report.ts';
import type { ClusterDiagnosis } from './diagnosis.ts';
import {
  confirmedCommitIndex,
  confirmedEpoch,
  describeNodeFaults,
  nodeHealth,
  canHelpQuorum,
  isConfirmedByEnoughNodes,
  confirmedLeaderAndTerm,
  linkOutageTo,
  observedQuorumSize,
  highestConfirmedValue,
  type ClusterView,
} from './cluster-view.ts';
import { findDivergedNodes, describeDivergence } from './divergence.ts';

/** A voter's signature for the waiting entry, or the reason why it is missing. */
interface VoterSignature {
  readonly node: NodeId;
  readonly signed: boolean;
  /**
   * Why the voter has not signed, such as `is still in term 3`. Null if it has signed, or if it is healthy and nothing
   * was proposed.
   */
  readonly reason: string | null;
}

/**
 * Explains why nothing is committed; null if nothing is stalled. `earlier` is a view that is at least half a second
 * older than `view`.
 */
export function diagnoseStall(
  view: ClusterView,
  earlier: ClusterView,
  program?: string,
): ClusterDiagnosis | null {
  const { voters } = view.configuration;
  if (view.reports.size === 0) {
    const text = `no node answers: ${describeNodeFaults(view, voters).join(', ')}`;
    return { code: 'no-answer', text };
  }
  const disagreeing = diagnoseDivergence(view, program);
  if (disagreeing !== null) return disagreeing;
  const committed = confirmedCommitIndex(view);
  if (confirmedCommitIndex(earlier) < committed) return null;
  const needed = observedQuorumSize(view);
  if (voters.filter((id) => canHelpQuorum(view, id)).length < needed)
    return { code: 'no-quorum', ...describeMissingSignatures(view, committed) };
  const { term, leader } = confirmedLeaderAndTerm(view);
  if (leader === null) {
    const { text, detail } = describeMissingSignatures(view, committed);
    const election = `term ${groupDigits(term)} has no leader yet`;
    return { code: 'no-leader', text: `${election}: ${text}`, detail: { ...detail, term } };
  }
  const isStill = isWaiting(view, committed) && isWaiting(earlier, committed);
  return isStill ? { code: 'not-signed', ...describeMissingSignatures(view, committed) } : null;
}

/** C3: explains why clients accept no answer although commands are executed. Null if f+1 nodes agree, or may agree. */
function diagnoseDivergence(view: ClusterView, program?: string): ClusterDiagnosis | null {
  const { configuration, faults, reports } = view;
  const nodes = findDivergedNodes(view);
  const digestOf = (id: NodeId): string | undefined => reports.get(id)?.stateDigest;
  const isShared = (id: NodeId): boolean => {
    const same = nodes.filter((other) => digestOf(other) === digestOf(id));
    return isBlockingSet(configuration.voters, new Set(same), faults);
  };
  if (nodes.length < reports.size || nodes.length === 0 || nodes.some(isShared)) return null;
  return { code: 'diverged', text: describeDivergence(view, nodes, program), detail: { nodes } };
}

function describeMissingSignatures(
  view: ClusterView,
  committed: number,
): Omit<ClusterDiagnosis, 'code'> {
  const { voters } = view.configuration;
  const index = committed + 1;
  const needed = observedQuorumSize(view);
  const parts = signaturesAt(view, index);
  const text = `${needed} of ${voters.length} signatures are needed at index ${groupDigits(index)}: ${describeSignatures(parts)}`;
  return { text, detail: { index, needed, voters: parts } };
}

/** Whether enough nodes have pending requests or an uncommitted entry. */
function isWaiting(view: ClusterView, committed: number): boolean {
  const hasRequests = highestConfirmedValue(view, ({ core }) => core.pending) > 0;
  return hasRequests || highestConfirmedValue(view, ({ core }) => core.accepted.index) > committed;
}

/**
 * Which voters have signed the entry at `index`. Voters sign each entry twice (N4), as accepted and as prepared. Once a
 * quorum has accepted it, this reports the second signatures.
 */
function signaturesAt(view: ClusterView, index: number): readonly VoterSignature[] {
  const { configuration, reports } = view;
  const { voters } = configuration;
  const epoch = confirmedEpoch(view);
  const isOf = ({ core }: StatusReport): boolean => core.epoch === epoch;
  const hasSigned = (phase: 'accepted' | 'prepared') => (id: NodeId) => {
    const own = reports.get(id);
    if (own !== undefined && isOf(own) && own.core[phase].index >= index) return true;
    const reportsSignature = ({ core }: StatusReport): boolean =>
      core.progress.some((held) => held.node === id && held[phase] >= index);
    return isConfirmedByEnoughNodes(view, id, (report) => isOf(report) && reportsSignature(report));
  };
  const accepted = voters.filter(hasSigned('accepted'));
  const isHeld = accepted.length >= observedQuorumSize(view);
  const signed = isHeld ? voters.filter(hasSigned('prepared')) : accepted;
  const isProposed = accepted.length > 0;
  return voters.map((node) => {
    if (signed.includes(node)) return { node, signed: true, reason: null };
    const { fault } = nodeHealth(view, node);
    return { node, signed: false, reason: fault ?? (isProposed ? whyUnsigned(view, node) : null) };
  });
}

function whyUnsigned(view: ClusterView, id: NodeId): string {
  const report = view.reports.get(id);
  const { epoch, term, leader } = confirmedLeaderAndTerm(view);
  if (report === undefined) return 'has not signed yet';
  if (report.core.epoch < epoch) return `is still in epoch ${groupDigits(report.core.epoch)}`;
  if (report.core.term < term) return `is still in term ${groupDigits(report.core.term)}`;
  if (leader !== null && linkOutageTo(report, leader))
    return `has no link to the leader, ${leader}`;
  const held = Math.max(report.core.accepted.index, report.core.committed.index);
  return `has not signed yet: its log ends at index ${groupDigits(held)}`;
}

/** For example `node1 and node2 signed, node3 has been unreachable for 41 s, node4 is convicted (7f3a)`. */
function describeSignatures(parts: readonly VoterSignature[]): string {
  const signed = parts.filter((part) => part.signed).map(({ node }) => node);
  const idle = parts.filter((part) => !part.signed && part.reason === null).map(({ node }) => node);
  return [
    ...(signed.length === 0 ? [] : [`${formatList(signed)} signed`]),
    ...(idle.length === 0 ? [] : [`${formatList(idle)} ${idle.length === 1 ? 'is' : 'are'} up`]),
    ...parts.flatMap(({ node, reason }) => (reason === null ? [] : [`${node} ${reason}`])),
  ].join(', ');
}
