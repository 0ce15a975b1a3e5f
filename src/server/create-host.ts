/** Creates the host of a node, real or simulated, and the components that outlive its replicas. */
import { ReplicaHost, type ReplicaHostDeps } from '../replica/host.ts';
import type { SnapshotManager } from '../replica/snapshots/snapshots.ts';
import { NodeCatchUp } from './catch-up/catch-up.ts';
import type { ReplicaHostComponentDeps } from './host-deps.ts';
import { LostEntryFetcher } from './catch-up/lost-entry-fetcher.ts';
import { RemovalDetector } from './removal-detector.ts';
import type { NodeSnapshots } from './snapshots.ts';

export interface CreateReplicaHostDeps extends ReplicaHostComponentDeps {
  /** The node's snapshots; null in plain Raft, which takes none. */
  readonly kept: NodeSnapshots | null;
}

export async function createReplicaHost(
  deps: CreateReplicaHostDeps,
): Promise<{ readonly host: ReplicaHost; readonly snapshots: SnapshotManager | null }> {
  const { data, loaded, links, knownEpochs, kept, snapshotLinks = links } = deps;
  const { store, epochs } = loaded;
  const hostDeps = { links: snapshotLinks, knownEpochs, host: () => host, catchUp: () => catchUp };
  const snapshots = (await kept?.createManager(loaded, hostDeps)) ?? null;
  const whyRemoved: ReplicaHostDeps['whyRemoved'] = (settled) =>
    deps.whyRemoved(knownEpochs, settled);
  const isRaft = data.genesis.document.protocol === 'raft';
  const entries = isRaft ? null : new LostEntryFetcher({ ...deps, store });
  const states = kept && snapshots && { kept, snapshots };
  const catchUp = new NodeCatchUp({ ...deps, entries, states });
  const isBehind = (): boolean =>
    host.isCatchingUp || epochs.configuration.epoch < knownEpochs.configuration.epoch;
  const withSnapshots = snapshots && {
    snapshots,
    removal: new RemovalDetector({ ...deps, snapshots, whyRemoved, isBehind }),
  };
  const host: ReplicaHost = new ReplicaHost({
    ...deps,
    epochs,
    catchUp,
    whyRemoved,
    ...withSnapshots,
  });
  return { host, snapshots };
}
