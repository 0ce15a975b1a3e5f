/** Makes the host of a node, real or simulated, with the parts that it shares between replicas. */
import { Host } from '../replica/host.ts';
import type { HostDeps } from '../replica/host.ts';
import type { Snapshots } from '../replica/snapshots/snapshots.ts';
import { CatchUp } from './catch-up.ts';
import type { HostPartDeps } from './host-parts.ts';
import { MissingEntries } from './missing-entries.ts';
import { RemovalWatch } from './removal-watch.ts';
import type { NodeSnapshots } from './snapshots.ts';

export interface MakeHostDeps extends HostPartDeps {
  /** The snapshots of the node; null in plain Raft. */
  readonly kept: NodeSnapshots | null;
}

export async function makeHost(
  deps: MakeHostDeps,
): Promise<{ readonly host: Host; readonly snapshots: Snapshots | null }> {
  const { loaded, links, newest, kept, snapshotLinks = links } = deps;
  const hostDeps = { links: snapshotLinks, newest, host: () => host, catchUp: () => catchUp };
  const snapshots = (await kept?.forHost(loaded, hostDeps)) ?? null;
  const whyRemoved: HostDeps['whyRemoved'] = (settled) => deps.whyRemoved(newest, settled);
  const isRaft = deps.data.genesis.document.protocol === 'raft';
  const entries = isRaft ? null : new MissingEntries({ ...deps, store: loaded.store });
  const states = kept && snapshots && { kept, snapshots };
  const catchUp = new CatchUp({ ...deps, entries, states });
  const host: Host = new Host({
    ...deps,
    epochs: loaded.epochs,
    catchUp,
    whyRemoved,
    ...(snapshots && {
      snapshots,
      removal: new RemovalWatch({ ...deps, snapshots, whyRemoved }),
    }),
  });
  return { host, snapshots };
}
