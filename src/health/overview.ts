/** Everything that one node knows about its cluster, for programs and for the dashboard. Every number is below 2^53. */
import { toHex } from '../base/bytes.ts';
import { groupDigits } from '../base/text.ts';
import { memberStatusOf, type MemberStatus } from '../consensus/model/configuration.ts';
import type { NodeId } from '../consensus/model/ids.ts';
import { highestValueOfBlockingSet } from '../consensus/model/quorum.ts';
import type { ProtocolName } from '../wire/protocol.ts';
import type { DiskUsage, EvidenceSummary, StatusReport, SnapshotStatus } from '../wire/report.ts';
import type { ClusterDiagnosis } from './diagnosis.ts';
import {
  evidenceAgainstCurrentKeys,
  nodeHealth,
  isNodeUp,
  confirmedLeaderAndTerm,
  remainingFaultTolerance,
  type ClusterView,
  type NodeHealth,
  type RemainingFaultTolerance,
} from './cluster-view.ts';
import { describeEquivocation } from './evidence.ts';
import { findLogClockSkew, describeLogClockSkew, type LogClockSkew } from './log-time.ts';
import { provesRecovery, type Stall } from './recovery.ts';
import { spaceUsageByPrefix, type PrefixSpaceUsage } from './space.ts';
import { diagnoseStall } from './stalled.ts';

export interface MemberOverview extends NodeHealth {
  readonly id: NodeId;
  readonly address: string;
  readonly standing: MemberStatus;
  /** G9, G10: the standby that has replaced this member as voter; null if none has. */
  readonly replacedBy: NodeId | null;
  /** The first half of its public key, hexadecimal. */
  readonly key: string;
  /** The highest index that the member has signed as accepted; null if it has signed nothing in this term. */
  readonly accepted: number | null;
  readonly prepared: number | null;
  /**
   * The time since the member's last message, which bounds the age of this information. 0 for the reporting node
   * itself; null if no message ever came.
   */
  readonly heardAgoMs: number | null;
}

export interface EvidenceOverview extends EvidenceSummary {
  readonly text: string;
}

type ReportedFields = Pick<StatusReport, 'state' | 'stateDigest' | 'counters' | 'queues'> &
  Pick<StatusReport['core'], 'role' | 'epoch' | 'term' | 'pending' | 'suspicions'>;

export interface ClusterOverview extends ReportedFields {
  /** The name in the genesis document. */
  readonly cluster: string;
  readonly node: string;
  readonly protocol: ProtocolName;
  /** The release that this node runs. */
  readonly release: string | null;
  /** The time of this overview, in milliseconds since 1970 by this node's clock. */
  readonly timeMs: number;
  /** Null if this node knows no leader in this term. The node may have no link to the leader. */
  readonly leader: NodeId | null;
  readonly accepted: number;
  readonly prepared: number;
  readonly committed: number;
  readonly applied: number;
  /** When this node's certificate expires, in milliseconds since 1970. Null if the node uses none. */
  readonly certificateEndMs: number | null;
  /**
   * When the certificate of the node's own client expires, in milliseconds since 1970; null if it has none. That client
   * forwards the writes of the etcd API.
   */
  readonly clientCertificateEndMs: number | null;
  /** N1: how far the log's timestamps are ahead of this node's clock; null within the allowed drift. */
  readonly logAhead: (LogClockSkew & { readonly text: string }) | null;
  readonly reserve: RemainingFaultTolerance;
  /** Q1: the limit and the used space of each limited prefix. */
  readonly space: readonly PrefixSpaceUsage[];
  /** Q4: the prefixes below which nodes accept only sealed values. */
  readonly sealed: readonly string[];
  /** The sealed prefixes under which this node's etcd API cannot write, because the node has no sealing key. */
  readonly lacksKeysFor: readonly string[];
  /** The dashboards that other members have announced. */
  readonly dashboards: readonly { readonly node: NodeId; readonly url: string }[];
  /** Explains why nothing is committed. Null if entries are committed, or can be. */
  readonly stalled: ClusterDiagnosis | null;
  /** Whether the node has just started, and has not been ready yet. A stall is then no alarm. */
  readonly starting: boolean;
  /** Reasons why clients should not use this node. Empty if it is ready. */
  readonly notReady: readonly string[];
  readonly members: readonly MemberOverview[];
  readonly evidence: readonly EvidenceOverview[];
  /** V2: voters that signed another state than a quorum did. */
  readonly diverged: NonNullable<StatusReport['diverged']>;
  readonly clients: readonly Readonly<Record<'name' | 'role' | 'key', string>>[];
  /** Null for a node in memory, and before the first measurement. */
  readonly disk: DiskUsage | null;
  /** Null in plain Raft, whose logs keep all entries. */
  readonly snapshots: SnapshotStatus | null;
}

const KEY_CHARACTERS = 32;
const CLIENTS_LISTED_MAX = 100;
/** So many entries may be under way even at a node that was idle a moment ago. */
const ENTRIES_UNDER_WAY = 8;

/**
 * Builds a node's overview from its `report`. `view` contains only that report. `earlier` is a view that is at least
 * half a second older, and is used to detect stalls. `stall` is one that has not been proven to have ended.
 */
export function buildOverview(
  report: StatusReport,
  view: ClusterView,
  earlier: ClusterView,
  names: Pick<ClusterOverview, 'cluster' | 'protocol'>,
  stall: Stall | null = null,
): ClusterOverview {
  const { core } = report;
  const { members, clients } = view.configuration;
  const lasts = stall !== null && !provesRecovery(stall, report, view, earlier);
  const stalled = diagnoseStall(view, earlier) ?? (lasts ? stall.diagnosis : null);
  const ahead = findLogClockSkew(view);
  return {
    cluster: names.cluster,
    node: core.id,
    protocol: names.protocol,
    release: report.release ?? null,
    timeMs: report.clockMs,
    state: report.state,
    role: core.role,
    epoch: core.epoch,
    term: core.term,
    leader: confirmedLeaderAndTerm(view).leader,
    accepted: core.accepted.index,
    prepared: core.prepared.index,
    committed: core.committed.index,
    applied: report.applied.index,
    stateDigest: report.stateDigest,
    certificateEndMs: report.certificateEndMs ?? null,
    clientCertificateEndMs: report.ownClient?.certificateEndMs ?? null,
    pending: core.pending,
    logAhead: ahead && { ...ahead, text: describeLogClockSkew(ahead) },
    reserve: remainingFaultTolerance(view),
    space: spaceUsageByPrefix(view),
    sealed: view.configuration.sealed,
    lacksKeysFor: [],
    dashboards: [],
    stalled,
    starting: false,
    notReady: notReadyReasons(report, view, stalled, backlogOf(report, view, earlier)),
    members: members.map(({ id, address, publicKey }) => ({
      id,
      address,
      standing: memberStatusOf(view.configuration, id),
      replacedBy: view.replacementOf(id),
      key: toHex(publicKey).slice(0, KEY_CHARACTERS),
      ...nodeHealth(view, id),
      ...positionsOf(report, id),
    })),
    evidence: evidenceAgainstCurrentKeys(view, report).map((each) => ({
      ...each,
      text: describeEquivocation(each),
    })),
    diverged: report.diverged ?? [],
    suspicions: core.suspicions,
    clients: clients.slice(0, CLIENTS_LISTED_MAX).map(({ name, role, publicKey }) => ({
      name,
      role,
      key: toHex(publicKey).slice(0, KEY_CHARACTERS),
    })),
    disk: report.disk ?? null,
    snapshots: report.snapshots ?? null,
    counters: report.counters,
    queues: report.queues,
  };
}

export function describeSnapshotDownload({
  index,
  percent,
}: SnapshotStatus['fetching'] & object): string {
  return `is downloading the snapshot at entry ${groupDigits(index)} from its peers: ${percent} % done`;
}

/** Explains why a node's etcd API cannot answer (W1); null if it can. */
export function describeEtcdOutage({ ownClient, lacksEtcdClient }: StatusReport): string | null {
  if (lacksEtcdClient === true)
    return "cannot serve etcd clients, because the cluster does not list its client's key: its log says what to do";
  const { cutOff = null } = ownClient ?? {};
  return cutOff && `cannot serve etcd clients, because other nodes refuse it: "${cutOff}"`;
}

function positionsOf(
  { core, links }: StatusReport,
  id: NodeId,
): Pick<MemberOverview, 'accepted' | 'prepared' | 'heardAgoMs'> {
  if (id === core.id)
    return { accepted: core.accepted.index, prepared: core.prepared.index, heardAgoMs: 0 };
  // An accepted index of 0 means that the member has signed nothing in this term, so it counts as unknown.
  const held = core.progress.find(({ node, accepted }) => node === id && accepted > 0);
  return {
    accepted: held?.accepted ?? null,
    prepared: held?.prepared ?? null,
    heardAgoMs: links.find(({ peer }) => peer === id)?.lastHeardAgoMs ?? null,
  };
}

/**
 * How many committed entries the node has yet to apply; 0 if that takes only a moment. Entries differ a millionfold in
 * size, so time decides: the node must have applied what it knew of in the earlier view, and keep pace with the rest.
 */
function backlogOf(report: StatusReport, view: ClusterView, earlier: ClusterView): number {
  // The log is certified up to an index that f+1 voters report as prepared, because at least one of them is honest, and
  // holds the certificate.
  const certifiedIn = ({ core }: StatusReport): number =>
    Math.max(
      core.committed.index,
      core.knownCommitted ?? 0,
      highestValueOfBlockingSet(
        view.configuration.voters,
        (id) => core.progress.find(({ node }) => node === id)?.prepared ?? 0,
      ),
    );
  const before = earlier.reports.get(report.core.id as NodeId) ?? report;
  const { index: applied } = report.applied;
  const backlog = certifiedIn(report) - applied;
  const pace = Math.max(ENTRIES_UNDER_WAY, applied - before.applied.index);
  return applied >= certifiedIn(before) && backlog <= pace ? 0 : backlog;
}

function notReadyReasons(
  report: StatusReport,
  view: ClusterView,
  stalled: ClusterDiagnosis | null,
  backlog: number,
): readonly string[] {
  const { state, core, snapshots } = report;
  const unserved = describeEtcdOutage(report);
  const { leader } = confirmedLeaderAndTerm(view);
  return [
    ...(state === 'running' ? [] : [`the node is ${state}`]),
    ...(report.diskStall === undefined
      ? []
      : [`the disk of the ${report.diskStall.database} hangs`]),
    ...(stalled === null ? [] : [stalled.text]),
    ...(stalled !== null || leader === null || isNodeUp(view, leader)
      ? []
      : [`the node has no link to the leader, ${leader}`]),
    ...(stalled === null && core.knownCommitted === 0
      ? ['the node has not heard from the leader yet']
      : []),
    ...(snapshots?.fetching ? [`the node ${describeSnapshotDownload(snapshots.fetching)}`] : []),
    // The outage of the etcd API is omitted if the cluster is stalled, because the stall already explains it.
    ...(unserved === null || stalled !== null ? [] : [`the node ${unserved}`]),
    ...(backlog <= 0
      ? []
      : [
          `the node has ${groupDigits(backlog)} committed ${backlog === 1 ? 'entry' : 'entries'} to apply`,
        ]),
  ];
}
