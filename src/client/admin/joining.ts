/** G7: computes from the status reports of all nodes how far the future voters have caught up. */
import { DEFAULT_INVOCATION, type Invocation } from '../../base/hint.ts';
import { limits } from '../../base/limits.ts';
import { joiningMembers } from '../../consensus/model/change.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import { isQuorum } from '../../consensus/model/quorum.ts';
import { highestConfirmedValue, type ClusterView } from '../../health/cluster-view.ts';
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

/** Whether the leader can complete the change. It needs all joining nodes, but only a quorum of the new voters. */
export function isTargetReady(
  { configuration, faults }: ClusterView,
  progress: readonly Joining[],
): boolean {
  const target = configuration.target ?? [];
  const ready = new Set(target);
  for (const { node, lacks } of progress) if (lacks !== null) ready.delete(node);
  return (
    joiningMembers(configuration).every((id) => ready.has(id)) && isQuorum(target, ready, faults)
  );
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
      : (keyFault(report, run) ?? linkFault(node, report, view) ?? clockFault(node, report, view));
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
 * The entry that promotes the joining nodes has a timestamp, which must fit their clocks and those of the voters. A
 * clock counts as wrong if it differs from those of most other voters, and of more than f.
 */
function clockFault(node: NodeId, { clockMs }: StatusReport, view: ClusterView): string | null {
  // A report that lacks the time reads as 0.
  if (clockMs === 0) return null;
  const { voters } = view.configuration;
  const offsetsMs = [...view.reports]
    .filter(([id, other]) => id !== node && voters.includes(id) && other.clockMs > 0)
    .map(([, other]) => Math.abs(other.clockMs - clockMs))
    .sort((a, b) => b - a);
  const outliers = Math.max(view.faults(voters.length), Math.floor(offsetsMs.length / 2));
  const apartMs = offsetsMs[outliers] ?? 0;
  // The tolerance includes the status timeout, because the two nodes read their clocks at different moments.
  return apartMs <= view.configuration.parameters.clockDriftMs + STATUS_TIMEOUT_MS
    ? null
    : `its clock differs from the voters' by ${Math.round(apartMs / 1_000)} s`;
}
