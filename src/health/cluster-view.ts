/**
 * A cluster as its nodes report it, for commands, the admin port and the client. A claim about another node counts only
 * if f+1 voters agree on it. If fewer than f+1 nodes answered, all of them must agree. Claims about terms and
 * signatures count only within one epoch.
 */
import { minOf } from '../base/collections.ts';
import { DEFAULT_INVOCATION, type Invocation } from '../base/hint.ts';
import { limits } from '../base/limits.ts';
import { formatAge, describeNetworkError } from '../base/text.ts';
import type { Configuration } from '../consensus/model/configuration.ts';
import type { Epoch, NodeId } from '../consensus/model/ids.ts';
import { blockingSetSize, quorumSize, type FaultModel } from '../consensus/model/quorum.ts';
import type { LinkStatus, StatusReport } from '../wire/report.ts';

/** The nodes of a cluster, and how many may be faulty. */
export interface ClusterMembership {
  /** The newest configuration. */
  readonly configuration: Configuration;
  readonly faults: FaultModel;
  /** V1: the epoch since which a member has had its present key. */
  readonly keySince: (id: NodeId) => Epoch;
  /** G9, G10: the standby that has replaced a node as voter; null if none has. */
  readonly replacementOf: (id: NodeId) => NodeId | null;
}

export interface ClusterView extends ClusterMembership {
  readonly reports: ReadonlyMap<NodeId, StatusReport>;
  /** Nodes that were asked and did not answer. */
  readonly unanswered: ReadonlyMap<NodeId, NoAnswerReason>;
}

export function clusterViewFromOneNode(
  report: StatusReport,
  membership: ClusterMembership,
): ClusterView {
  const reports = new Map([[report.core.id as NodeId, report]]);
  return { ...membership, reports, unanswered: new Map() };
}

/** Why a node did not answer. `missing` lists the known reasons why there is no link to the node. */
export interface NoAnswerReason {
  readonly message: string;
  readonly missing: readonly { readonly reason: string; readonly code?: string }[];
}

/**
 * A node is `faulty` if evidence convicts it (V1), or a quorum has declared it dead (G9). It is `silent` if it is down
 * or cut off. It is `stuck` if it answers, but cannot help a quorum.
 */
export type NodeHealthState = 'up' | 'stuck' | 'silent' | 'faulty';

export interface NodeHealth {
  readonly state: NodeHealthState;
  /**
   * The node's fault, as the end of a sentence that begins with its name: `is convicted (7f3a)`. Null if it has none.
   */
  readonly fault: string | null;
}

const ID_CHARACTERS = 4;

export function nodeHealth(view: ClusterView, id: NodeId): NodeHealth {
  const proofs = evidenceAgainst(view, id);
  const { deadAfterMs, suspended } = view.configuration;
  const isSuspended = suspended.includes(id);
  if (proofs.length > 0 || isSuspended) {
    const ids = proofs.map((proof) => proof.slice(0, ID_CHARACTERS)).join(', ');
    const by = isSuspended
      ? `, and ${view.replacementOf(id) ?? 'a standby'} votes in its place`
      : '';
    return { state: 'faulty', fault: `is convicted${ids === '' ? '' : ` (${ids})`}${by}` };
  }
  const epoch = confirmedEpoch(view);
  const isDead =
    deadAfterMs !== null &&
    isConfirmedByEnoughNodes(
      view,
      id,
      ({ core }) => core.epoch === epoch && core.dead.includes(id),
    );
  // A node with recent contact does not count as dead, although the statements that declared it dead remain valid for a
  // while after its return (G9).
  if (isDead && !hasRecentContact(view, id))
    return { state: 'faulty', fault: `is dead: it has been silent for ${formatAge(deadAfterMs)}` };
  if (!isNodeUp(view, id)) return { state: 'silent', fault: describeSilence(view, id) };
  const stuck = whyStuck(view, id);
  if (stuck !== null) return { state: 'stuck', fault: stuck };
  if (isNodeRepairing(view, id)) return { state: 'up', fault: 'is repairing its log' };
  if (!view.unanswered.has(id)) return { state: 'up', fault: null };
  const fault = `does not answer this client${because(whyMissing(view, id))}, though other nodes reach it`;
  return { state: 'up', fault };
}

/** A node counts as cut off from its peers after this time, which is long enough for it to start and dial them. */
const CUT_OFF_MS = 10_000;

/** Why a node that is up cannot help a quorum; null if it can. A node may accuse itself, but not acquit itself. */
function whyStuck(view: ClusterView, id: NodeId): string | null {
  const stall = view.reports.get(id)?.diskStall;
  if (stall !== undefined)
    return `has waited ${formatAge(stall.forMs)} for its disk to finish a write to the ${stall.database}`;
  if (isNodeRepairing(view, id)) return null;
  const isCutOff = (report: StatusReport): boolean =>
    (linkOutageTo(report, id)?.forMs ?? 0) >= CUT_OFF_MS;
  if (!hasRecentContact(view, id) && isConfirmedByEnoughNodes(view, id, isCutOff))
    return 'is cut off from the other nodes';
  const stuckMs = ({ stuckVoters = [] }: StatusReport): number =>
    stuckVoters.find(({ node }) => node === id)?.forMs ?? 0;
  if (!isConfirmedByEnoughNodes(view, id, (report) => stuckMs(report) > 0)) return null;
  const forMs = minOf([...view.reports.values()].map(stuckMs).filter((ms) => ms > 0));
  return `has accepted no entry for ${formatAge(forMs)}, although others commit`;
}

/** Whether a node is up and takes part in the protocol. It may still be faulty. */
export function canHelpQuorum(view: ClusterView, id: NodeId): boolean {
  return isNodeUp(view, id) && !isNodeRepairing(view, id) && whyStuck(view, id) === null;
}

/** Describes the faults of these nodes, such as `node3 is convicted (7f3a)`. G10: adds advice for a suspended node. */
export function describeNodeFaults(
  view: ClusterView,
  ids: readonly NodeId[],
  run: Invocation = DEFAULT_INVOCATION,
): readonly string[] {
  return ids.flatMap((id) => {
    const { fault } = nodeHealth(view, id);
    if (fault === null) return [];
    const advice = view.configuration.suspended.includes(id) ? suspensionAdvice(view, id, run) : '';
    return [`${id} ${fault}${advice}`];
  });
}

/**
 * Advises a key rotation for a suspended node that is running, and otherwise a replacement. A node that has detected a
 * misuse of its key does not restart with that key (B6).
 */
function suspensionAdvice(view: ClusterView, id: NodeId, { asAdmin }: Invocation): string {
  const renew = isNodeUp(view, id)
    ? `${asAdmin('member rotate-key')} ${id}`
    : `${asAdmin('member replace')} ${id} REQUEST`;
  return `; find out why, then let ${id} become a standby with a new key: ${renew}; or remove it: ${asAdmin('member remove')} ${id}`;
}

/** D6: whether a node answers, but takes no part in the protocol yet. */
export function isNodeRepairing({ reports }: ClusterView, id: NodeId): boolean {
  return reports.get(id)?.core.role === 'repairing';
}

/**
 * The reports that count when a claim is confirmed. Any number of learners may be faulty, so their reports count only
 * if fewer than f+1 voters answer.
 */
function countedReports({ configuration, faults, reports }: ClusterView): ClusterView['reports'] {
  const { voters } = configuration;
  const ofVoters = [...reports].filter(([id]) => voters.includes(id));
  return ofVoters.length < blockingSetSize(voters.length, faults) ? reports : new Map(ofVoters);
}

/**
 * Whether enough reports confirm a claim about the node `about`. That node's own report counts only if no other node
 * has reported.
 */
export function isConfirmedByEnoughNodes(
  view: ClusterView,
  about: NodeId,
  confirms: (report: StatusReport) => boolean,
): boolean {
  const counted = countedReports(view);
  const others = [...counted].filter(([id]) => id !== about || counted.size === 1);
  const enough = confirmationsNeeded(view, others.length);
  return enough > 0 && others.filter(([, report]) => confirms(report)).length >= enough;
}

/** The number of reports that must agree: f+1, or all if there are fewer. */
function confirmationsNeeded({ configuration, faults }: ClusterView, answers: number): number {
  return Math.min(blockingSetSize(configuration.voters.length, faults), answers);
}

/**
 * V1: the evidence in a report that concerns the present keys of members. Evidence against a former key does not count,
 * because a thief may have used that key, or the member may have been replaced.
 */
export function evidenceAgainstCurrentKeys(
  { keySince }: Pick<ClusterMembership, 'keySince'>,
  { core }: StatusReport,
): StatusReport['core']['evidence'] {
  return core.evidence.filter(({ culprit, epoch }) => epoch >= keySince(culprit));
}

/** Ids of evidence against a node, if enough nodes hold any. */
export function evidenceAgainst(view: ClusterView, id: NodeId): readonly string[] {
  const heldBy = (report: StatusReport): StatusReport['core']['evidence'] =>
    evidenceAgainstCurrentKeys(view, report).filter(({ culprit }) => culprit === id);
  if (!isConfirmedByEnoughNodes(view, id, (report) => heldBy(report).length > 0)) return [];
  const all = [...view.reports.values()].flatMap(heldBy);
  return [...new Set(all.map((each) => each.id))].sort();
}

/** Links may break briefly, so a node counts as silent only if it has had no link for this long. */
const GONE_MS = 1_500;

/** Whether a node answers, or other nodes receive its messages. */
export function isNodeUp(view: ClusterView, id: NodeId): boolean {
  if (view.reports.has(id) || hasRecentContact(view, id)) return true;
  const isRecent = (report: StatusReport): boolean =>
    (linkOutageTo(report, id)?.forMs ?? Infinity) < GONE_MS;
  return !view.unanswered.has(id) && isConfirmedByEnoughNodes(view, id, isRecent);
}

export function hasRecentContact(view: ClusterView, id: NodeId): boolean {
  return isConfirmedByEnoughNodes(view, id, (report) => hasLiveLink(report, id));
}

export function hasLiveLink({ links }: StatusReport, id: NodeId): boolean {
  const link = links.find(({ peer }) => peer === id);
  return link?.connected === true && (link.lastHeardAgoMs ?? 0) <= limits.peerSilenceMs;
}

/**
 * For how long the reporting node has had no link to the node `id`, and why. Undefined if the link is up, or the report
 * does not say. L8: a link that was closed for its silence has been down since its last message.
 */
export function linkOutageTo({ links }: StatusReport, id: NodeId): LinkStatus['missing'] {
  const link = links.find(({ peer, connected }) => peer === id && !connected);
  const silentMs = link?.lastHeardAgoMs ?? 0;
  if (link?.missing === undefined || silentMs <= limits.peerSilenceMs) return link?.missing;
  return { ...link.missing, forMs: Math.max(link.missing.forMs, silentMs) };
}

function whyMissing({ unanswered }: ClusterView, id: NodeId): string {
  const known = unanswered.get(id);
  return known === undefined ? '' : (known.missing[0]?.reason ?? 'no answer in time');
}

function describeSilence(view: ClusterView, id: NodeId): string {
  const { reports, unanswered } = view;
  const missing = [...reports.values()].flatMap((report) => linkOutageTo(report, id) ?? []);
  // A reason is shown only if it is a known network error or enough nodes report it. A single faulty node could
  // otherwise insert false advice.
  const isAgreed = (text: string): boolean =>
    describeNetworkError(text) !== null ||
    isConfirmedByEnoughNodes(view, id, (report) => linkOutageTo(report, id)?.reason === text);
  const reason =
    missing.flatMap((each) => each.reason ?? []).find(isAgreed) ?? whyMissing(view, id);
  // Uses the shortest outage, because the node that lost its link last has the most recent information.
  const forMs = minOf(missing.map((each) => each.forMs));
  if (forMs === Infinity) return `does not answer${because(reason)}`;
  // If only one node reports, the text names it, because a single node cannot distinguish a failed peer from a failed
  // link.
  const [reporter] = reports.keys();
  const from = reports.size === 1 && !unanswered.has(id) ? ` from ${reporter}` : '';
  return `has been unreachable${from} for ${formatAge(forMs)}${because(reason)}`;
}

function because(reason: string): string {
  return reason === '' ? '' : ` (${describeNetworkError(reason) ?? reason})`;
}

export interface RemainingFaultTolerance {
  readonly voters: number;
  readonly quorum: number;
  /** How many voters can help a quorum, and are not known to be faulty. */
  readonly healthy: number;
  /** How many more voters may stop. A negative number says how many are missing for a quorum. */
  readonly mayStop: number;
  /** How many more voters may be faulty in any way. */
  readonly mayLie: number;
}

export function remainingFaultTolerance(view: ClusterView): RemainingFaultTolerance {
  const { voters } = view.configuration;
  const quorum = observedQuorumSize(view);
  const healthy = voters.filter(
    (id) => nodeHealth(view, id).state === 'up' && canHelpQuorum(view, id),
  ).length;
  const faulty = voters.filter((id) => evidenceAgainst(view, id).length > 0).length;
  const mayStop = healthy - quorum;
  const mayLie = Math.max(0, Math.min(view.faults(voters.length) - faulty, mayStop));
  return { voters: voters.length, quorum, healthy, mayStop, mayLie };
}

/** Warns if voters are missing, and the others are just a quorum. */
export function describeExhaustedTolerance(view: ClusterView): readonly string[] {
  const { voters, healthy, mayStop } = remainingFaultTolerance(view);
  if (mayStop !== 0 || healthy === voters) return [];
  return [`no other voter may fail: ${healthy} of ${voters} are healthy, and all are needed`];
}

export function observedQuorumSize({ configuration, faults }: ClusterView): number {
  return quorumSize(configuration.voters.length, faults);
}

export interface LeaderAndTerm {
  readonly epoch: number;
  readonly term: number;
  /** Null if fewer than f+1 nodes agree on a leader, or if the leader has stopped. */
  readonly leader: NodeId | null;
}

/** The newest epoch that f+1 nodes have entered. */
export function confirmedEpoch(view: ClusterView): number {
  return highestConfirmedValue(view, ({ core }) => core.epoch);
}

/** The leader of the newest term that f+1 nodes report. */
export function confirmedLeaderAndTerm(view: ClusterView): LeaderAndTerm {
  const epoch = confirmedEpoch(view);
  const term = highestConfirmedValue(view, ({ core }) => (core.epoch < epoch ? 0 : core.term));
  const counted = countedReports(view);
  const named = [...counted.values()].flatMap(({ core }) =>
    core.epoch === epoch && core.term === term && core.leader !== null ? [core.leader] : [],
  );
  const enough = confirmationsNeeded(view, counted.size);
  const leader = named.find((id) => named.filter((other) => other === id).length >= enough) ?? null;
  if (leader === null) return { epoch, term, leader };
  // An unreachable leader counts as stopped only if more than one node was asked. A single node may be cut off from a
  // leader that the others still reach.
  const asked = view.reports.size + Number(view.unanswered.has(leader));
  return { epoch, term, leader: asked > 1 && !isNodeUp(view, leader) ? null : leader };
}

/**
 * The highest value that at least f+1 nodes have reached, so that faulty nodes cannot inflate it. If fewer than f+1
 * nodes answered, this is their lowest value.
 */
export function highestConfirmedValue(
  view: ClusterView,
  valueOf: (report: StatusReport, node: NodeId) => number,
): number {
  const values = [...countedReports(view)]
    .map(([node, report]) => valueOf(report, node))
    .sort((a, b) => b - a);
  return values[confirmationsNeeded(view, values.length) - 1] ?? 0;
}

/**
 * The shortest time within which f+1 nodes have received a message from the node `id`. If fewer nodes ever did, this is
 * the longest of their times. Null if none did.
 */
export function lastContactAgoMs(view: ClusterView, id: NodeId): number | null {
  const ages = [...countedReports(view).values()]
    .flatMap(({ links }) => links.find(({ peer }) => peer === id)?.lastHeardAgoMs ?? [])
    .sort((a, b) => a - b);
  return ages[confirmationsNeeded(view, ages.length) - 1] ?? null;
}

export function confirmedCommitIndex(view: ClusterView): number {
  return highestConfirmedValue(view, ({ core }) => core.committed.index);
}

/**
 * Describes pairs of running nodes that do not reach each other, for example because of a firewall. If both nodes
 * answer, both must report the broken link, because one of them may be faulty.
 */
export function describeBrokenLinks(view: ClusterView): readonly string[] {
  const { configuration, reports } = view;
  const ids = configuration.members.map(({ id }) => id).filter((id) => isNodeUp(view, id));
  return ids.flatMap((one, at) =>
    ids
      .slice(at + 1)
      .filter((other) => reports.has(one) || reports.has(other))
      .filter((other) => isLinkBroken(view, one, other) && isLinkBroken(view, other, one))
      .map((other) => `${one} and ${other} cannot reach each other`),
  );
}

function isLinkBroken({ reports }: ClusterView, from: NodeId, to: NodeId): boolean {
  const report = reports.get(from);
  // If this end of the link does not answer, the report of the other end decides.
  if (report === undefined) return true;
  const isListed = report.links.some(({ peer }) => peer === to);
  return (
    isListed && !hasLiveLink(report, to) && (linkOutageTo(report, to)?.forMs ?? Infinity) >= GONE_MS
  );
}

/** A11: none for a node that does not answer. A report without the field stands for version 1. */
export function reportedMachineVersions(
  { reports }: Pick<ClusterView, 'reports'>,
  id: NodeId,
): readonly number[] {
  const report = reports.get(id);
  return report === undefined ? [] : (report.machineVersions ?? [1]);
}
