/** Finds and describes nodes that report different states after the same entry. */
import { maxOf } from '../base/collections.ts';
import { groupDigits, formatList, stateDivergenceCauses } from '../base/text.ts';
import type { NodeId } from '../consensus/model/ids.ts';
import { blockingSetSize } from '../consensus/model/quorum.ts';
import type { ClusterView } from './cluster-view.ts';

/** Nodes that report the same state after the same entry. */
interface StateGroup {
  readonly index: number;
  readonly nodes: readonly NodeId[];
  readonly voters: number;
}

/**
 * For each index at which nodes report different states, this groups the nodes by state. The group with the most voters
 * comes first.
 */
function disputesIn({ reports, configuration }: ClusterView): readonly (readonly StateGroup[])[] {
  const byIndex = new Map<number, Map<string, readonly NodeId[]>>();
  for (const [id, { applied, stateDigest }] of reports) {
    const byDigest = byIndex.get(applied.index) ?? new Map<string, readonly NodeId[]>();
    byDigest.set(stateDigest, [...(byDigest.get(stateDigest) ?? []), id]);
    byIndex.set(applied.index, byDigest);
  }
  const votersIn = (nodes: readonly NodeId[]): number =>
    nodes.filter((id) => configuration.voters.includes(id)).length;
  return [...byIndex]
    .filter(([, byDigest]) => byDigest.size > 1)
    .map(([index, byDigest]) =>
      [...byDigest.values()]
        .map((nodes) => ({ index, nodes, voters: votersIn(nodes) }))
        .toSorted((a, b) => b.voters - a.voters),
    );
}

/**
 * Nodes whose states differ at the same index. Empty unless more than f voters differ from the largest group, because
 * false reports could explain fewer. The cause may be a nondeterministic state machine, or corruption.
 */
export function findDivergedNodes(view: ClusterView): readonly NodeId[] {
  const disputes = disputesIn(view);
  const dissenting = disputes.flatMap((groups) => groups.slice(1));
  const voters = dissenting.reduce((sum, group) => sum + group.voters, 0);
  if (voters <= view.faults(view.configuration.voters.length)) return [];
  const nodes = new Set(disputes.flat().flatMap((group) => group.nodes));
  return [...view.reports.keys()].filter((id) => nodes.has(id));
}

/**
 * Nodes whose reported state differs from the one that f+1 voters report at the same index. Each of them is corrupt or
 * faulty.
 */
export function findStateOutliers(view: ClusterView): readonly NodeId[] {
  if (findDivergedNodes(view).length > 0) return [];
  const enough = blockingSetSize(view.configuration.voters.length, view.faults);
  return disputesIn(view).flatMap(([most, ...others]) =>
    (most?.voters ?? 0) < enough ? [] : others.flatMap(({ nodes }) => nodes),
  );
}

/** Describes all states that differ. Empty if there are none. */
export function describeStateDifferences(view: ClusterView, program?: string): readonly string[] {
  const diverged = findDivergedNodes(view);
  if (diverged.length > 0) return [describeDivergence(view, diverged, program)];
  return disputesIn(view).map(([most, ...others]) => {
    const nodes = others.flatMap((group) => group.nodes);
    const verb = nodes.length === 1 ? 'reports' : 'report';
    return `${formatList(nodes)} ${verb} a different state at index ${groupDigits(most?.index ?? 0)} than ${formatList(most?.nodes ?? [])}: a state is damaged, or a report is false`;
  });
}

export function describeDivergence(
  { reports }: ClusterView,
  nodes: readonly NodeId[],
  program?: string,
): string {
  const index = maxOf(nodes.map((id) => reports.get(id)?.applied.index ?? 0));
  return `${formatList(nodes)} executed the same log up to index ${groupDigits(index)}, and their states differ: ${stateDivergenceCauses(program)}`;
}
