/** Helpers for a cluster of cores that changes its configuration (G3): signed changes, and new nodes. */
import type { ConfigurationChange } from '../../../src/consensus/model/change.ts';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import type { ClientId, Epoch, Hash } from '../../../src/consensus/model/ids.ts';
import {
  TangaroaTestCluster,
  idOf,
  makeConfiguration,
} from '../../../scripts/lib/cores/cluster.ts';
import type { TestNode } from '../../../scripts/lib/cores/node.ts';

/** The next configuration with the given changes, under an administrator's name. No code here checks signatures. */
export function makeChange(
  present: Configuration,
  change: Partial<Configuration> = {},
): ConfigurationChange {
  const configuration = { ...present, ...change, epoch: (present.epoch + 1) as Epoch };
  const digest = JSON.stringify([configuration.epoch, change.first, change.target]) as Hash;
  const signature = new Uint8Array(64);
  return {
    configuration,
    digest,
    signatures: [{ client: 'aa'.repeat(32) as ClientId, signature }],
  };
}

export const epochOf = (node: TestNode): number => node.core.status().epoch;

/** The epochs of these nodes, or of all. */
export function epochsOf(
  cluster: TangaroaTestCluster,
  ...numbers: readonly number[]
): readonly number[] {
  const nodes =
    numbers.length === 0 ? cluster.nodes : numbers.map((number) => cluster.node(number));
  return nodes.map(epochOf);
}

/** A cluster whose first leader has begun its term. */
export function startedCluster(size = 4): TangaroaTestCluster {
  const cluster = new TangaroaTestCluster(size);
  cluster.run(200);
  return cluster;
}

/** Announces the next voters, and adds the new nodes if they are available. */
export function beginVoterChange(
  cluster: TangaroaTestCluster,
  target: readonly number[],
  areThere = true,
): void {
  if (areThere)
    for (const number of target) if (cluster.node(number) === undefined) cluster.join(number);
  const { configuration } = cluster.node(1);
  const ids = target.map(idOf);
  const listed = [...configuration.voters, ...ids];
  const members = makeConfiguration(Math.max(4, ...target)).members;
  const joint = { target: ids, members: members.filter(({ id }) => listed.includes(id)) };
  cluster.change(1, makeChange(configuration, joint));
}

/** The change that cancels a change of voters, and keeps the present ones. */
export function cancellationOf({ configuration }: TestNode): ConfigurationChange {
  const members = configuration.members.filter(({ id }) => configuration.voters.includes(id));
  return makeChange(configuration, { target: null, members });
}
