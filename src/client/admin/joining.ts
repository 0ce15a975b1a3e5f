/** G7: computes from the status reports of all nodes how far the future voters have caught up. */
import { DEFAULT_INVOCATION, type Invocation } from '../../base/hint.ts';
import { limits } from '../../base/limits.ts';
import { joiningMembers } from '../../consensus/model/change.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import { isQuorum } from '../../consensus/model/quorum.ts';
import {
  confirmedLeaderAndTerm,
  highestConfirmedValue,
  type ClusterView,
} from '../cluster-view.ts';
import type { StatusReport } from '../../wire/report.ts';
import { STATUS_TIMEOUT_MS } from '../status.ts';

/** A node that will vote, but does not yet. */
export interface Joining {
  readonly node: NodeId;
  /** How many of the entries in the cluster's logs the node has applied, in percent; null if it does not answer. */
  readonly caughtUp: number | null;
  /** Why the node is not ready, according to the reports; null if unknown. */
  readonly lacks: string | null;
}

/** The progress of new voters and of voters with a new key, and of any remaining voter that is not ready. */
export function progressOfJoiningNodes(
  view: ClusterView,
  run: Invocation = DEFAULT_INVOCATION,
): readonly Joining[] {
  const joins = joiningMembers(view.configuration);
  return (view.configuration.target ?? [])
    .map((node) => progressOf(node, view, run))
    .filter(({ node, lacks }) => joins.includes(node) || lacks !== null);
}

function progressOf(node: NodeId, view: ClusterView, run: Invocation): Joining {
  const { reports, unanswered } = view;
  const report = reports.get(node);
  if (report === undefined) {
    const { missing = [], message = 'silent' } = unanswered.get(node) ?? {};
    const lacks = `it does not answer (${missing[0]?.reason ?? message})`;
    return { node, caughtUp: null, lacks };
  }
  const { index } = report.applied;
  const highest = highestConfirmedValue(view, ({ applied }) => applied.index);
  const behind = Math.max(0, highest - index);
  // A snapshot replaces all earlier entries at once. If they counted, an old cluster would always show 99 %.
  const logFrom = highestConfirmedValue(view, ({ snapshots }) => snapshots?.logFrom ?? 1);
  const entries = Math.max(1, behind, highest - logFrom + 1);
  const lacks =
    behind > limits.readyLagMax
      ? `it is ${behind} log entries behind`
      : (keyFault(report, run) ?? linkFault(node, report, view) ?? clockFault(report, view));
  return { node, caughtUp: Math.floor((100 * (entries - behind)) / entries), lacks };
}

function keyFault({ keys }: StatusReport, run: Invocation): string | null {
  return keys?.lacksNext === true
    ? `it does not hold its next key: start the directory that does, or run ${run.asAdmin('change cancel')}`
    : null;
}

function linkFault(
  node: NodeId,
  { links }: StatusReport,
  { configuration }: ClusterView,
): string | null {
  const linked = links.filter(({ connected }) => connected).map(({ peer }) => peer);
  return isQuorum(configuration.target ?? [], new Set([node, ...linked]))
    ? null
    : 'it is not connected to a quorum of the new voters';
}

/**
 * The entry that promotes the joining nodes has the leader's timestamp, so their clocks must agree with the leader's.
 */
function clockFault({ clockMs }: StatusReport, view: ClusterView): string | null {
  const { leader } = confirmedLeaderAndTerm(view);
  const leaderMs = leader === null ? 0 : (view.reports.get(leader)?.clockMs ?? 0);
  // A node of an earlier version does not report its time.
  if (clockMs === 0 || leaderMs === 0) return null;
  const apartMs = Math.abs(clockMs - leaderMs);
  // The tolerance includes the status timeout, because the two nodes read their clocks at different moments.
  return apartMs <= view.configuration.parameters.clockDriftMs + STATUS_TIMEOUT_MS
    ? null
    : `its clock differs from the leader's by ${Math.round(apartMs / 1_000)} s`;
}
