/** A9: warns of the time from which a write stops the nodes of releases before 0.6.0. */
import { formatAge, formatUtcTime } from '../base/text.ts';
import type { NodeId } from '../consensus/model/ids.ts';
import { hasRecentContact, highestConfirmedValue, type ClusterView } from './cluster-view.ts';

/** The time by which f+1 nodes will have stopped waiting for this node; Infinity if fewer report it as outdated. */
function confirmedDeadlineMs(view: ClusterView, id: NodeId): number {
  if (view.reports.size === 0) return Infinity;
  return -highestConfirmedValue(view, ({ upgrade }) =>
    upgrade?.outdated.includes(id) === true ? -upgrade.deadlineMs : -Infinity,
  );
}

export function describeUpgradeDeadlines(view: ClusterView): readonly string[] {
  const nowMs = highestConfirmedValue(view, ({ clockMs }) => clockMs);
  return view.configuration.members.flatMap(({ id }) => {
    const deadlineMs = confirmedDeadlineMs(view, id);
    if (deadlineMs === Infinity) return [];
    // Peers learn a node's release only over a link.
    const subject = hasRecentContact(view, id)
      ? `${id} runs a release before 0.6.0:`
      : `if ${id} runs a release before 0.6.0,`;
    const deadline =
      deadlineMs > nowMs
        ? `by ${formatUtcTime(deadlineMs)} (in ${formatAge(deadlineMs - nowMs)}). After that, the first write`
        : 'now. The next write';
    return [`${subject} upgrade it ${deadline} stops it until it is upgraded`];
  });
}
