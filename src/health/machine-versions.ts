/** A11: which version of the state machine is in force, which ones the nodes have, and which may be deleted. */
import { formatList } from '../base/text.ts';
import { machineVersionOf } from '../consensus/model/configuration.ts';
import type { NodeId } from '../consensus/model/ids.ts';
import { reportedMachineVersions, type ClusterView } from './cluster-view.ts';

/** A faulty node may report hundreds of versions. The note names those that most nodes have. */
const SHOWN_VERSIONS_MAX = 8;

/** Returns one note, or none if the cluster does not use versions. */
export function describeMachineVersions(
  view: Pick<ClusterView, 'configuration' | 'reports'>,
): readonly string[] {
  const { configuration, reports } = view;
  const inForce = machineVersionOf(configuration);
  const ids = configuration.members.map(({ id }) => id);
  const holders = new Map<number, NodeId[]>();
  for (const id of ids)
    for (const version of new Set(reportedMachineVersions(view, id)))
      holders.set(version, [...(holders.get(version) ?? []), id]);
  const others = [...holders].filter(([version]) => version !== inForce && version >= 1);
  if (inForce === 1 && others.length === 0) return [];

  const named = (nodes: readonly NodeId[]): string =>
    nodes.length === ids.length ? 'all nodes' : formatList(nodes);
  const describe = ([version, nodes]: readonly [number, readonly NodeId[]]): string => {
    if (version > inForce) return `version ${version} is deployed on ${named(nodes)}`;
    // The log of a node that does not answer may have entries of any version.
    const needing = ids.filter((id) => (reports.get(id)?.oldestMachineVersion ?? 1) <= version);
    return needing.length === 0
      ? `version ${version} may be deleted from the program of ${named(nodes)}`
      : `keep version ${version} in the program, for the logs of ${formatList(needing)} (it is deployed on ${named(nodes)})`;
  };
  const shown = others
    .toSorted(([a, ofA], [b, ofB]) => ofB.length - ofA.length || b - a)
    .slice(0, SHOWN_VERSIONS_MAX)
    .toSorted(([a], [b]) => a - b);
  const lacking = ids.filter((id) => reports.has(id) && !holders.get(inForce)?.includes(id));
  const parts = [
    `version ${inForce} of the state machine is in force`,
    ...(lacking.length === 0 ? [] : [`deploy it on ${formatList(lacking)}`]),
    ...shown.map(describe),
    ...(others.length > shown.length ? ['status --json lists further versions'] : []),
  ];
  return [parts.join('; ')];
}
