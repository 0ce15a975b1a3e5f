/** The status of all nodes of a cluster: the report of each node, and conclusions from all reports. */
import { setTimeout as sleep } from 'node:timers/promises';
import { assert } from '../../base/assert.ts';
import { sanitize } from '../../base/text.ts';
import { buildClusterView, type NodeReport } from '../../client/status.ts';
import { epochOfCurrentKey, findPromotedStandby } from '../../consensus/model/configuration.ts';
import type { NodeId, Epoch } from '../../consensus/model/ids.ts';
import { isQuorum } from '../../consensus/model/quorum.ts';
import {
  confirmedCommitIndex,
  nodeHealth,
  canHelpQuorum,
  lastContactAgoMs,
  confirmedLeaderAndTerm,
  type ClusterView,
  type NodeHealth,
} from '../../health/cluster-view.ts';
import { compareClocks, type ClockDifference } from '../../replica/clocks.ts';
import { faultModelOf, type ProtocolName } from '../../wire/protocol.ts';
import type { StatusReport } from '../../wire/report.ts';
import { addTlsDiagnosisToReports } from './tls-diagnosis.ts';
import {
  knownConfigurations,
  memberDetailsOf,
  type ConfigurationList,
  type MemberDetails,
} from './members.ts';
import type { CliSession } from './session.ts';

export interface NodeStatusRow {
  readonly id: NodeId;
  readonly address: string;
  readonly member: MemberDetails;
  /** Null if the node did not answer. */
  readonly report: StatusReport | null;
  readonly reason: string | null;
  readonly code: string | undefined;
  /** How many entries the node is behind the commit index. */
  readonly lag: number;
  /** The time since any other node last received a message from this node; null for never. */
  readonly lastHeardAgoMs: number | null;
  readonly health: NodeHealth;
}

export interface ClusterStatus extends ClusterView {
  readonly protocol: ProtocolName;
  readonly nodes: readonly NodeStatusRow[];
  /** The highest commit index that f+1 nodes report. */
  readonly committed: number;
  readonly leader: NodeId | null;
  /** Whether a quorum of voters has answered, not counting those that are stuck or are repairing their logs. */
  readonly hasQuorum: boolean;
  /** Clocks that differ by more than the allowed drift (N2). */
  readonly clocks: readonly ClockDifference[];
}

/** Combines the nodes' answers into the cluster's status. `tookMs` is how long it took to query all nodes. */
export function buildClusterStatus(
  protocol: ProtocolName,
  history: ConfigurationList,
  answers: readonly NodeReport[],
  tookMs = 0,
): ClusterStatus {
  const configuration = history.at(-1);
  assert(configuration !== undefined, 'every cluster has a configuration');
  const faults = faultModelOf(protocol);
  const view = buildClusterView(
    {
      configuration,
      faults,
      keySince: (id) => epochOfCurrentKey(history, id),
      replacementOf: (id) => findPromotedStandby(history, id),
    },
    answers,
  );
  const { members, voters, parameters } = configuration;
  const reports = [...view.reports];
  const committed = confirmedCommitIndex(view);
  const nodes = members.map(({ id, address }): NodeStatusRow => {
    const report = view.reports.get(id) ?? null;
    const { missing = [], message } = view.unanswered.get(id) ?? {};
    return {
      id,
      address,
      member: memberDetailsOf(protocol, history, id),
      report,
      reason: message === undefined ? null : sanitize(missing[0]?.reason ?? message),
      code: missing[0]?.code,
      lag: report === null ? 0 : Math.max(0, committed - report.applied.index),
      lastHeardAgoMs: lastContactAgoMs(view, id),
      health: nodeHealth(view, id),
    };
  });
  const serving = reports.map(([id]) => id).filter((id) => canHelpQuorum(view, id));
  // Each node read its clock at an unknown moment during the query, so each reading becomes a range. Nodes of earlier
  // versions report no clock, and are skipped.
  const clocks = reports.flatMap(([id, { clockMs }]) =>
    clockMs === 0 ? [] : [[id, { leastMs: clockMs - tookMs, mostMs: clockMs }] as const],
  );
  return {
    ...view,
    protocol,
    nodes,
    committed,
    leader: confirmedLeaderAndTerm(view).leader,
    hasQuorum: isQuorum(voters, new Set(serving), faults),
    clocks: compareClocks(new Map(clocks), { voters, allowedMs: parameters.clockDriftMs }),
  };
}

/** The pause before lagging nodes are queried again. A healthy node applies committed entries within this time. */
const SETTLE_MS = 250;

/** Queries all nodes, and waits up to `timeoutMs` for each reachable one. The default is the client's timeout. */
export async function fetchClusterStatus(
  session: CliSession,
  timeoutMs?: number,
): Promise<ClusterStatus> {
  return recheckLaggingNodes(session, await queryNodes(session, timeoutMs), timeoutMs);
}

/** Waits until the nodes confirm a leader of this epoch or a later one. Returns null after the command's timeout. */
export async function waitForLeader(session: CliSession, epoch: Epoch): Promise<NodeId | null> {
  const untilMs = performance.now() + session.flags.timeout;
  do {
    const confirmed = confirmedLeaderAndTerm(await queryNodes(session));
    if (confirmed.epoch >= epoch && confirmed.leader !== null) return confirmed.leader;
    await sleep(SETTLE_MS, undefined, { signal: session.call.signal });
  } while (performance.now() < untilMs);
  return null;
}

async function queryNodes(session: CliSession, timeoutMs?: number): Promise<ClusterStatus> {
  const { client, call } = session;
  const startMs = performance.now();
  const reports = await client.statusAll({ ...call, timeoutMs, waitForAll: false });
  const tookMs = performance.now() - startMs;
  const answers = await addTlsDiagnosisToReports(reports, session.cluster);
  return statusFromReports(session, answers, tookMs);
}

export function statusFromReports(
  session: CliSession,
  answers: readonly NodeReport[],
  tookMs?: number,
): ClusterStatus {
  const { protocol } = session.cluster.genesis.document;
  return buildClusterStatus(protocol, knownConfigurations(session), answers, tookMs);
}

/**
 * Queries the nodes again if any seems to lag. Clients write while the nodes answer, so a node only counts as lagging
 * if it still lacks the same entries after a pause.
 */
export async function recheckLaggingNodes(
  session: CliSession,
  status: ClusterStatus,
  timeoutMs?: number,
): Promise<ClusterStatus> {
  if (status.nodes.every(({ lag }) => lag === 0)) return status;
  await sleep(SETTLE_MS, undefined, { signal: session.call.signal });
  const later = await queryNodes(session, timeoutMs);
  const hasCaughtUp = (id: NodeId): boolean =>
    (later.reports.get(id)?.applied.index ?? 0) >= status.committed;
  const nodes = status.nodes.map((line) => (hasCaughtUp(line.id) ? { ...line, lag: 0 } : line));
  return { ...status, nodes };
}

/** Whether every node has applied the same index, and no node reports a higher one. */
export function areNodesInSync({ nodes, committed }: ClusterStatus): boolean {
  return nodes.every(
    ({ report }) =>
      report?.applied.index === committed &&
      report.core.committed.index === committed &&
      report.core.accepted.index === committed &&
      report.stateDigest !== '',
  );
}
